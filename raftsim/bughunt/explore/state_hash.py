"""Converts a server state or a message to a value that supports comparison, hashing, and renaming servers.

The value includes every field that isn't in IGNORED, so new Raft fields are picked up automatically.
"""

import hashlib
from collections import deque
from collections.abc import Hashable, Mapping
from dataclasses import fields, is_dataclass
from typing import Any, Final

from raftsim.raft.config import Config
from raftsim.raft.raft import Raft

# Timestamps (time isn't modeled), diagnostics for operators, and fields that are empty between turns.
IGNORED: Final = frozenset(
    {
        # Server fields
        "__weakref__",
        "settings",
        "rng",
        "started",
        "leader_contact",
        "election_deadline",
        "heartbeat_deadline",
        "transfer_deadline",
        "deadline",
        "timeout_deadline",
        "timeout_s",
        "round",
        "round_began",
        "old_rounds",
        "announced",
        "last_election",
        "refusals",
        "uncommitted_bytes",
        "outbox",
        "messages_after_sync",
        "events",
        # Follower progress fields
        "contact",
        "contact_error_s",
        "heartbeat_sent",
        "catch_up",  # see `freeze_server`
        # Window fields. The commands are too small to fill a window, so its estimates have no effect.
        "inflight_bytes",
        "limit_bytes",
        "acknowledged_bytes",
        "acknowledged_at",
        "idle_trip_s",
        "fastest_trip_s",
        "sent_at",
        "bytes_ahead",
        # Message fields
        "reason",
        # The disk's write counter
        "last_seq",
    }
)
Frozen = Hashable


def freeze_server(raft: Raft) -> Frozen:
    """Freeze a server, including how far each non-voter is from a promotion.

    No time passes, so a non-voter that has reached its first goal stays caught up.
    """
    goals = frozenset(
        (name, 0 if progress.catch_up.last_was_short else progress.catch_up.goal)
        for name, progress in raft.progress.items()
        if name in raft.config.learners
    )
    return (freeze(raft), goals) if goals else freeze(raft)


def freeze(value: Any) -> Frozen:
    """Return a hashable value that's equal for two servers or messages that will always behave identically."""
    if value is None or isinstance(value, str | int | bytes | float):
        return value
    if isinstance(value, Config):  # its tuples represent sets, sorted by name
        groups = (value.voters, value.outgoing, value.learners, value.learners_next)
        return ("Config", *(frozenset(group) for group in groups), value.auto_leave)
    if isinstance(value, Mapping):
        return frozenset((key, freeze(item)) for key, item in value.items())
    if isinstance(value, set | frozenset):
        return frozenset(freeze(item) for item in value)
    if isinstance(value, list | tuple | deque):
        return tuple(freeze(item) for item in value)
    names = _field_names(type(value), value)
    return (type(value).__name__, *(freeze(getattr(value, name)) for name in names))


_FIELDS: dict[type, tuple[str, ...]] = {}


def _field_names(cls: type, value: Any) -> tuple[str, ...]:
    names = _FIELDS.get(cls)
    if names is None:
        if is_dataclass(value):
            declared = [field.name for field in fields(value)]
        else:
            # A compiled class lists its own and inherited fields in `__mypyc_attrs__` instead of `__slots__`.
            slots = [name for base in cls.__mro__ for name in getattr(base, "__slots__", ())]
            declared = slots or list(getattr(cls, "__mypyc_attrs__", ()))
        names = _FIELDS[cls] = tuple(name for name in declared or vars(value) if name not in IGNORED)
    return names


def rename(frozen: Any, names: Mapping[str, str]) -> Frozen:
    """Return a copy of `frozen` with the server names replaced."""
    if isinstance(frozen, str):
        return names.get(frozen, frozen)
    if isinstance(frozen, tuple):
        return tuple([rename(item, names) for item in frozen])
    if isinstance(frozen, frozenset):
        return frozenset([rename(item, names) for item in frozen])
    return frozen  # type: ignore[no-any-return]


def digest(frozen: Frozen) -> int:
    """Return a 64-bit hash of `frozen` that's stable across processes."""
    return int.from_bytes(hashlib.blake2b(_text(frozen).encode(), digest_size=8).digest())


def _text(frozen: Any) -> str:
    if isinstance(frozen, tuple):
        return "(" + ",".join(map(_text, frozen)) + ")"
    if isinstance(frozen, frozenset):
        return "{" + ",".join(sorted(map(_text, frozen))) + "}"
    return repr(frozen)
