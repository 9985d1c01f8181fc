"""Read JSON records: the structured logs of zap, hclog, and logrus, and the envelopes of log collectors."""

import json
import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Final

from raftsim.base.input.nesting import check_json
from raftsim.ops.logs.reading.formats import has_level, unescape

# Each list has lowercase keys, in order of preference. CSV exports use the same names for their columns.
LOGGER_MESSAGE_KEYS: Final = ("@message", "msg")
MESSAGE_KEYS: Final = (
    *LOGGER_MESSAGE_KEYS,
    *("message", "log", "line", "textpayload", "content", "output", "_raw", "body", "text", "short_message"),
    *("logmessage", "logentry", "syslogmessage"),
)
HOST_KEYS: Final = (
    *("pod_name", "pod.name", "podname", "pod", "_hostname", "hostname", "host.name", "host_name", "host", "computer"),
    *("node_name", "nodename", "node", "server", "instance", "instance_id", "machine", "logstreamname", "@logstream"),
)
PROGRAM_KEYS: Final = ("syslog_identifier", "_comm", "container_name", "container.name", "program", "ident", "service")
TIME_KEYS: Final = (
    *("ts", "@timestamp", "time", "timestamp", "__realtime_timestamp", "_time", "date", "datetime", "timegenerated"),
    "tsns",
)
LEVEL_KEYS: Final = ("@level", "level", "severity", "log.level", "loglevel", "lvl", "status", "priority")
LOGGER_KEYS: Final = ("@module", "caller", "logger", "@caller")

_DEEPEST_FIELD: Final = 4
_DECODER: Final = json.JSONDecoder(strict=False, parse_float=str, parse_int=str)
# A closing quote is optional, because the record may be truncated.
_PAIR: Final = re.compile(r'"([@\w.-]{1,60})" ?: ?(?:"((?:[^"\\]|\\.)*+)"?|([\w.+-]+))')
_QUOTED_ONCE: Final = re.compile(r'\\(["\\])')


def decode_record(text: str) -> dict[str, str]:
    """Return the fields of the JSON object at the start of `text`, even if it's escaped or truncated.

    The keys of nested objects are joined with dots.
    """
    while text.startswith(("{\\", "{ \\")) and (unquoted := _QUOTED_ONCE.sub(r"\1", text)) != text:
        text = unquoted
    with suppress(ValueError):
        check_json(text.encode(errors="replace"))
        record = _DECODER.raw_decode(text)[0]
        if isinstance(record, dict):
            return flatten(record)
    return {key: _string(quoted) if quoted else plain for key, quoted, plain in reversed(_PAIR.findall(text))}


def _string(escaped: str) -> str:
    try:
        return str(_DECODER.decode(f'"{escaped}"'))
    except ValueError:
        return unescape(escaped)


def flatten(record: Mapping[str, object], prefix: str = "") -> dict[str, str]:
    fields = {}
    for key, value in record.items():
        if isinstance(value, str):
            fields[prefix + key] = value
        elif isinstance(value, dict) and prefix.count(".") < _DEEPEST_FIELD:
            fields |= flatten(value, f"{prefix}{key}.")
        elif key == "MESSAGE" and isinstance(value, list):
            # journald writes a message that has color codes as an array of bytes.
            codes = (int(code) for code in map(str, value) if code.isdecimal() and len(code) <= 3)
            fields[key] = bytes(code % 256 for code in codes).decode(errors="replace")
        elif value is not None:
            fields[prefix + key] = json.dumps(value, ensure_ascii=False, separators=(",", ":"))
    return fields


class Record:
    """A record's fields, looked up by their conventional names regardless of case and nesting."""

    def __init__(self, fields: dict[str, str]) -> None:
        self.fields = fields
        self._keys = {key.lower().replace(" ", "_"): key for key, value in fields.items() if value}
        for name, key in list(self._keys.items()):
            if "." in name:
                parts = name.split(".")
                self._keys.setdefault(".".join(parts[-2:]), key)
                self._keys.setdefault(parts[-1], key)

    def key(self, names: Iterable[str]) -> str:
        """Return the record's key for the first of `names` that it has, or ""."""
        for name in names:
            if name in self._keys:
                return self._keys[name]
        return ""

    def value(self, names: Iterable[str]) -> str:
        key = self.key(names)
        return self.fields[key] if key else ""

    def message_key(self) -> str:
        """Return the key of the log message, or "" if there's none."""
        return self.key(MESSAGE_KEYS) or next((key for key, value in self.fields.items() if has_level(value)), "")
