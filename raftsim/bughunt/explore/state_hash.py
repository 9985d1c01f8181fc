"""Which differences between two states count."""

from __future__ import annotations

import hashlib
from collections import deque
from collections.abc import Hashable, Mapping
from dataclasses import fields, is_dataclass
from random import Random
from typing import Any, Final

from raftsim.raft.config import Config
from raftsim.raft.messages import CANDIDATE, LEADER, Message
from raftsim.raft.raft import Raft

# Resets fields that do not matter to the exploration, so that states which differ only in them count as one.

DUE_S: Final = 1.0  # every server's clock shows 0 until its timer is to fire


class ConstantTimeouts(Random):
    """Returns a constant instead of random timeouts: in an exploration a timer may fire at any time."""

    def uniform(self, a: float, b: float) -> float:  # noqa: ARG002
        return DUE_S

    def __reduce__(self) -> tuple[Any, ...]:
        return (ConstantTimeouts, ())


def forget_time(raft: Raft) -> None:
    """Reset rounds and deadlines: there are no reads in an exploration, and all rules that use the clock are off."""
    raft.round = 0
    raft.round_began.clear()
    raft.old_rounds.clear()
    raft.election_deadline = raft.timeout_deadline = raft.heartbeat_deadline = DUE_S
    for progress in raft.progress.values():
        progress.answered_round = progress.probe_round = 0


def forget_unread(raft: Raft) -> None:
    """Reset fields that no rule will read again. Servers that differ only in these behave the same from now on.

    Only a candidate reads its votes, and it resets them when it starts an election. Only a leader reads
    `term_start_index`, and it sets it when it is elected. No disk is wiped, so all servers reply with the incarnation
    of a founder, and it does not matter whether one has replied yet.
    """
    if raft.role != CANDIDATE:
        raft.votes = {}
    if raft.role != LEADER:
        raft.term_start_index = 0
    for progress in raft.progress.values():
        progress.incarnation = 0


def erase_round(message: Message) -> None:
    if hasattr(message, "round"):
        message.round = 0


# Converts the state of a server, or a message, to a value that can be compared, hashed and renamed.
#
# The value has all fields except those in IGNORED. So a field that is added to Raft later counts without a change here.

# Times, since time is not explored; explanations for operators; and fields that are empty between two turns.
IGNORED: Final = frozenset(
    {
        # of a server
        "__weakref__",
        "settings", "rng", "started", "leader_contact", "election_deadline", "heartbeat_deadline", "transfer_deadline",
        "deadline", "timeout_deadline",
        "round", "round_began", "old_rounds", "announced", "last_election", "refusals", "uncommitted_bytes",
        "outbox", "messages_after_sync", "events",
        # of a follower's progress
        "contact", "chunk_asked", "catch_up", "inflight_bytes",
        # of a message
        "reason",
        # of the disk: the number of writes
        "last_seq",
    }
)  # fmt: skip
Frozen = Hashable


def freeze(value: Any) -> Frozen:
    """A hashable value, equal for two servers or messages that will always behave the same."""
    if value is None or isinstance(value, str | int | bytes | float):
        return value
    if isinstance(value, Config):  # its tuples are sets, sorted by name
        groups = (value.voters, value.outgoing, value.learners, value.learners_next)
        return ("Config", *(frozenset(group) for group in groups), value.auto_leave)
    if isinstance(value, Mapping):
        return frozenset((key, freeze(item)) for key, item in value.items())
    if isinstance(value, set | frozenset):
        return frozenset(freeze(item) for item in value)
    if isinstance(value, list | tuple | deque):
        return tuple(freeze(item) for item in value)
    names = _names(type(value), value)
    return (type(value).__name__, *(freeze(getattr(value, name)) for name in names))


_FIELDS: dict[type, tuple[str, ...]] = {}


def _names(kind: type, value: Any) -> tuple[str, ...]:
    names = _FIELDS.get(kind)
    if names is None:
        if is_dataclass(value):
            fields_of_kind = [field.name for field in fields(value)]
        else:
            # a compiled class lists its fields, with those of its bases, under another name
            slots = [name for each in kind.__mro__ for name in getattr(each, "__slots__", ())]
            fields_of_kind = slots or list(getattr(kind, "__mypyc_attrs__", ()))
        names = _FIELDS[kind] = tuple(name for name in fields_of_kind or vars(value) if name not in IGNORED)
    return names


def rename(frozen: Any, names: Mapping[str, str]) -> Frozen:
    """`frozen` with the names of the servers replaced."""
    if isinstance(frozen, str):
        return names.get(frozen, frozen)
    if isinstance(frozen, tuple):
        return tuple([rename(item, names) for item in frozen])
    if isinstance(frozen, frozenset):
        return frozenset([rename(item, names) for item in frozen])
    return frozen  # type: ignore[no-any-return]


def digest(frozen: Frozen) -> int:
    """A 64-bit hash of `frozen` that is the same in every process."""
    return int.from_bytes(hashlib.blake2b(_text(frozen).encode(), digest_size=8).digest())


def _text(frozen: Any) -> str:
    if isinstance(frozen, tuple):
        return "(" + ",".join(map(_text, frozen)) + ")"
    if isinstance(frozen, frozenset):
        return "{" + ",".join(sorted(map(_text, frozen))) + "}"
    return repr(frozen)
