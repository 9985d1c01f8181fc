"""Keep the lines that a person would read after the warnings and errors: hints of trouble, and how each log ends."""

import re
from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass, field
from typing import Final

from raftsim.ops.logs.log_line import Level, LogLine
from raftsim.ops.logs.reading.formats import STACK_FRAME

SHORT_INPUT_LINES: Final = 50  # Up to this size, someone chose the lines, so every kind of trouble is shown.
ENDING_LINES: Final = 2
_KEPT_HINTS: Final = 200
_SHOWN_HINTS: Final = 5  # for longer input
_SHOWN_ENDINGS: Final = 7  # files
_SEARCHED_CHARS: Final = 2000

# These words select a line for parsing, in addition to the words of error messages.
HINT_KEYWORDS: Final = ("ignoring", "skipping", "not ready", "total time: ")
_TROUBLE: Final = re.compile(
    r"""
      \b(?: fail\w* | errors? | err | cannot | unable | \w+n't | not | no | never | without | ignor\w+ | skip\w*
          | reject\w* | refus\w+ | denied | mismatch\w* | conflict\w* | invalid | missing | lost | los(?:e|ing)
          | dropp\w+ | slow\w* | too | timed[ ]out | timeout(?![\w=":-]) | deadline | exceed\w* | expired
          | retry(?:ing)? | waiting | stuck | stall\w* | suspect | dead | corrupt\w* | abort\w* | kill\w* | panic\w*
          | un(?:healthy|reachable|available|expected|known|supported|authorized) | fatal | exit\w* | signal | sealed
          | shutting | stepping | remov\w+ | left | leav(?:e|ing) | deregister\w* | inactive | evict\w* | duplicate
          | stale | forcing | disabl\w+ | already(?![ ]initialized) | bootstrap\w* | EventMember(?:Failed|Leave|Reap)
        )\b
    | (?: took | time | duration | elapsed | latency | after | \[ ) ["=:\ ]{0,3}
      (?: [1-9][\dhm.]{0,20}(?<!m)s | \d{4,9}ms )\b
    """,
    re.VERBOSE | re.IGNORECASE,
)
_VARIABLE: Final = re.compile(r"\b[0-9a-f]*\d[0-9a-f]*\b|\d+|\s+")
_IP_ADDRESS: Final = re.compile(r"\b\d{1,3}(?:\.\d{1,3}){3}\b")


def hints_at_trouble(text: str) -> bool:
    """Check whether a line's wording, or a duration of seconds, suggests a problem."""
    return bool(_TROUBLE.search(text, 0, _SEARCHED_CHARS)) and not STACK_FRAME.match(text)


@dataclass(slots=True)
class ContextLines:
    """Lines that hint at trouble, and the last lines of the first few files.

    `opening` has the lines among the first few that suggest trouble, and `routine` has the others. Both are only used
    if the input turns out to be short.
    """

    is_short: bool = False
    opening: list[LogLine] = field(default_factory=list)
    routine: list[LogLine] = field(default_factory=list)
    _latest_hints: dict[str, LogLine] = field(default_factory=dict)
    _endings: list[list[LogLine]] = field(default_factory=list)

    def add_hint(self, line: LogLine) -> None:
        kind = _kind(line.text)
        self._latest_hints.pop(kind, None)
        self._latest_hints[kind] = line
        if len(self._latest_hints) > _KEPT_HINTS:
            del self._latest_hints[next(iter(self._latest_hints))]

    def add_ending(self, lines: list[LogLine]) -> None:
        if lines and len(self._endings) < _SHOWN_ENDINGS:
            self._endings.append(lines)

    def drop_hint(self, line: LogLine) -> None:
        """Forget the hints that resemble a line that the catalogs list, because the digest accounts for those."""
        if line.level < Level.WARN:
            self._latest_hints.pop(_kind(line.text), None)

    def lines(self) -> list[LogLine]:
        """Return every line that can be shown, so that the caller can anonymize it."""
        hints = [*self.opening, *self.routine] if self.is_short else self._latest_hints.values()
        return [*hints, *(line for lines in self._endings for line in lines)]

    def hints_besides(self, shown_texts: Iterable[str]) -> list[LogLine]:
        """Return the hints that differ in more than their numbers from what the reader has already seen."""
        if self.is_short:
            return _new_kinds(self.opening, shown_texts, _kind_with_hosts)
        return _new_kinds(self._latest_hints.values(), shown_texts, _kind)[-_SHOWN_HINTS:]

    def routine_besides(self, shown_texts: Iterable[str]) -> list[LogLine]:
        """Return one line of each remaining kind in a short input."""
        return _new_kinds(self.routine, shown_texts, _kind_with_hosts) if self.is_short else []

    def endings_besides(self, locations: Collection[tuple[str, int]]) -> list[LogLine]:
        """Return the last lines of each file, unless the reader has already seen its very last line."""
        unseen = [lines for lines in self._endings if (lines[-1].file, lines[-1].number) not in locations]
        return [line for lines in unseen for line in lines if (line.file, line.number) not in locations]


def _new_kinds(lines: Iterable[LogLine], shown_texts: Iterable[str], kind_of: Callable[[str], str]) -> list[LogLine]:
    seen, new_lines = set(map(kind_of, shown_texts)), []
    for line in lines:
        if (kind := kind_of(line.text)) not in seen:
            seen.add(kind)
            new_lines.append(line)
    return new_lines


def _kind(text: str) -> str:
    return _VARIABLE.sub("", text[:_SEARCHED_CHARS])


def _kind_with_hosts(text: str) -> str:
    return " ".join((_kind(text), *_IP_ADDRESS.findall(text, 0, _SEARCHED_CHARS)))
