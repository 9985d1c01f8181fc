"""Filters that select the messages a fault affects, by kind, sender, receiver, term, and index."""

import operator
from collections.abc import Callable, Collection
from dataclasses import dataclass
from typing import Final

from raftsim.raft.messages import (
    Append,
    AppendReply,
    IncarnationCheck,
    Install,
    InstallReply,
    Message,
    TimeoutNow,
    Vote,
    VoteReply,
)

HEARTBEAT: Final = "heartbeat"  # an Append without entries
NAMES: Final[dict[type[Message], str]] = {
    Vote: "vote",
    VoteReply: "vote-reply",
    Append: "append",
    AppendReply: "append-reply",
    Install: "install",
    InstallReply: "install-reply",
    TimeoutNow: "timeout-now",
    IncarnationCheck: "hail",
}
PRE: Final = "pre-"  # prefix for the `vote` and `vote-reply` messages of a pre-vote
KINDS: Final = (*NAMES.values(), HEARTBEAT, "pre-vote", "pre-vote-reply")

OPERATORS: Final[dict[str, Callable[[int, int], bool]]] = {
    ">=": operator.ge,
    "<=": operator.le,
    "==": operator.eq,
    "!=": operator.ne,
    ">": operator.gt,
    "<": operator.lt,
}


@dataclass(frozen=True, slots=True)
class Match:
    """A message filter. `src` and `dst` hold server IDs, and a field that is None matches everything."""

    kinds: Collection[str] | None = None
    src: Collection[str] | None = None
    dst: Collection[str] | None = None
    term: Callable[[int], bool] | None = None
    index: Callable[[int], bool] | None = None

    def fits(self, message: Message) -> bool:
        if self.src is not None and message.src not in self.src:
            return False
        if self.dst is not None and message.dst not in self.dst:
            return False
        if self.kinds is not None and kind_of(message) not in self.kinds:
            return False
        if self.term is not None and not self.term(message.term):
            return False
        index = index_of(message)
        return self.index is None or (index is not None and self.index(index))


@dataclass(frozen=True, slots=True)
class Comparison:
    """A comparison with an integer, such as `>= 3`."""

    sign: str
    number: int

    def holds(self, value: int) -> bool:
        return OPERATORS[self.sign](value, self.number)

    def __str__(self) -> str:
        return f"{self.sign} {self.number}"


def kind_of(message: Message) -> str:
    if isinstance(message, Append) and not message.entries:
        return HEARTBEAT
    pre = PRE if isinstance(message, Vote | VoteReply) and message.pre else ""
    return pre + NAMES[type(message)]


def index_of(message: Message) -> int | None:
    """Return the last log index that a message carries, campaigns with, acknowledges, or rejects, if any."""
    match message:
        case Append():
            return message.prev_index + len(message.entries)
        case Vote():
            return message.last_index
        case Install():
            return message.meta.index
        case AppendReply() | InstallReply():
            return message.index
    return None
