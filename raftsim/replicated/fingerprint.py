"""A copy of a state that takes a fraction of a snapshot's time, so that a simulation can compare it after every call.

Equal fingerprints mean equal snapshots. The reverse isn't true, because a fingerprint has its sets in any order.
"""

from __future__ import annotations

from typing import Any

from raftsim.replicated.values import codec_of, pack, to_builtins, unpack


def fingerprint(state: object) -> bytes:
    """Raises TypeError, ValueError, or RecursionError if the state has a value that can't be stored."""
    return pack(to_builtins(state))


def read_fingerprint(cls: type, data: bytes) -> dict[str, Any]:
    """Return the fields as a snapshot would have them. Raises ValueError if one doesn't match its hint."""
    fields: dict[str, Any] = codec_of(cls).normalize(unpack(data), exactly=False)
    return fields
