"""Classifies log lines: matches them with the known messages, and extracts their fields, time, and host.

Wrappers are not taken off one by one: journald, docker, Kubernetes and collectors nest in any order, and people paste
lines that are cut. A message is searched in the whole line, and its time is the nearest one before it. Most lines of a
large log are never decoded, because a search for plain words in a whole block selects the lines first.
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
LINE_BYTES: Final = 4096  # the rest of a longer line is not read
NO_YEAR: Final = 1972  # stands for the year that syslog omits; a leap year


@dataclass(frozen=True, slots=True)
class Message:
    """`words`: a plain part of every line that `pattern` matches, in lower case. `label`: all plain parts."""

    kind: str
    pattern: re.Pattern[str]
    words: str
    label: str


def _message(kind: str, source: str) -> Message:
    plain = re.sub(r"\[.*?\]", "#", re.sub(r"\\[^|]", "#", source).replace(r"\|", "|"))
    while "(" in plain:
        plain = re.sub(r"\([^()]*\)", "#", plain)
    words = max(re.findall(r"[\w ,;/|-]+(?![?*])", plain), key=len).strip().lower()
    source = re.sub(r"\(<(\w+)>\)", r"(?P<\1>(?<![\\w.-])[\\w.:\\[\\]-]*\\w)", source)
    pattern = re.compile(re.sub(r"\(#(\w+)\)", r"(?P<\1>\\d{1,20})", source), re.IGNORECASE)
    return Message(kind, pattern, words, " ".join(re.findall(r"[a-zA-Z][\w,/-]*", plain)))


MESSAGES: Final = [
    _message(kind, source)
    for kind, row in [*TABLE["events"].items(), *CAUSE_TABLE.items(), *TABLE["harmless"].items()]
    for source in (row if isinstance(row, list) else row.get("messages", ()))
]
_BY_WORDS: Final = {m.words.encode(): [n for n, one in enumerate(MESSAGES) if one.words == m.words] for m in MESSAGES}
_HEX: Final = b"0123456789abcdef"
_FIELDS: Final = {key: name for name, keys in TABLE["fields"].items() for key in keys}
_FIELD: Final = re.compile(
    rf'[ ",{{]({"|".join(_FIELDS)})(?:=|": ?)"?(?!Node )(?:\{{\w+ \S+ (?=\S+}}))?([\w.:\[\]-]*\w)'
)
_NUMBERS: Final = ("term", "needed", "ours", "theirs")
_NUMBER: Final = re.compile(r"\d{1,20}")
_REASONS: Final = {reason: re.compile(source) for reason, (source, _) in TABLE["reasons"].items()}
_IGNORED: Final = [re.compile(pattern) for pattern in TABLE["ignored"]]
_ESCAPE: Final = re.compile(r'\\+(?:(")|[nt]|u003[ce])|(?:\x1b|\\u001b)\[[\d;]*m')  # of JSON, and colours

_MONTHS: Final = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]
_TIME: Final = re.compile(
    rf"(\d{{4}}[-/]\d\d[-/]\d\d|(?:{'|'.join(_MONTHS)}) +\d\d?)[T ](\d\d):(\d\d):(\d\d(?:[.,]\d+)?)(Z|[+-]\d\d:?\d\d)?"
)
_OWN_TIME: Final = re.compile(r'"(?:@timestamp|ts)": ?"?(?:(\d{10}(?:\.\d+)?)|(?=\d{4}-))')
_JOURNAL_TIME: Final = re.compile(r'"__REALTIME_TIMESTAMP" ?: ?"(\d{16})"')
_HOST: Final = re.compile("|".join(TABLE["hosts"]))


@dataclass(slots=True)
class Line:
    """`time`: seconds, as if the clock showed UTC; None if neither this line nor the next ones have a time.

    `zone`: the seconds by which that clock is ahead of UTC, if the line tells.
    """

    number: int
    text: str
    message: Message
    fields: dict[str, str]
    host: str
    time: float | None
    zone: float | None


def blocks(file: IO[bytes]) -> Iterator[bytes]:
    """The content in blocks of whole lines."""
    while block := file.read(BLOCK_BYTES):
        rest = last = file.readline(LINE_BYTES)
        while last and not last.endswith(b"\n"):
            last = file.readline(BLOCK_BYTES)
        yield block + rest + (b"\n" if last is not rest else b"")


def known_lines(block: bytes, lines_before: int) -> Iterator[Line]:
    """A line is yielded once for each kind of event that it is."""
    lower, selected = block.lower(), defaultdict[int, list[int]](list)
    shapes = b"\n".join(set(lower.translate(None, _HEX).splitlines()))  # few lines differ in more than times and ids
    for words, messages in _BY_WORDS.items():
        at = lower.find(words) if words.translate(None, _HEX) in shapes else -1
        while at >= 0:
            selected[lower.rfind(b"\n", 0, at) + 1] += messages
            at = lower.find(words, lower.find(b"\n", at) % (len(lower) + 1))
    number, counted = lines_before + 1, 0
    for begin in sorted(selected):
        number, counted = number + block.count(b"\n", counted, begin), begin
        line, _, following = block[begin : begin + LINE_BYTES].partition(b"\n")
        text = line.decode(errors="replace").strip("\ufeff \t\r")
        if "\\" in text or "\x1b" in text:
            text = _ESCAPE.sub(lambda found: found[1] or ("" if found[0].endswith("m") else " "), text)
        text = text.replace('""', '"') if text.startswith('"') else text  # CSV
        kinds = set()
        for message in (MESSAGES[n] for n in sorted(selected[begin])):
            if message.kind not in kinds and (found := _search(message, text)):
                if _is_ignored(message, text):
                    break
                kinds.add(message.kind)
                host = _HOST.match(text)
                time, zone = _time(text, found.start()) or first_time(following) or (None, None)
                name = host[host.lastindex or 0] if host else ""
                yield Line(number, text, message, _fields(found), name, time, zone)


def _is_ignored(message: Message, text: str) -> bool:
    """Return whether the line comes from another program. For events, a quick test for a word comes first."""
    is_suspect = message.kind in CAUSE_TABLE or any(word in text for word in TABLE["ignored_words"])
    return is_suspect and any(pattern.search(text) for pattern in _IGNORED)


def _search(message: Message, text: str) -> re.Match[str] | None:
    """Begins shortly before the words, which saves most of the time of a search."""
    at = text.lower().find(message.words)
    return message.pattern.search(text, max(0, at - 160)) if at >= 0 else None


def _fields(found: re.Match[str]) -> dict[str, str]:
    fields = {_FIELDS[key]: value for key, value in reversed(_FIELD.findall(found.string, found.start()))}
    fields = {name: value for name, value in fields.items() if name not in _NUMBERS or _NUMBER.fullmatch(value)}
    fields |= {name: value for name, value in found.groupdict().items() if value}
    if found.re.groupindex.keys() <= {"peer"}:
        fields["reason"] = next((name for name, one in _REASONS.items() if one.search(found.string, found.end())), "")
    return fields


def first_time(data: bytes) -> tuple[float, float | None] | None:
    """The first time in some lines, and its zone."""
    return _time(data.decode(errors="replace"), 0)


def _time(text: str, message_start: int) -> tuple[float, float | None] | None:
    """The product's own time counts, because that of a wrapper can be hours away."""
    if own := _OWN_TIME.search(text):
        if own[1]:
            return float(own[1]), 0
        found = _TIME.match(text, own.end())
    else:
        before = list(_TIME.finditer(text, 0, message_start))
        found = before[-1] if before else _TIME.search(text)
    if found is None or (day := _day(found[1])) is None:
        journal = _JOURNAL_TIME.search(text)
        return (int(journal[1]) / 1e6, 0) if journal else None
    time, zone = day + int(found[2]) * 3600 + int(found[3]) * 60 + float(found[4].replace(",", ".")), found[5]
    if zone in (None, "Z"):
        return time, 0 if zone else None
    return time, int(f"{zone[0]}1") * (int(zone[1:3]) * 3600 + int(zone[-2:]) * 60)


@lru_cache(maxsize=64)
def _day(date: str) -> float | None:
    """None for a date that no server's clock shows."""
    numbers = [int(number) for number in re.findall(r"\d+", date)]
    year, month, day = numbers if date[0].isdigit() else (NO_YEAR, _MONTHS.index(date[:3]) + 1, *numbers)
    try:
        return datetime(year, month, day, tzinfo=UTC).timestamp() if 1970 < year < 3000 else None
    except ValueError:
        return None


def seconds(duration: str) -> float:
    """A duration as Go prints it, such as `1m3.5s`, or in nanoseconds as in JSON; 0 for another text."""
    return (int(duration) if _NUMBER.fullmatch(duration) else parse_duration(duration) or 0) / 1e9
