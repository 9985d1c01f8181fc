"""Recognize the messages from Figure 2 of the Raft paper, so that the checkers and the web UI can interpret them.

A recognized message is a dict whose `type` is RequestVote, RequestVoteReply, AppendEntries, or AppendEntriesReply, in
any capitalization style. Its other keys are the fields from Figure 2, in camel case or snake case. Any other message is
shown as is.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, Final

from raftsim.grader.loading.state_facts import COMMIT, LOG, ROLE, TERM, VOTE, Numbering, term_and_command
from raftsim.raft.log import Entry
from raftsim.raft.messages import Append, AppendReply, Vote, VoteReply
from raftsim.trace.event_json import compact

HIDDEN: Final = "_"  # the value under this key is omitted when a message is displayed
_TYPE: Final = ("type", "kind", "rpc")
_TERM: Final = ("term",)
_ENTRIES: Final = ("entries",)
_LAST_INDEX: Final = ("lastLogIndex", "last_log_index")
_LAST_TERM: Final = ("lastLogTerm", "last_log_term")
_PREV_INDEX: Final = ("prevLogIndex", "prev_log_index")
_PREV_TERM: Final = ("prevLogTerm", "prev_log_term")
_COMMIT: Final = ("leaderCommit", "leader_commit")
_PRE: Final = ("preVote", "pre_vote", "pre")  # marks a pre-vote (dissertation 9.6)
_GRANTED: Final = ("voteGranted", "vote_granted")
_SUCCESS: Final = ("success",)
_MATCH_INDEX: Final = ("matchIndex", "match_index")
_ACK_INDEX: Final = ("ackIndex", "ack_index")  # for a reply that doesn't acknowledge exactly its request's entries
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
    """A message in the implementation's own format, stored as JSON text."""

    src: str
    dst: str
    text: str


Sent = Vote | VoteReply | Append | AppendReply | CustomMessage


class MessageForms:
    """Converts an implementation's messages to raftsim's message types.

    `entry` creates a log entry from a term and a command. `facts` are the facts that the implementation exposes. The
    checkers compare messages against those facts, so a message that can't be compared becomes a `CustomMessage`.
    """

    def __init__(self, entry: Callable[[int, Any], Entry], numbering: Numbering, facts: Collection[str]) -> None:
        self._entry = entry
        self._numbering = numbering
        self._has_role = {TERM, ROLE, VOTE} <= set(facts)
        self._has_log = {LOG, COMMIT} <= set(facts)

    def form(self, src: str, dst: str, message: Any, received: Sent | None) -> Sent:
        """Convert a message to one of raftsim's types if it has all the required fields, or else to a `CustomMessage`.

        `received` is the message that the sender is currently handling. It's needed because a reply in Figure 2 doesn't
        say how far the logs match, so that has to be inferred from the request.
        """
        kind = _kind(message) if self._has_role and isinstance(message, dict) else None
        if kind and _is_late_reply(message):
            received = None
        try:
            match kind:
                case "Vote":
                    last = self._position(message, _LAST_INDEX, _LAST_TERM, self._numbering.last_index)
                    return Vote(_int(message, _TERM), src, dst, *last, pre=_is_pre(message))
                case "VoteReply":
                    pre = received.pre if isinstance(received, Vote) else _is_pre(message)
                    ok = bool(_field(message, _GRANTED))
                    return VoteReply(_reply_term(message, received, dst, ok=ok), src, dst, ok, pre)
                case "Append":
                    previous = self._position(message, _PREV_INDEX, _PREV_TERM)
                    entries = [self._entry(*term_and_command(item)) for item in _field(message, _ENTRIES) or ()]
                    self._check_index(len(entries))
                    commit = max(self._index(message, _COMMIT, self._numbering.commit), 0)
                    return Append(_int(message, _TERM), src, dst, *previous, entries, commit)
                case "AppendReply":
                    ok = bool(_field(message, _SUCCESS))
                    index = self._match_index(message, received, dst, ok=ok)
                    return AppendReply(_reply_term(message, received, dst, ok=ok), src, dst, ok, index)
        except KeyError, ValueError, TypeError:
            pass
        return CustomMessage(src, dst, _text(message))

    def _match_index(self, message: Mapping[str, Any], received: Sent | None, leader: str, *, ok: bool) -> int:
        """Return the index up to which the logs match or, for a rejection, the index at which they differ."""
        if any(name in message for name in _ACK_INDEX):
            return max(self._index(message, _ACK_INDEX, self._numbering.message), 0)
        if isinstance(received, Append) and received.src == leader:
            return received.prev_index + len(received.entries) if ok else received.prev_index
        return max(self._index(message, _MATCH_INDEX, self._numbering.message), 0)

    def _position(
        self, message: Mapping[str, Any], indexes: tuple[str, ...], terms: tuple[str, ...], shift: int = 0
    ) -> tuple[int, int]:
        """Return an entry's index and term, or (0, 0) if the message refers to no entry.

        Any other negative index is passed through so that the checkers can report it.
        """
        index = self._index(message, indexes, self._numbering.message + shift)
        is_none = index in (0, self._numbering.nothing) and _field(message, terms) in (None, 0, -1)
        return (0, 0) if is_none else (index, _int(message, terms))

    def _index(self, message: Mapping[str, Any], names: tuple[str, ...], shift: int) -> int:
        return 0 if _field(message, names) is None else self._check_index(_int(message, names) + shift)

    def _check_index(self, index: int) -> int:
        """Return `index`. Raises ValueError if it refers to an entry but the implementation doesn't expose its log."""
        if index > 0 and not self._has_log:
            raise ValueError("the log isn't exposed")
        return index


def _text(message: Any) -> str:
    if isinstance(message, dict) and HIDDEN in message:
        message = {key: value for key, value in message.items() if key != HIDDEN}
    try:
        return compact(message)
    except TypeError:  # a Python-only type, such as a set
        return repr(message)


def type_name(message: Any) -> str:
    """Return the name that the implementation gives to a message's type, or "" if it has none."""
    if not isinstance(message, dict):
        return ""
    names = [message[key] for key in _TYPE if key in message]
    if HIDDEN in message:  # a lab message in its own format has its RPC's name as the only other key
        names += [key for key in message if key != HIDDEN and len(message) == 2]
    return next((name for name in names if isinstance(name, str) and name.isidentifier()), "")


def _kind(message: Mapping[str, Any]) -> str | None:
    """Return the name of the raftsim class for this message, or None if its type isn't recognized."""
    for key in _TYPE:
        name = message.get(key)
        if isinstance(name, str):
            return _kind_of(name)
    return None


@lru_cache(maxsize=256)
def _kind_of(name: str) -> str | None:
    return _KINDS.get(name.lower().replace("_", "").replace("-", ""))


def _reply_term(reply: Mapping[str, Any], request: Sent | None, requester: str, *, ok: bool) -> int:
    """Return the term that a reply applies to.

    As with an RPC, a successful reply applies to the request's term, even if it carries the sender's previous term.
    """
    grants_request = ok and isinstance(request, Vote | Append) and request.src == requester
    return max(_int(reply, _TERM), getattr(request, TERM) if grants_request else 0)


def _is_late_reply(message: Mapping[str, Any]) -> bool:
    """Return whether a lab solution's handler is answering an earlier request than the one being delivered."""
    envelope = message.get(HIDDEN)
    return isinstance(envelope, dict) and bool(envelope.get("IsLate"))


def _is_pre(message: Mapping[str, Any]) -> bool:
    return any(message.get(name) for name in _PRE)


def _field(message: Mapping[str, Any], names: tuple[str, ...]) -> Any:
    """Return the value for the first of `names` that's in the message. Raises KeyError if there is none."""
    for name in names:
        if name in message:
            return message[name]
    raise KeyError(names[0])


def _int(message: Mapping[str, Any], names: tuple[str, ...]) -> int:
    """Return an integer field. Raises KeyError if it's missing, and ValueError if it isn't an integer."""
    value = _field(message, names)
    if type(value) is not int:
        raise ValueError(names[0])
    return value
