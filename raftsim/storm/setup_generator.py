"""Generates a swarm run's setup from its seed."""

from dataclasses import replace
from random import Random
from typing import Final

from raftsim.sim.disk import FORMS
from raftsim.storm.fault_mix import FaultMix
from raftsim.storm.run_setup import DELAYS, Setup

SIZES: Final = (1, 2, 3, 3, 3, 3, 4, 5, 5, 5, 5, 6, 7)
# Short slots lose and reorder single messages. Long slots lose them in bursts, and their runs are easier to shrink.
SLOTS_S: Final = (0.001, 0.02, 0.25, 0.25)
# The fraction of runs with default `Settings`, among those that aren't `FaultMix.changing`. That's a third of all runs.
DEFAULT_SETTINGS_SHARE: Final = 0.45
LOW_BANDWIDTH_SHARE: Final = 0.15
LOW_LIMIT_SHARE: Final = 0.25  # the fraction of the other runs with a low limit on uncommitted bytes
LOW_UNCOMMITTED_BYTES: Final = 600  # about a dozen writes
COMMAND_LIMIT_BYTES: Final = 2_000  # the maximum command size; servers must reject anything larger


def generate_setup(seed: int, mix: FaultMix) -> Setup:
    rng = Random(f"{seed}/setup")
    setup = _with_clients(draw_environment(rng), rng)
    has_default_settings = not mix.changing and rng.random() < DEFAULT_SETTINGS_SHARE
    if not has_default_settings:
        setup = _with_protocol_settings(setup, rng, needs_leases=mix.changing)
    if has_default_settings and rng.random() < 0.4:  # exactly what an agent runs
        setup = replace(setup, pings=True, autopilot=not mix.partial_repair)
    else:
        setup = _with_node_settings(setup, rng)
        # Autopilot would change which servers are a minority, and it leaves the servers that it removes running.
        if not mix.partial_repair and setup.protected and rng.random() < 0.35:
            setup = _with_autopilot(setup, rng)
    return replace(setup, founded=mix.partial_repair or not setup.pre_vote or rng.random() < 0.7)


def draw_limits(rng: Random) -> Setup:
    """Return a setup whose protocol and server settings are always drawn, instead of often being the defaults."""
    return _with_node_settings(_with_protocol_settings(draw_environment(rng), rng, needs_leases=False), rng)


def draw_environment(rng: Random) -> Setup:
    """Return a setup with a random size, network, and disks."""
    return Setup(
        servers=rng.choice(SIZES),
        raft_protocol=rng.choice([2, 3]),
        slot_s=rng.choice(SLOTS_S),
        min_up_s=rng.choice([0, 0.2, 2]),
        min_down_s=rng.choice([0, 0.2, 2]),
        delay=rng.choice(list(DELAYS)),
        loss=rng.choice([0, 0.02, 0.2]),
        duplicate=rng.choice([0, 0.1]),
        fifo=rng.random() < 0.2,
        bytes_per_heartbeat=rng.choice([500, 2_000]) if rng.random() < LOW_BANDWIDTH_SHARE else 0,
        disk_form=rng.choice(FORMS),
        sync_max_s=rng.choice([0.0005, 0.02]),
        save_max_s=rng.choice([0.001, 0.5]),
    )


def _with_clients(setup: Setup, rng: Random) -> Setup:
    answer_timeout_s, patience_s = rng.choice([(0.05, 0.2), (0.5, 5.0), (2.0, 5.0)])
    return replace(
        setup,
        clients=rng.choice([1, 2, 4, 8]),
        requests_per_s=rng.choice([3, 12, 36]),
        open_loop=rng.random() < 0.3,
        sessions=rng.random() < 0.7,
        answer_timeout_s=answer_timeout_s,
        patience_s=patience_s,
        keys=rng.choice([1, 2, 4, 8]),
        deletes=rng.random() < 0.5,
        cas=rng.random() < 0.5,
        lists=rng.random() < 0.33,
    )


def _with_protocol_settings(setup: Setup, rng: Random, *, needs_leases: bool) -> Setup:
    drift = rng.choice([0, 0, 0.01, 0.2, 1])
    return replace(
        setup,
        pre_vote=rng.random() < 0.6,
        check_quorum=rng.random() < 0.6,
        stickiness=rng.random() < 0.6,
        fast_failover=rng.random() < 0.7,
        clock_drift=max(drift, 0.01) if needs_leases else drift,
        timeout_scale=rng.choice([0.2, 0.2, 0.4, 0.4, 1]),
        max_append_entries=rng.choice([1, 3, 1024]),
        max_inflight_appends=rng.choice([1, 64]),
        max_uncommitted_bytes=LOW_UNCOMMITTED_BYTES if rng.random() < LOW_LIMIT_SHARE else setup.max_uncommitted_bytes,
    )


def _with_node_settings(setup: Setup, rng: Random) -> Setup:
    setup = replace(
        setup,
        snapshot_threshold_entries=rng.choice([2, 10, 30, 1000]),
        trailing_entries=rng.choice([0, 2, 15]),
        snapshot_chunk_bytes=rng.choice([50, 150, 10_000]),
        apply_batch_entries=rng.choice([1, 1000]),
    )
    return setup if setup.allows_large_values else replace(setup, max_command_bytes=COMMAND_LIMIT_BYTES)


def _with_autopilot(setup: Setup, rng: Random) -> Setup:
    """Enable autopilot, with delays that are short enough for it to act during the storm."""
    return replace(
        setup,
        pings=True,
        autopilot=True,
        dead_after_s=rng.choice([1, 3, 5]),
        stabilization_s=rng.choice([0, 1, 3]),
        min_quorum=rng.choice([0, 3, setup.servers]),
    )
