"""Match log lines against the known messages, and extract their fields, timestamps, and hostnames.

The wrappers that journald, Docker, Kubernetes, and log collectors add aren't parsed, because they can be nested in any
order and people often paste truncated lines. Instead, a message can match anywhere in the line, and the closest
preceding timestamp is used.

Most lines in a large log are never decoded. A fast substring search over each block selects the candidate lines first.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import lru_cache
from typing import IO, Final

from raftsim.http.go_values import parse_duration
from raftsim.ops.logs.message_table import CAUSE_TABLE, TABLE

BLOCK_BYTES: Final = 1 << 18
LINE_BYTES: Final = 4096  # Longer lines are truncated.
# A placeholder for syslog timestamps, which have no year. It's a leap year so that February 29 is valid.
NO_YEAR: Final = 1972


@dataclass(frozen=True, slots=True)
class Message:
    """A known log message.

    `words` is a lowercase literal substring of every line that `pattern` matches. `label` contains all the literal text
    in the pattern.
    """

    kind: str
    pattern: re.Pattern[str]
    words: str
    label: str


def _message(kind: str, source: str) -> Message:
    literal = re.sub(r"\[.*?\]", "#", re.sub(r"\\[^|]", "#", source).replace(r"\|", "|"))
    while "(" in literal:
        literal = re.sub(r"\([^()]*\)", "#", literal)
    keyword = max(re.findall(r"[\w ,;/|-]+(?![?*])", literal), key=len).strip().lower()
    source = re.sub(r"\(<(\w+)>\)", r"(?P<\1>(?<![\\w.-])[\\w.:\\[\\]-]*\\w)", source)
    pattern = re.compile(re.sub(r"\(#(\w+)\)", r"(?P<\1>\\d{1,20})", source), re.IGNORECASE)
    return Message(kind, pattern, keyword, " ".join(re.findall(r"[a-zA-Z][\w,/-]*", literal)))


MESSAGES: Final = [
    _message(kind, source)
    for kind, row in [*TABLE["events"].items(), *CAUSE_TABLE.items(), *TABLE["harmless"].items()]
    for source in (row if isinstance(row, list) else row.get("messages", ()))
]
_BY_WORDS: Final = {
    m.words.encode(): [n for n, other in enumerate(MESSAGES) if other.words == m.words] for m in MESSAGES
}
_HEX: Final = b"0123456789abcdef"
_FIELDS: Final = {key: name for name, keys in TABLE["fields"].items() for key in keys}
_FIELD: Final = re.compile(
    rf'[ ",{{]({"|".join(_FIELDS)})(?:=|": ?)"?(?!Node )(?:\{{\w+ \S+ (?=\S+}}))?([\w.:\[\]-]*\w)'
)
_NUMBERS: Final = ("term", "needed", "ours", "theirs")
_NUMBER: Final = re.compile(r"\d{1,20}")
_REASONS: Final = {reason: re.compile(source) for reason, (source, _) in TABLE["reasons"].items()}
_IGNORED: Final = [re.compile(pattern) for pattern in TABLE["ignored"]]
# JSON escape sequences and ANSI color codes.
_ESCAPE: Final = re.compile(r'\\+(?:(")|[nt]|u003[ce])|(?:\x1b|\\u001b)\[[\d;]*m')

_MONTHS: Final = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]
_TIME: Final = re.compile(
    rf"(\d{{4}}[-/]\d\d[-/]\d\d|(?:{'|'.join(_MONTHS)}) +\d\d?)[T ](\d\d):(\d\d):(\d\d(?:[.,]\d+)?)(Z|[+-]\d\d:?\d\d)?"
)
_OWN_TIME: Final = re.compile(r'"(?:@timestamp|ts)": ?"?(?:(\d{10}(?:\.\d+)?)|(?=\d{4}-))')
_JOURNAL_TIME: Final = re.compile(r'"__REALTIME_TIMESTAMP" ?: ?"(\d{16})"')
_HOST: Final = re.compile("|".join(TABLE["hosts"]))


@dataclass(slots=True)
class Line:
    """A log line that matches a known message.

    `time` is the timestamp in seconds since the epoch, interpreted as UTC regardless of its time zone. It's None if
    neither this line nor the following lines have a timestamp. `zone` is the UTC offset in seconds, if the line
    specifies one.
    """

    number: int
    text: str
    message: Message
    fields: dict[str, str]
    host: str
    time: float | None
    zone: float | None


def blocks(file: IO[bytes]) -> Iterator[bytes]:
    """Yield the file's contents in blocks that end on line boundaries."""
    while block := file.read(BLOCK_BYTES):
        rest = last = file.readline(LINE_BYTES)
        while last and not last.endswith(b"\n"):
            last = file.readline(BLOCK_BYTES)
        yield block + rest + (b"\n" if last is not rest else b"")


def known_lines(block: bytes, lines_before: int) -> Iterator[Line]:
    """Yield the lines in a block that match a known message, once for each kind of event that they match."""
    lower, selected = block.lower(), defaultdict[int, list[int]](list)
    # Most lines differ only in timestamps and IDs, so removing hex digits leaves a much smaller set of lines to search.
    shapes = b"\n".join(set(lower.translate(None, _HEX).splitlines()))
    for keyword, messages in _BY_WORDS.items():
        position = lower.find(keyword) if keyword.translate(None, _HEX) in shapes else -1
        while position >= 0:
            selected[lower.rfind(b"\n", 0, position) + 1] += messages
            position = lower.find(keyword, lower.find(b"\n", position) % (len(lower) + 1))
    number, counted_to = lines_before + 1, 0
    for line_start in sorted(selected):
        number, counted_to = number + block.count(b"\n", counted_to, line_start), line_start
        line, _, following = block[line_start : line_start + LINE_BYTES].partition(b"\n")
        text = line.decode(errors="replace").strip("\ufeff \t\r")
        if "\\" in text or "\x1b" in text:
            text = _ESCAPE.sub(lambda match: match[1] or ("" if match[0].endswith("m") else " "), text)
        text = text.replace('""', '"') if text.startswith('"') else text  # Undo CSV quoting.
        kinds = set()
        for message in (MESSAGES[n] for n in sorted(selected[line_start])):
            if message.kind not in kinds and (match := _search(message, text)):
                if _is_ignored(message, text):
                    break
                kinds.add(message.kind)
                host = _HOST.match(text)
                time, zone = _time(text, match.start()) or first_time(following) or (None, None)
                name = host[host.lastindex or 0] if host else ""
                yield Line(number, text, message, _fields(match), name, time, zone)


def _is_ignored(message: Message, text: str) -> bool:
    """Return whether the line comes from another program.

    For event messages, a quick substring check avoids running the regular expressions on most lines.
    """
    is_suspect = message.kind in CAUSE_TABLE or any(word in text for word in TABLE["ignored_words"])
    return is_suspect and any(pattern.search(text) for pattern in _IGNORED)


def _search(message: Message, text: str) -> re.Match[str] | None:
    """Search for a message, starting shortly before its literal text.

    This is much faster than searching the whole line.
    """
    position = text.lower().find(message.words)
    return message.pattern.search(text, max(0, position - 160)) if position >= 0 else None


def _fields(match: re.Match[str]) -> dict[str, str]:
    fields = {_FIELDS[key]: value for key, value in reversed(_FIELD.findall(match.string, match.start()))}
    fields = {name: value for name, value in fields.items() if name not in _NUMBERS or _NUMBER.fullmatch(value)}
    fields |= {name: value for name, value in match.groupdict().items() if value}
    if match.re.groupindex.keys() <= {"peer"}:
        fields["reason"] = next(
            (name for name, pattern in _REASONS.items() if pattern.search(match.string, match.end())), ""
        )
    return fields


def first_time(data: bytes) -> tuple[float, float | None] | None:
    """Return the first timestamp in `data` and its UTC offset."""
    return _time(data.decode(errors="replace"), 0)


def _time(text: str, message_start: int) -> tuple[float, float | None] | None:
    """Return a line's timestamp and UTC offset.

    The product's own timestamp takes precedence, because a wrapper's timestamp can be off by hours.
    """
    if product_time := _OWN_TIME.search(text):
        if product_time[1]:
            return float(product_time[1]), 0
        match = _TIME.match(text, product_time.end())
    else:
        preceding = list(_TIME.finditer(text, 0, message_start))
        match = preceding[-1] if preceding else _TIME.search(text)
    if match is None or (day := _day(match[1])) is None:
        journal = _JOURNAL_TIME.search(text)
        return (int(journal[1]) / 1e6, 0) if journal else None
    time, zone = day + int(match[2]) * 3600 + int(match[3]) * 60 + float(match[4].replace(",", ".")), match[5]
    if zone in (None, "Z"):
        return time, 0 if zone else None
    return time, int(f"{zone[0]}1") * (int(zone[1:3]) * 3600 + int(zone[-2:]) * 60)


@lru_cache(maxsize=64)
def _day(date: str) -> float | None:
    """Return the timestamp for the start of a date, or None if the date is invalid or implausible."""
    numbers = [int(number) for number in re.findall(r"\d+", date)]
    year, month, day = numbers if date[0].isdigit() else (NO_YEAR, _MONTHS.index(date[:3]) + 1, *numbers)
    try:
        return datetime(year, month, day, tzinfo=UTC).timestamp() if 1970 < year < 3000 else None
    except ValueError:
        return None


def seconds(duration: str) -> float:
    """Convert a duration to seconds, or return 0 if it can't be parsed.

    The duration can be in Go's format, such as `1m3.5s`, or a number of nanoseconds, as in JSON logs.
    """
    return (int(duration) if _NUMBER.fullmatch(duration) else parse_duration(duration) or 0) / 1e9
