"""Varies a property test's cluster as the swarm does, but only in how the servers batch and store their data.

Timeouts, leases, and autopilot change what a test can observe, so they keep their defaults.
"""

from __future__ import annotations

from random import Random
from typing import Any, Final, cast

from raftsim.base.tiers import PROTOCOL
from raftsim.scenario.language.head_types import Head
from raftsim.storm.setup_generator import draw_limits

_LIMITS: Final = ("max_append_entries", "max_inflight_appends", "apply_batch_entries", "trailing_entries")
_MIN_CHUNK_BYTES: Final = 256
# With other keys, a test may depend on the cluster's throughput, or on behavior that the rules don't allow.
_NEUTRAL_KEYS: Final = {
    "cluster": {"nodes", "raft_protocol", "pings", "check_rules"},
    "network": {"loss", "duplicate", "reorder"},
    "disks": {"form"},
    "settings": set(),
}


def can_vary(head: Head) -> bool:
    given: dict[str, Any] = dict(head)
    is_neutral = all(keys.issuperset(given.get(section, ())) for section, keys in _NEUTRAL_KEYS.items())
    return is_neutral and "clients" not in head and head.get("tier", PROTOCOL) == PROTOCOL


def varied_head(head: Head, variant: int) -> Head:
    """Return `head` with drawn values for the keys that it omits. Variant 0 only turns on the rules."""
    drawn: dict[str, Any] = {"cluster": {"check_rules": True}}
    if variant:
        setup = draw_limits(Random(variant))
        drawn["disks"] = {"form": setup.disk_form}
        drawn["settings"] = {key: getattr(setup, key) for key in _LIMITS}
        drawn["settings"]["snapshot_chunk_bytes"] = max(setup.snapshot_chunk_bytes, _MIN_CHUNK_BYTES)
    given: dict[str, Any] = dict(head)
    return cast("Head", given | {name: section | given.get(name, {}) for name, section in drawn.items()})
