"""Reads term, role, vote, commit index and log of an implementation, from its attributes or from its saved state.

Each fact has the names of Figure 2 of the Raft paper, in both spellings. An entry of a log is a pair `(term, command)`,
an object or a dict. A fact that is missing, or has another type, is None. "Nothing yet" may be -1, 0 or None.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum
from functools import lru_cache
from typing import Any, Final, NamedTuple

from raftsim.raft.log import Entry
from raftsim.raft.messages import CANDIDATE, FOLLOWER, LEADER, PRE_CANDIDATE, Append, AppendReply, Vote, VoteReply
from raftsim.trace.events import compact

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
_COMMAND: Final = ("command", "cmd", "data")
_ROLES: Final = {name.replace("-", ""): name for name in (FOLLOWER, PRE_CANDIDATE, CANDIDATE, LEADER)}
_ABSENT: Final = object()


class Facts(NamedTuple):
    """What an implementation shows. `log` is a copy of its list; its first element has the index `first_index`."""

    term: int | None
    role: str | None
    vote: str | None
    commit: int | None
    log: list[Any] | None
    first_index: int | None


class Numbering(NamedTuple):
    """What raftsim adds to the indexes in messages, to commit indexes, and to those of `apply` and of snapshots."""

    message: int = 0
    commit: int = 0
    apply: int = 0
    nothing: int = 0  # -1: its messages have that for no entry, although it counts from 1


_ALL_NAMES: Final = tuple(NAMES.values())
_NOTHING: Final = Facts(None, None, None, None, None, None)
_SAVED: Final = frozenset({TERM, VOTE, LOG})
_KNOWN: Final = frozenset(name for names in NAMES.values() for name in names)


def value_of(source: Any, names: Sequence[str]) -> Any:
    """The key of a dict or the attribute with the first of these names that exists, else `_ABSENT`."""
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
    """The facts that this object or dict has."""
    return frozenset(fact for fact, names in NAMES.items() if value_of(source, names) is not _ABSENT)


class FactReader:
    """Reads the facts of one kind of implementation. `constants`: the names that its module gives to numbers."""

    def __init__(self, constants: Mapping[str, Any]) -> None:
        self._roles: dict[Any, str | None] = {}
        for name, value in constants.items():
            role = _ROLES.get(name.lower().replace("_", ""))
            if role is not None and isinstance(value, int | str):
                self._roles[value] = role

    def read(self, source: Any) -> Facts:
        """The facts of an implementation, or of a saved dict."""
        term, role, vote, commit, log, first_index = [value_of(source, names) for names in _ALL_NAMES]
        return Facts(
            max(term, 0) if type(term) is int else None,
            None if role is _ABSENT else self._role(role),
            vote if _is_server(vote) else None,
            commit if type(commit) is int else -1 if commit is None else None,
            [*log] if isinstance(log, list | tuple) else None,
            first_index if type(first_index) is int else None,
        )

    def saved(self, state: Any, memory: Facts | None) -> Facts | None:
        """The term, the vote and the log in a saved state, by their names or else by their types.

        A part that is missing was not saved. If it could hide in a part that this method does not understand, it is
        taken from `memory`; the result is None without that.
        """
        if isinstance(state, dict) and not isinstance(log := value_of(state, NAMES[LOG]), str | bytes):
            facts = self.read(state) if log is not None else self.read(state)._replace(log=[])
            if present(state) >= _SAVED:
                return facts
            rest = [
                value for name, value in state.items() if name not in _KNOWN or (name == "state" and not facts.role)
            ]
        elif isinstance(state, list | tuple):
            facts, rest = _NOTHING, [*state]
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
        """Whether it has voted for itself by a number. Only the implementation knows the numbers of servers."""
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
        except TypeError:  # a dict, for example: the state of something else
            return None


def _is_server(value: Any) -> bool:
    return type(value) is str and value[:1] == "n" and value[1:].isdigit()


def term_and_command(item: Any) -> tuple[int, Any]:
    """The parts of a log entry. Raises ValueError for anything else."""
    if isinstance(item, list | tuple):
        if len(item) == 2 and type(item[0]) is int:
            return item[0], item[1]
    else:
        term, command = value_of(item, NAMES[TERM]), value_of(item, _COMMAND)
        if type(term) is int and command is not _ABSENT:
            return term, command
    raise ValueError(f"not a log entry: {item!r:.80}")


# Recognises the messages of Figure 2 of the Raft paper, so that their rules can be checked and pages show their names.
#
# A message is a dict with a `type`: RequestVote, RequestVoteReply, AppendEntries or AppendEntriesReply, in any
# spelling. Its other keys are those of Figure 2, in both spellings. A message in another form is shown as it is.


@dataclass(slots=True)
class CustomMessage:
    """A message in a form that only the implementation knows, as the text of its JSON."""

    src: str
    dst: str
    text: str


Sent = Vote | VoteReply | Append | AppendReply | CustomMessage

HIDDEN: Final = "_"  # the key for the part of a message that people need not see
_TYPE: Final = ("type", "kind", "rpc")
_TERM: Final = ("term",)
_ENTRIES: Final = ("entries",)
_LAST_INDEX: Final = ("lastLogIndex", "last_log_index")
_LAST_TERM: Final = ("lastLogTerm", "last_log_term")
_PREV_INDEX: Final = ("prevLogIndex", "prev_log_index")
_PREV_TERM: Final = ("prevLogTerm", "prev_log_term")
_COMMIT: Final = ("leaderCommit", "leader_commit")
_PRE: Final = ("preVote", "pre_vote", "pre")  # as in pre-votes (dissertation 9.6)
_GRANTED: Final = ("voteGranted", "vote_granted")
_SUCCESS: Final = ("success",)
_MATCH_INDEX: Final = ("matchIndex", "match_index")


class MessageForms:
    """`entry` makes the log entry of a term and a command.

    `facts`: those that it shows. Checkers compare messages with them. What cannot be compared stays a `CustomMessage`.
    """

    def __init__(self, entry: Callable[[int, Any], Entry], numbering: Numbering, facts: Collection[str]) -> None:
        self._entry = entry
        self._numbering = numbering
        self._has_role = {TERM, ROLE, VOTE} <= set(facts)
        self._has_log = {LOG, COMMIT} <= set(facts)

    def form(self, src: str, dst: str, message: Any, received: Sent | None) -> Sent:
        """The message as one of raftsim's own if all parts are there, else as a `CustomMessage`.

        `received`: the message that the sender is handling. A reply in Figure 2 does not say how far the logs agree:
        that follows from the entries that it answers.
        """
        kind = _kind(message) if self._has_role and isinstance(message, dict) else None
        try:
            match kind:
                case "Vote":
                    last = self._position(message, _LAST_INDEX, _LAST_TERM)
                    return Vote(_int(message, _TERM), src, dst, *last, pre=_is_pre(message))
                case "VoteReply":
                    pre = received.pre if isinstance(received, Vote) else _is_pre(message)
                    ok = bool(_part(message, _GRANTED))
                    return VoteReply(_reply_term(message, received, dst, ok=ok), src, dst, ok, pre)
                case "Append":
                    previous = self._position(message, _PREV_INDEX, _PREV_TERM)
                    entries = [self._entry(*term_and_command(item)) for item in _part(message, _ENTRIES) or ()]
                    self._check_index(len(entries))
                    commit = max(self._index(message, _COMMIT, self._numbering.commit), 0)
                    return Append(_int(message, _TERM), src, dst, *previous, entries, commit)
                case "AppendReply":
                    ok = bool(_part(message, _SUCCESS))
                    index = self._answered(message, received, dst, ok=ok)
                    return AppendReply(_reply_term(message, received, dst, ok=ok), src, dst, ok, index)
        except (KeyError, ValueError, TypeError):
            pass
        return CustomMessage(src, dst, _text(message))

    def _answered(self, message: Mapping[str, Any], received: Sent | None, leader: str, *, ok: bool) -> int:
        """The index up to which the logs agree, or at which they do not."""
        if isinstance(received, Append) and received.src == leader:
            return received.prev_index + len(received.entries) * ok
        return max(self._index(message, _MATCH_INDEX, self._numbering.message), 0)

    def _position(
        self, message: Mapping[str, Any], indexes: tuple[str, ...], terms: tuple[str, ...]
    ) -> tuple[int, int]:
        """Index and term of an entry; (0, 0) for none. Any other negative index stays, for the checkers."""
        index = self._index(message, indexes, self._numbering.message)
        is_none = index in (0, self._numbering.nothing) and _part(message, terms) in (None, 0, -1)
        return (0, 0) if is_none else (index, _int(message, terms))

    def _index(self, message: Mapping[str, Any], names: tuple[str, ...], shift: int) -> int:
        return 0 if _part(message, names) is None else self._check_index(_int(message, names) + shift)

    def _check_index(self, index: int) -> int:
        """Raises ValueError for an entry of a log that cannot be seen."""
        if index > 0 and not self._has_log:
            raise ValueError("there is no log")
        return index


_KINDS: Final = {
    "requestvote": "Vote",
    "requestvotereply": "VoteReply",
    "requestvoteresponse": "VoteReply",
    "appendentries": "Append",
    "appendentriesreply": "AppendReply",
    "appendentriesresponse": "AppendReply",
}


def _text(message: Any) -> str:
    if isinstance(message, dict) and HIDDEN in message:
        message = {key: value for key, value in message.items() if key != HIDDEN}
    try:
        return compact(message)
    except TypeError:  # a set, for example, which Python alone has
        return repr(message)


def _kind(message: Mapping[str, Any]) -> str | None:
    """The class for a message with this name."""
    for key in _TYPE:
        name = message.get(key)
        if isinstance(name, str):
            return _kind_of(name)
    return None


@lru_cache(maxsize=256)
def _kind_of(name: str) -> str | None:
    return _KINDS.get(name.lower().replace("_", "").replace("-", ""))


def _reply_term(reply: Mapping[str, Any], request: Sent | None, asker: str, *, ok: bool) -> int:
    """As in an RPC, consent belongs to the request that it answers, although it may have the term from before that."""
    answers = ok and isinstance(request, Vote | Append) and request.src == asker
    return max(_int(reply, _TERM), getattr(request, TERM) if answers else 0)


def _is_pre(message: Mapping[str, Any]) -> bool:
    return any(message.get(name) for name in _PRE)


def _part(message: Mapping[str, Any], names: tuple[str, ...]) -> Any:
    """Raises KeyError."""
    for name in names:
        if name in message:
            return message[name]
    raise KeyError(names[0])


def _int(message: Mapping[str, Any], names: tuple[str, ...]) -> int:
    """Raises KeyError or ValueError."""
    value = _part(message, names)
    if type(value) is not int:
        raise ValueError(names[0])
    return value
