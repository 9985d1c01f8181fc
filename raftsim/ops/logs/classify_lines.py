"""Match a line against the messages of the Raft timeline, and extract their fields."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import lru_cache
from typing import Final

from raftsim.http.go_values import parse_duration
from raftsim.ops.logs.captures import whole_values
from raftsim.ops.logs.message_table import TABLE

_LONGEST_LEAD_IN: Final = 160  # characters between the start of a message and its literal text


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
    literal = _literal_text(source)
    keyword = max(re.findall(r"[\w ,;/|-]+(?![?*])", literal), key=len).strip().lower()
    label = " ".join(re.findall(r"[a-zA-Z][\w,/-]*", literal))
    with_names = re.sub(r"\(<(\w+)>\)", r"(?P<\1>(?<![\\w.-])[\\w.:\\[\\]-]{0,300}\\w)", source)
    with_numbers = re.sub(r"\(#(\w+)\)", r"(?P<\1>\\d{1,20})", with_names)
    return Message(kind, re.compile(with_numbers, re.IGNORECASE), keyword, label)


def _literal_text(source: str) -> str:
    """Replace a pattern's escapes, character classes, and groups with "#"."""
    without_escapes = re.sub(r"\\[^|]", "#", source).replace(r"\|", "|")
    literal = re.sub(r"\[.*?\]", "#", without_escapes)
    while "(" in literal:
        literal = re.sub(r"\([^()]*\)", "#", literal)
    return literal


MESSAGES: Final = [_message(kind, source) for kind, sources in TABLE["events"].items() for source in sources]
_FIELD_NAMES: Final = {key: name for name, keys in TABLE["fields"].items() for key in keys}
_FIELD: Final = re.compile(
    rf'[ ",{{]({"|".join(_FIELD_NAMES)})(?:=|": ?)"?(?!Node )(?:\{{\w+ \S+ (?=\S+}}))?([\w.:\[\]-]*\w)'
)
_NUMERIC_FIELDS: Final = ("term", "needed", "ours", "theirs")
_NUMBER: Final = re.compile(r"\d{1,20}")
_REASONS: Final = {reason: re.compile(source) for reason, source in TABLE["reasons"].items()}


@lru_cache(maxsize=1024)
def messages_with(keywords: tuple[str, ...]) -> list[Message]:
    """Return the messages that can match a line that contains these keywords."""
    return [message for message in MESSAGES if message.words in keywords]


def classify(text: str, keywords: tuple[str, ...]) -> Iterator[tuple[Message, dict[str, str]]]:
    """Yield the first message of each kind that matches a line, with its fields."""
    kinds = set()
    for message in messages_with(keywords):
        if message.kind not in kinds and (match := _search(message, text)):
            kinds.add(message.kind)
            yield message, _fields(match)


def _search(message: Message, text: str) -> re.Match[str] | None:
    # Starting near the literal text is much faster than searching the whole line.
    position = text.lower().find(message.words)
    return message.pattern.search(text, max(0, position - _LONGEST_LEAD_IN)) if position >= 0 else None


def _fields(match: re.Match[str]) -> dict[str, str]:
    fields = {_FIELD_NAMES[key]: value for key, value in reversed(_FIELD.findall(match.string, match.start()))}
    fields = {name: value for name, value in fields.items() if name not in _NUMERIC_FIELDS or _NUMBER.fullmatch(value)}
    fields |= whole_values(match)
    if match.re.groupindex.keys() <= {"peer"}:
        reasons = (name for name, pattern in _REASONS.items() if pattern.search(match.string, match.end()))
        fields["reason"] = next(reasons, "")
    return fields


def seconds(duration: str) -> float:
    """Convert a duration to seconds, or return 0 if it can't be parsed.

    The duration can be in Go's format, such as `1m3.5s`, or a number of nanoseconds, as in JSON logs.
    """
    return (int(duration) if _NUMBER.fullmatch(duration) else parse_duration(duration) or 0) / 1e9
