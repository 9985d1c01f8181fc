"""Read an implementation's term, role, vote, commit index, and log from its attributes or its saved state.

These values are called facts. Each one is looked up by its name in Figure 2 of the Raft paper, in camel case or snake
case. A log entry can be a `(term, command)` pair, an object, or a dict. A fact that's missing or has an unexpected type
is read as None. An implementation may use -1, 0, or None to mean "nothing yet."
"""

from collections.abc import Mapping, Sequence
from enum import Enum
from types import ModuleType
from typing import Any, Final, NamedTuple

from raftsim.raft.roles import CANDIDATE, FOLLOWER, LEADER, PRE_CANDIDATE

TERM: Final = "term"
ROLE: Final = "role"
VOTE: Final = "vote"
COMMIT: Final = "commit"
LOG: Final = "log"
FIRST_INDEX: Final = "first_index"

NAMES: Final[Mapping[str, Sequence[str]]] = {
    TERM: ("currentTerm", "current_term", "term"),
    ROLE: ("role", "state"),
    VOTE: ("votedFor", "voted_for", "vote"),
    COMMIT: ("commitIndex", "commit_index", "commit"),
    LOG: ("log", "entries"),
    FIRST_INDEX: ("firstIndex", "first_index"),
}
MATCH_NAMES: Final = ("matchIndex", "match_index")  # only read with the `monotonic` feature
_COMMAND: Final = ("command", "cmd", "data")
_ROLES: Final = {name.replace("-", ""): name for name in (FOLLOWER, PRE_CANDIDATE, CANDIDATE, LEADER)}
_ABSENT: Final = object()


class Facts(NamedTuple):
    """The state that an implementation exposes. `log` is a copy of its log, which starts at `first_index`."""

    term: int | None
    role: str | None
    vote: str | None
    commit: int | None
    log: list[Any] | None
    first_index: int | None


class Numbering(NamedTuple):
    """The offsets that raftsim adds to an implementation's message indexes, commit index, and applied indexes.

    The `apply` offset is also used for snapshot indexes.
    """

    message: int = 0
    commit: int = 0
    apply: int = 0
    nothing: int = 0  # -1 if messages use -1 for "no entry" even though indexes start at 1
    last_index: int = 0  # -1 if a vote request holds the length of a log with a dummy entry, rather than its last index


_ALL_NAMES: Final = tuple(NAMES.values())
_NO_FACTS: Final = Facts(None, None, None, None, None, None)
_SAVED: Final = frozenset({TERM, VOTE, LOG})
_KNOWN: Final = frozenset(name for names in NAMES.values() for name in names)


def value_of(source: Any, names: Sequence[str]) -> Any:
    """Return the value of the first dict key or attribute in `names` that exists, or `_ABSENT` if none does."""
    if isinstance(source, dict):
        for name in names:
            if name in source:
                return source[name]
        return _ABSENT
    for name in names:
        value = getattr(source, name, _ABSENT)
        if value is not _ABSENT:
            return value
    return _ABSENT


def present(source: Any) -> frozenset[str]:
    """Return the names of the facts that this object or dict has."""
    return frozenset(fact for fact, names in NAMES.items() if value_of(source, names) is not _ABSENT)


def resolve_role_constants(module: ModuleType) -> None:
    """Complete any lazy import of a global that's named like a role, so that `vars(module)` has its value."""
    for name in filter(_role_named, list(vars(module))):
        setattr(module, name, getattr(module, name))


def _role_named(name: str) -> str | None:
    return _ROLES.get(name.lower().replace("_", ""))


class FactReader:
    """Reads the facts from one implementation.

    `constants` holds the globals of its module, which are used to recognize named constants for roles.
    """

    def __init__(self, constants: Mapping[str, Any]) -> None:
        self._roles: dict[Any, str | None] = {}
        for name, value in constants.items():
            role = _role_named(name)
            if role is not None and isinstance(value, int | str):
                self._roles[value] = role

    def read(self, source: Any) -> Facts:
        """Read the facts from a Raft object or a saved dict."""
        term, role, vote, commit, log, first_index = [value_of(source, names) for names in _ALL_NAMES]
        if commit is None:
            commit = -1
        return Facts(
            max(term, 0) if type(term) is int else None,
            None if role is _ABSENT else self._role(role),
            vote if _is_server(vote) else None,
            commit if type(commit) is int else None,
            [*log] if isinstance(log, list | tuple) else None,
            first_index if type(first_index) is int else None,
        )

    def saved(self, state: Any, memory: Facts | None) -> Facts | None:
        """Find the term, vote, and log in a saved state, first by name and then by type.

        A missing fact is treated as unsaved, unless it could be inside a value that this method can't interpret. In
        that case, the fact is taken from `memory`, and the result is None if `memory` is None.
        """
        if isinstance(state, dict):
            log = value_of(state, NAMES[LOG])
            if isinstance(log, str | bytes):
                return memory
            facts = self.read(state)
            if log is None:
                facts = facts._replace(log=[])
            if present(state) >= _SAVED:
                return facts
            known = _KNOWN if facts.role else _KNOWN - {"state"}  # "state" may also be the application's state
            rest = [value for name, value in state.items() if name not in known]
        elif isinstance(state, list | tuple):
            facts = _NO_FACTS
            rest = [*state]
        else:
            return memory
        terms = [part for part in rest if type(part) is int]
        logs = [[*part] for part in rest if isinstance(part, list | tuple)]
        votes = [part for part in rest if part in (None, "") or _is_server(part)]
        if len(terms) + len(logs) + len(votes) < len(rest) or max(len(terms), len(logs), len(votes)) > 1:
            return memory and memory._replace(**{fact: getattr(facts, fact) for fact in present(state) & _SAVED})
        return facts._replace(
            term=facts.term if facts.term is not None else next(iter(terms), None),
            vote=facts.vote or next(iter(votes), None) or None,
            log=facts.log if facts.log is not None else next(iter(logs), None),
        )

    def votes_by_number(self, raft: Any) -> bool:
        """Return whether the server recorded its vote for itself as a number.

        Such votes are unreadable, because only the implementation knows how it numbers the servers.
        """
        vote = value_of(raft, NAMES[VOTE])
        return type(vote) is int and vote >= 0 and self.read(raft).role in (CANDIDATE, LEADER)

    def _role(self, value: Any) -> str | None:
        try:
            return self._roles[value]
        except KeyError:
            text = value.name if isinstance(value, Enum) else value
            role = _ROLES.get(text.lower().replace("_", "").replace("-", "")) if isinstance(text, str) else None
            if role is not None:
                self._roles[value] = role
            return role
        except TypeError:  # an unhashable value, such as a dict, is some other kind of state
            return None


def _is_server(value: Any) -> bool:
    return type(value) is str and value[:1] == "n" and value[1:].isdigit()


def term_and_command(item: Any) -> tuple[int, Any]:
    """Split a log entry into its term and command. Raises ValueError if `item` isn't a log entry."""
    if isinstance(item, list | tuple):
        if len(item) == 2 and type(item[0]) is int:
            return item[0], item[1]
    else:
        term, command = value_of(item, NAMES[TERM]), value_of(item, _COMMAND)
        if type(term) is int and command is not _ABSENT:
            return term, command
    raise ValueError(f"not a log entry: {item!r:.80}")
