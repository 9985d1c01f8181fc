"""Parse one record by peeling off its wrappers until only the logger's own line is left."""

import re
from typing import Final

from raftsim.ops.logs.log_line import Level
from raftsim.ops.logs.reading import formats, json_records
from raftsim.ops.logs.reading.formats import HEADER, JSON_START, LEVELS
from raftsim.ops.logs.reading.json_records import Record, decode_record
from raftsim.ops.logs.reading.parsed_line import Format, ParsedLine
from raftsim.ops.logs.reading.timestamps import TIMESTAMP, find_timestamp, parse_timestamp
from raftsim.ops.logs.reading.wrappers import strip_prefixes

_MOST_LAYERS: Final = 6
_HEADER_WITHIN: Final = 400  # A level that comes later than this many characters is part of the message.

_COLOR: Final = re.compile(r"(?:\x1b|\\u001b|\\x1b|#033|\^\[)\[[\d;]{0,20}[mK]")
_PASTED_CHARACTERS: Final = {0xA0: " ", 0x201C: '"', 0x201D: '"', 0xFEFF: "", 0x200B: "", 0: ""}
_HTML_ENTITIES: Final = {"&quot;": '"', "&#34;": '"', "&#39;": "'", "&lt;": "<", "&gt;": ">", "&amp;": "&"}
_HTML_ENTITY: Final = re.compile("|".join(_HTML_ENTITIES))
_JSON_ENVELOPE: Final = re.compile(r'\s*\{ ?"')
_MARKDOWN_ESCAPE: Final = re.compile(r"(?<!\\)\\(?=[][_*<>])")
_FORMATS: Final = {"klog": Format.KLOG, "generic": Format.GENERIC}
_JSON_TAIL: Final = re.compile(r'"(?:@?level|msg|@message)" ?: ?"')
_NESTED_LINE: Final = re.compile(
    rf'\s*"?(?:\{{\\*"|(?:raft|time=")?{TIMESTAMP.pattern}|\[[A-Z]{{3,5}} ?\] |[A-Z]{{4}}\[)'
)
_LATER_PROBLEM: Final = re.compile(rf"{TIMESTAMP.pattern} \[(?:WARN|ERR)")
_QUOTED_MESSAGE: Final = re.compile(r'"((?:[^"\\]|\\.)*+)"(?= \w|$)')
_PLAIN_WARNINGS: Final = ("WARNING", "Failed to check for updates")
_HOST_NAME: Final = re.compile(r"[\w.:/\[\]-]{1,253}")


def parse_line(record: str) -> ParsedLine:
    """Parse a record in any format. If the format is unknown, the message is the text without its prefixes."""
    text = _clean(record)
    line = ParsedLine(text)
    inner: str | None = text
    for _ in range(_MOST_LAYERS):
        if inner is not None:
            inner = _parse_layer(inner, line)
    line.text = formats.unescape(line.text)
    return line


def _clean(text: str) -> str:
    """Undo what terminals, web pages, and spreadsheets do to a line."""
    text = _COLOR.sub("", text)
    if not text.isascii() or "\0" in text:
        text = text.translate(_PASTED_CHARACTERS)
    if "&" in text and not _JSON_ENVELOPE.match(text):
        text = _HTML_ENTITY.sub(lambda entity: _HTML_ENTITIES[entity[0]], text)
    if "\\[" in text:
        text = _MARKDOWN_ESCAPE.sub("", text)
    if "\n" in text:
        text = " ".join(map(str.strip, text.splitlines()))
    text = text.strip()
    return text.replace('""', '"') if text.startswith('"') else text


def _parse_layer(text: str, line: ParsedLine) -> str | None:
    """Parse the outermost layer of `text` into `line`. Returns the line that it wraps, if there is one."""
    body = line.body = strip_prefixes(text, line).rstrip("`")
    if formats.SERVER_OUTPUT.match(body):
        _parse_plain(body, line)
        return None
    json_start = JSON_START.search(body, 0, _HEADER_WITHIN)
    header = HEADER.search(body, 0, json_start.start() if json_start else _HEADER_WITHIN)
    if header:
        return _parse_text(body, header, line)
    if json_start or _JSON_TAIL.search(body):
        record = Record(decode_record(body[json_start.start() :] if json_start else body))
        # A sentence that quotes a JSON response isn't a structured log.
        if record.message_key() and (body.startswith("{") or record.key(("level", "@level", "log", "msg", "@message"))):
            return _parse_record(record, line)
    _parse_plain(body, line)
    return None


def _parse_text(body: str, header: re.Match[str], line: ParsedLine) -> str | None:
    name = header.lastgroup or ""
    line.format, line.level = _FORMATS.get(name, Format.PRODUCT), LEVELS[header[name].lower()]
    line.timestamp = find_timestamp(body[: header.end()]) or line.timestamp
    rest = body[header.end() :].strip()
    if name == "logfmt":
        before = body[: header.start()]
        fields = formats.split_fields(f"level={header[name]} {rest.lstrip(chr(34))}")[1]
        record = Record(formats.split_fields(before)[1] | fields)
        if record.message_key():
            return _parse_record(record, line)
    if _NESTED_LINE.match(rest) and formats.has_level(rest):
        return rest
    if line.level < Level.WARN and (later_problem := _LATER_PROBLEM.search(rest)):
        return rest[later_problem.start() :]  # A collector merged several lines into one record.
    if name == "generic":
        line.timestamp = line.timestamp or find_timestamp(rest[:40])
        rest = strip_prefixes(rest, ParsedLine(rest)) if TIMESTAMP.match(rest) else rest
    line.logger, rest = formats.split_logger(rest, is_zap=name == "zap")
    _parse_message(rest, line, has_json_fields=name == "zap")
    return None


def _parse_message(text: str, line: ParsedLine, *, has_json_fields: bool) -> None:
    if has_json_fields and (json_start := JSON_START.search(text)):
        line.message, line.fields = text[: json_start.start()].strip(), decode_record(text[json_start.start() :])
    elif line.format is Format.KLOG and (quoted := _QUOTED_MESSAGE.match(text)):
        line.message, line.fields = formats.unescape(quoted[1]), formats.split_fields(text[quoted.end() + 1 :])[1]
    else:
        message, line.fields = formats.split_fields(text)
        line.message = formats.unescape(message).strip() or text


def _parse_record(record: Record, line: ParsedLine) -> str | None:
    message_key, level_key = record.message_key(), record.key(json_records.LEVEL_KEYS)
    time_key, logger_key = record.key(json_records.TIME_KEYS), record.key(json_records.LOGGER_KEYS)
    message = _clean(record.fields[message_key])
    is_from_logger = message_key.rpartition(".")[2] in json_records.LOGGER_MESSAGE_KEYS or bool(logger_key)
    line.timestamp = (parse_timestamp(record.fields[time_key]) if time_key else None) or line.timestamp
    _note_origin(record, line, is_from_logger=is_from_logger)
    if formats.has_level(message) and (not is_from_logger or _NESTED_LINE.match(message)):
        line.text = message
        return message

    level = LEVELS.get(record.value(json_records.LEVEL_KEYS).lower(), Level.UNKNOWN)
    if not is_from_logger and not record.key(("error", "err")):
        # A collector labels all of a program's output alike, so only a warning or worse says something.
        line.text, line.level = message, level if level >= Level.WARN else Level.UNKNOWN
        return message
    line.format, line.level = Format.PRODUCT if is_from_logger else Format.GENERIC, level
    line.logger, line.message = record.value(json_records.LOGGER_KEYS), message
    parsed_keys = (message_key, level_key, time_key, logger_key, "stacktrace")
    nesting = message_key[: message_key.rfind(".") + 1]
    line.fields = {key.removeprefix(nesting): value for key, value in record.fields.items() if key not in parsed_keys}
    error_parts = [f"{key}={value}" for key, value in line.fields.items() if key.startswith("error.")]
    if error := " ".join(error_parts) or record.value(("error", "err")):
        line.fields.setdefault("error", error)
    return None


def _note_origin(record: Record, line: ParsedLine, *, is_from_logger: bool) -> None:
    host_key = record.key(json_records.HOST_KEYS)
    # In a logger's own fields, words like "host" and "server" refer to peers.
    if is_from_logger and host_key in ("host", "node", "server", "node_name", "instance", "pod"):
        return
    if host_key and _HOST_NAME.fullmatch(record.fields[host_key]):
        line.host = record.fields[host_key]
    if not is_from_logger:
        line.program = record.value(json_records.PROGRAM_KEYS) or line.program


def _parse_plain(body: str, line: ParsedLine) -> None:
    """Parse a line without a level: startup output, a panic, or a line whose start was cut off."""
    text = body.removeprefix("==> ")
    line.format = Format.STARTUP if formats.SERVER_OUTPUT.match(body) else Format.UNKNOWN
    if text.startswith(_PLAIN_WARNINGS):
        line.level = Level.WARN
    elif line.format is Format.STARTUP and formats.STARTUP_ERROR.match(body):
        line.level = Level.FATAL
    line.timestamp = line.timestamp or find_timestamp(body[:60])
    _parse_message(text, line, has_json_fields=False)
