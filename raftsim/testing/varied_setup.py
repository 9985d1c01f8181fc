"""Varies the cluster of a property test that has no code of its own, as the swarm does.

Election timeouts and autopilot keep their defaults. Other options only vary if no condition could observe them.
"""

from random import Random
from typing import Any, Final, cast

from raftsim.base.tiers import PROTOCOL
from raftsim.scenario.language.head_types import Head
from raftsim.storm.setup_generator import LOW_UNCOMMITTED_BYTES, draw_limits

_LIMITS: Final = ("max_append_entries", "max_inflight_appends", "apply_batch_entries", "trailing_entries")
_MIN_CHUNK_BYTES: Final = 256
# With other keys, a test may depend on the cluster's throughput, or on behavior that the rules don't allow.
_NEUTRAL_KEYS: Final = {
    "cluster": {"nodes", "raft_protocol", "pings", "check_rules"},
    "network": {"loss", "duplicate", "reorder"},
    "disks": {"form"},
    "settings": set(),
}
_OPTIONS_SHARE: Final = 0.5  # the fraction of variants that change an option
# Without both pre-vote and check-quorum, a removed server could keep the cluster from converging.
_OPTIONS: Final[tuple[dict[str, dict[str, Any]], ...]] = (
    {"settings": {"lease_reads": True, "fast_failover": False, "max_clock_drift": 0.5}},  # the fastest clock's drift
    {"cluster": {"prevote": False}},
    {"cluster": {"check_quorum": False}},
    {"settings": {"fast_failover": False, "max_uncommitted_bytes": LOW_UNCOMMITTED_BYTES}},
    {"settings": {"leader_wait": "400ms", "request_timeout": "400ms"}},  # An example is shorter than the defaults.
)


def can_vary(head: Head) -> bool:
    given: dict[str, Any] = dict(head)
    is_neutral = all(keys.issuperset(given.get(section, ())) for section, keys in _NEUTRAL_KEYS.items())
    return is_neutral and "clients" not in head and head.get("tier", PROTOCOL) == PROTOCOL


def varied_head(head: Head, variant: int, *, vary_options: bool = False) -> Head:
    """Return `head` with drawn values for the keys that it omits. Variant 0 only turns on the rules.

    Users paste variants into regression tests, so a new kind of variation needs an argument of its own.
    """
    drawn: dict[str, Any] = {"cluster": {"check_rules": True}}
    if variant:
        rng = Random(variant)
        setup = draw_limits(rng)
        drawn["disks"] = {"form": setup.disk_form}
        drawn["settings"] = {key: getattr(setup, key) for key in _LIMITS}
        drawn["settings"]["snapshot_chunk_bytes"] = max(setup.snapshot_chunk_bytes, _MIN_CHUNK_BYTES)
        if vary_options and head.keys() <= _NEUTRAL_KEYS.keys():
            drawn["cluster"]["raft_protocol"] = setup.raft_protocol
            for section, values in rng.choice(_OPTIONS).items() if rng.random() < _OPTIONS_SHARE else ():
                drawn[section] |= values
    given: dict[str, Any] = dict(head)
    return cast("Head", given | {name: section | given.get(name, {}) for name, section in drawn.items()})
