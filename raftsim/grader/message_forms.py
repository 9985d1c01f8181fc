"""Recognizes the messages in Figure 2 of the Raft paper, so that checkers and the web UI can interpret them.

A message is a dict whose `type` is RequestVote, RequestVoteReply, AppendEntries, or AppendEntriesReply, in any
spelling. Its other keys are the fields in Figure 2, in camel case or snake case. Any other message is shown as is.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, Final

from raftsim.grader.state_facts import COMMIT, LOG, ROLE, TERM, VOTE, Numbering, term_and_command
from raftsim.raft.log import Entry
from raftsim.raft.messages import Append, AppendReply, Vote, VoteReply
from raftsim.trace.event_json import compact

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
_KINDS: Final = {
    "requestvote": "Vote",
    "requestvotereply": "VoteReply",
    "requestvoteresponse": "VoteReply",
    "appendentries": "Append",
    "appendentriesreply": "AppendReply",
    "appendentriesresponse": "AppendReply",
}


@dataclass(slots=True)
class CustomMessage:
    """A message in a form that only the implementation knows, as the text of its JSON."""

    src: str
    dst: str
    text: str


Sent = Vote | VoteReply | Append | AppendReply | CustomMessage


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
            return received.prev_index + len(received.entries) if ok else received.prev_index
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
