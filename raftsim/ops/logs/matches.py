"""Match log lines against the catalogs, and keep a bounded summary of the results."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cache, lru_cache
from typing import Final

from raftsim.ops.logs.captures import whole_values
from raftsim.ops.logs.catalog import FATAL_CAUSE, Message, Role
from raftsim.ops.logs.inner_errors import OS_ERRORS, ErrorClass, classify_error
from raftsim.ops.logs.load_catalog import catalog_for, required_literals
from raftsim.ops.logs.log_line import Level, LogLine
from raftsim.ops.why.findings import Confidence
from raftsim.products.registry import program_names

MAX_MATCHES: Final = 5_000  # Once there are this many, only lines with a new cause are added.

_SEARCHED_CHARS: Final = 4096
# How much of a known message identifies it in a line whose start was cut off.
_DISTINCTIVE_CHARS: Final = {Role.SYMPTOM: 15, Role.NOISE: 25, Role.CAUSE: 25}
_OPENING_CHARS: Final = min(_DISTINCTIVE_CHARS.values())
# Most lines differ only in numbers and IDs. Without these characters, they share a cached list of candidates.
_WITHOUT_HEX: Final = str.maketrans("", "", "0123456789abcdef")
_LONG_NUMBER: Final = re.compile(r"\d{4,}")
# Any operation can fail with these errors, whatever usually makes it fail.
_OVERRULING_ERRORS: Final = frozenset(
    {ErrorClass.DISK_FULL, ErrorClass.DISK_IO, ErrorClass.NO_LEADER, ErrorClass.NOT_LEADER, ErrorClass.OPEN_FILES}
)


@dataclass(slots=True, eq=False)
class Match:
    """The lines from one server that have the same message, the same class of error, and the same peer.

    `message` is None if no catalog knows the lines. `values` has the named groups of the first line. `ending` is the
    server's latest line that matches the message's `ended_by`, which may be older than `last`.
    """

    message: Message | None
    error_class: ErrorClass | None
    values: dict[str, str]
    first: LogLine
    last: LogLine
    is_fatal: bool = False
    count: int = 1
    ending: LogLine | None = None

    @property
    def has_ended(self) -> bool:
        return self.ending is not None and _position(self.ending) > _position(self.last)


@dataclass(slots=True)
class Matches:
    """Collects matches while the logs are read. The reader can correct or anonymize `lines()` afterward."""

    _groups: dict[tuple[object, ...], Match] = field(default_factory=dict)
    _endings: dict[tuple[str, str, re.Pattern[str]], LogLine] = field(default_factory=dict)
    _causes: set[str] = field(default_factory=set)

    def add(self, line: LogLine) -> Role | None:
        """Record a line, and return its role in the catalogs, or None if they don't list it."""
        text = _searched_text(line)
        if line.is_fragment:
            text = _missing_words(text, line.product) + text
        messages, endings = _candidates(line.product, text.lower().translate(_WITHOUT_HEX))
        for pattern in endings:
            if pattern.search(text):
                self._add_ending(pattern, line)
        is_error = line.level >= Level.WARN or line.level is Level.UNKNOWN
        if not (messages or is_error):
            return None

        error_class = _classify(_LONG_NUMBER.sub("0000", line.error or line.message))
        is_fatal = line.level is Level.FATAL or any(
            message.cause == FATAL_CAUSE and message.pattern.search(text) for message in messages
        )
        if is_fatal and error_class is None:
            # A wording such as "yaml: line 3" can start before the inner error.
            error_class = _classify(_LONG_NUMBER.sub("0000", line.message))
        for message in messages:
            found = message.pattern.search(text)
            if found and _applies(message, found, line, error_class):
                self._add_match(Match(message, error_class, whole_values(found), line, line, is_fatal))
                return message.role
        is_failure = line.level is Level.ERROR or "error" in line.fields
        if line.own and is_error and (error_class or is_fatal or is_failure):
            self._add_match(Match(None, error_class, {}, line, line, is_fatal))
        elif line.is_fragment and error_class:
            self._add_match(Match(None, error_class, {}, line, line))
        return None

    def __iter__(self) -> Iterator[Match]:
        for (file, server, *_), match in self._groups.items():
            if match.message and match.message.ended_by:
                match.ending = self._endings.get((str(file), str(server), match.message.ended_by))
            yield match

    def lines(self) -> list[LogLine]:
        """Return every line that's kept, once."""
        matched = (line for match in self._groups.values() for line in (match.first, match.last))
        return list(dict.fromkeys((*matched, *self._endings.values())))

    def _add_match(self, new: Match) -> None:
        line = new.first
        # Unknown lines are told apart by their module and severity, because their text can vary without limit.
        kind = new.message or (line.logger, line.level)
        key = (line.file, line.server, kind, new.error_class, new.values.get("peer"), line.own)
        cause = new.message.cause if new.message else ""
        if match := self._groups.get(key):
            match.count += line.count
            match.is_fatal |= new.is_fatal
            match.first = min(match.first, line, key=_position)
            match.last = max(match.last, line, key=_position)
        elif len(self._groups) < MAX_MATCHES or (cause and cause not in self._causes):
            new.count = line.count
            self._groups[key] = new
            self._causes.add(cause)

    def _add_ending(self, pattern: re.Pattern[str], line: LogLine) -> None:
        key = (line.file, line.server, pattern)
        if key in self._endings or len(self._endings) < MAX_MATCHES:
            self._endings[key] = max(self._endings.get(key, line), line, key=_position)


@cache
def catalog_literals() -> frozenset[str]:
    """Return the lowercase keywords that select the INFO lines that `Matches.add` needs to see."""
    messages = catalog_for("").messages
    problems = (message.literal for message in messages if message.role is not Role.NOISE)
    return frozenset((*problems, *(literal for literal, _ in _ending_literals(""))))


def _position(line: LogLine) -> tuple[float, int]:
    return line.time, line.number


def _searched_text(line: LogLine) -> str:
    fields = (f"{key}={value}" for key, value in line.fields.items())
    text = " ".join((line.message, *fields))
    if line.error not in text:
        text += f" {line.error}"
    return text if len(text) <= _SEARCHED_CHARS else text[:_SEARCHED_CHARS].rsplit(" ", 1)[0]


def _missing_words(text: str, product: str) -> str:
    """Return the words that were cut off the start of a known message, or "" unless exactly one message fits."""
    lower = text.lower()
    splits = _splits_by_opening(product).get(lower[:_OPENING_CHARS], ())
    starts = {start for start, rest in splits if lower.startswith(rest)}
    return starts.pop() if len(starts) == 1 else ""


@cache
def _splits_by_opening(product: str) -> dict[str, list[tuple[str, str]]]:
    """Split each message's literal text before each word, and index the pairs by how the second part starts."""
    splits: dict[str, list[tuple[str, str]]] = {}
    for message in catalog_for(product).messages:
        for word in re.finditer(r"(?<!\S)\S", message.literal):
            start, rest = message.literal[: word.start()], message.literal[word.start() :]
            if not start or len(rest) >= _DISTINCTIVE_CHARS[message.role]:
                splits.setdefault(rest[:_OPENING_CHARS], []).append((start, rest))
    return splits


def _applies(message: Message, found: re.Match[str], line: LogLine, error_class: ErrorClass | None) -> bool:
    if message.errors and error_class not in message.errors:
        return False
    is_presumed = line.own and message.confidence is Confidence.LIKELY and not message.errors
    if is_presumed and error_class in _OVERRULING_ERRORS and _classify(found[0]) is not error_class:
        return False
    is_crash_cause = line.level is Level.FATAL and message.role is Role.CAUSE
    is_recognized = line.is_fragment and len(message.literal) >= _DISTINCTIVE_CHARS[Role.SYMPTOM]
    if line.own or is_recognized or not (error_class in OS_ERRORS or is_crash_cause):
        return True
    # A neighbor's crash or operating system error matters only if it's about the server, as when the kernel kills it.
    return any(f"({program})" in found[0] for program in program_names())


@lru_cache(maxsize=1024)
def _classify(error: str) -> ErrorClass | None:
    return classify_error(error)


@lru_cache(maxsize=1024)
def _candidates(product: str, shape: str) -> tuple[list[Message], set[re.Pattern[str]]]:
    """Return the messages and the `ended_by` patterns that can match a line, given its text without hex digits."""
    messages = [message for literal, message in _message_shapes(product) if literal in shape]
    endings = {pattern for literal, pattern in _ending_literals(product) if literal.translate(_WITHOUT_HEX) in shape}
    return messages, endings


@cache
def _message_shapes(product: str) -> list[tuple[str, Message]]:
    return [(message.literal.translate(_WITHOUT_HEX), message) for message in catalog_for(product).messages]


@cache
def _ending_literals(product: str) -> list[tuple[str, re.Pattern[str]]]:
    patterns = {message.ended_by for message in catalog_for(product).messages if message.ended_by}
    return [(literal, pattern) for pattern in patterns for literal in required_literals(pattern.pattern)]
