"""Group every warning and error by template, so that a line is visible even if raftsim doesn't know what it means."""

import re
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from raftsim.ops.logs.catalog import Role
from raftsim.ops.logs.inner_errors import SECONDARY_ERRORS, ErrorClass, classify_error
from raftsim.ops.logs.log_line import Level, LogLine

MAX_GROUPS: Final = 1000  # Beyond this, the lines of the least important groups are only counted.
MAX_VARIANTS: Final = 20  # Beyond this, lines that start alike are grouped by the class of their inner error.
MAX_SOURCES: Final = 16  # per group. Lines from other sources are counted, but don't extend its time range.

_TEMPLATE_CHARS: Final = 300  # from each end of a text
_OPENING_WORDS: Final = 3
_REASON_FIELDS: Final = ("reason", "alarm", "cause")
_VARIABLE: Final = re.compile(
    r"""
      "[^"\s]*"                                          # a quoted name
    | (?<![\w/]) /[^\s:"]+                               # a path
    | (?<![\w.-]) (?<![Cc]ode:\ ) [A-Za-z_.-]*\d[\w.-]*  # a number, address, or ID, but not an HTTP status
    """,
    re.VERBOSE,
)
# Some products, such as k3s, report failures at the info level.
_FAILURE_WORDS: Final = re.compile(r"\b(?:failed|error|unable to|cannot|could not|not ready)\b", re.IGNORECASE)
_VARIABLE_LIST: Final = re.compile(r"\*(?:[\s,:]{1,2}\*)+")

# A line without a level gets here only if it looks like an error.
_LEVEL_WEIGHTS: Final = {Level.FATAL: 70, Level.ERROR: 30, Level.UNKNOWN: 30, Level.WARN: 22}
_ROLE_WEIGHTS: Final = {Role.CAUSE: 25, None: 8, Role.SYMPTOM: 0, Role.NOISE: -100}
# These errors show that another server is down, but not why.
_PEER_DOWN_ERRORS: Final = (ErrorClass.REFUSED, ErrorClass.SEALED)


@dataclass(slots=True)
class _Span:
    """The first and last of a group's lines from one server in one file."""

    first: LogLine
    last: LogLine


@dataclass(slots=True, eq=False)
class Group:
    """Lines that differ only in numbers, addresses, and names.

    Times and servers are read from the retained lines, so they reflect later corrections to those lines.
    """

    example: LogLine
    role: Role | None
    """The role of the lines in the catalogs, or None if they aren't listed."""
    error_class: ErrorClass | None
    count: int = 0
    has_more_servers: bool = False
    _spans: dict[tuple[str, str], _Span] = field(default_factory=dict)

    def add(self, line: LogLine) -> None:
        self.count += line.count
        source = (line.file, line.server)
        if source in self._spans:
            self._spans[source].last = line
        elif len(self._spans) < MAX_SOURCES:
            self._spans[source] = _Span(line, line)
        else:
            self.has_more_servers = True

    @property
    def lines(self) -> list[LogLine]:
        """The retained lines, including the example."""
        return list(dict.fromkeys(line for span in self._spans.values() for line in (span.first, span.last)))

    @property
    def servers(self) -> list[str]:
        return sorted({line.server for line in self.lines if line.server})

    @property
    def first_time(self) -> float:
        return min((line.time for line in self.lines if line.time), default=0.0)

    @property
    def last_time(self) -> float:
        return max(line.time for line in self.lines)

    @property
    def is_noise(self) -> bool:
        return self.role is Role.NOISE

    @property
    def weight(self) -> int:
        """How likely the lines are to explain an outage. The count is ignored, because effects repeat the most."""
        return _LEVEL_WEIGHTS.get(self.example.level, 10) + _ROLE_WEIGHTS[self.role] + self._error_weight()

    def _error_weight(self) -> int:
        if self.error_class is None:
            return 12 if self.example.error else 0
        if self.error_class is ErrorClass.CANCELED:
            return -10
        if self.error_class in SECONDARY_ERRORS:
            return 0
        return 15 if self.error_class in _PEER_DOWN_ERRORS else 30


class _Family(NamedTuple):
    """What lines that start alike have in common."""

    own: bool
    level: Level
    role: Role | None
    opening: str


class _Key(NamedTuple):
    family: _Family
    message: str
    error: str


class Digest:
    """The warnings and errors in a set of logs, grouped in bounded memory.

    `overflow` is the number of lines that are in no group because there were too many groups.
    """

    def __init__(self) -> None:
        self.overflow = 0
        self._groups: dict[_Key, Group] = {}
        self._variants = Counter[_Family]()
        self._keys_by_weight = defaultdict[tuple[bool, int], list[_Key]](list)

    @property
    def groups(self) -> list[Group]:
        """The groups, in order of first appearance."""
        return list(self._groups.values())

    def lines(self) -> Iterator[LogLine]:
        """Yield every retained line, so that the caller can correct its server and time or anonymize it."""
        for group in self._groups.values():
            yield from group.lines

    def add(self, line: LogLine, role: Role | None = None) -> None:
        """Count a line. `role` is None if the catalogs don't list it.

        A line below the warning level is ignored unless the catalogs or its wording show that it's a problem.
        """
        if line.level in (Level.DEBUG, Level.INFO) and not _reports_problem(line, role):
            return
        key = self._key(line, role)
        if key not in self._groups:
            self._admit(key, Group(line, role, _error_class(line)))
        if group := self._groups.get(key):
            group.add(line)
        else:
            self.overflow += line.count

    def _key(self, line: LogLine, role: Role | None) -> _Key:
        message = template(line.message or line.text)
        family = _Family(line.own, line.level, role, opening(message))
        reasons = [line.fields[name] for name in _REASON_FIELDS if name in line.fields]
        key = _Key(family, message, template(" ".join([line.error, *reasons])))
        if key in self._groups or self._variants[family] < MAX_VARIANTS:
            return key
        return _Key(family, "", _error_class(line) or "")

    def _admit(self, key: _Key, group: Group) -> None:
        """Store a new group. If the digest is full, the group can only replace a less important one."""
        weight = (group.example.own, group.weight)
        if len(self._groups) >= MAX_GROUPS:
            lowest_weight = min(self._keys_by_weight)
            if weight <= lowest_weight:
                return
            self._evict(lowest_weight)
        self._groups[key] = group
        self._variants[key.family] += 1
        self._keys_by_weight[weight].append(key)

    def _evict(self, weight: tuple[bool, int]) -> None:
        key = self._keys_by_weight[weight].pop()
        if not self._keys_by_weight[weight]:
            del self._keys_by_weight[weight]
        self.overflow += self._groups.pop(key).count
        self._variants[key.family] -= 1
        if not self._variants[key.family]:
            del self._variants[key.family]


def template(text: str) -> str:
    """Replace the parts of a message that vary between occurrences with asterisks."""
    if len(text) > 2 * _TEMPLATE_CHARS:
        text = f"{text[:_TEMPLATE_CHARS]} * {text[-_TEMPLATE_CHARS:]}"
    return _VARIABLE_LIST.sub("*", _VARIABLE.sub("*", text))


def opening(message_template: str) -> str:
    """Return the first words of a template, which messages from the same statement share."""
    return " ".join(message_template.split(maxsplit=_OPENING_WORDS)[:_OPENING_WORDS])


def _error_class(line: LogLine) -> ErrorClass | None:
    return classify_error(line.error) or classify_error(line.message or line.text)


def _reports_problem(line: LogLine, role: Role | None) -> bool:
    if role:
        return role is not Role.NOISE
    if _FAILURE_WORDS.search(line.message):
        return True
    return bool(line.error) and classify_error(line.error) not in (None, ErrorClass.CANCELED)
