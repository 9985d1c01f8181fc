"""Reproducers for the durability mutants.

They control exactly which writes survive a crash, which is random in a scenario file.
"""

import errno
from typing import Final

from raftsim.bughunt.mutants.reproducer_functions.cluster_setup import (
    require_restart,
    restart_after_power_loss,
    start_with_real_log,
    store_of,
    write,
)
from raftsim.bughunt.swarm.final_repair import heal_and_verify, require
from raftsim.raft.messages import Append
from raftsim.scenario.steps.run_report import LIVENESS
from raftsim.sim.world import World
from raftsim.trace.events import DELIVER, Event

MAX_IDLE_MESSAGES: Final = 200  # limit on messages per second (ten heartbeat rounds and their replies account for 40)


def power_loss_drops_unsynced_data(seed: int) -> None:
    """Cut a follower's power and discard all of its unsynced data.

    After restarting, the follower must still have everything that it reported as durable.
    """
    world, _, follower = start_with_real_log(seed)
    _write_to_all(world)
    restart_after_power_loss(world, follower)
    heal_and_verify(world)


def power_loss_after_log_rollover(seed: int) -> None:
    """Cut a follower's power and discard its unsynced data, after its log has rolled over to a second file."""
    world, _, follower = start_with_real_log(seed)
    _write_to_all(world, 30)
    assert len(store_of(world, follower).files.directory(f"{follower}/raft/wal").names()) > 1
    restart_after_power_loss(world, follower)
    heal_and_verify(world)


def sync_fails(seed: int) -> None:
    """Fail one sync on a follower, restart the follower, and then cut its power.

    The follower must stop after the failed sync, because it can't know whether the data reached the disk. When it
    restarts, it reads that data from the page cache, even though the disk may not have it.
    """
    world, _, follower = start_with_real_log(seed)
    _write_to_all(world)
    store_of(world, follower).files.failing_once["sync"] = errno.EIO
    _write_to_all(world)
    assert store_of(world, follower).files.effect_count["fail"]
    if follower not in world.alive:
        world.restart(follower)
        world.run(0.2)
    restart_after_power_loss(world, follower)
    heal_and_verify(world)


def torn_write(seed: int) -> None:
    """Cut a follower's power during a write, so that only part of the write reaches the disk.

    The follower hasn't acknowledged the write, so it must truncate the partial data and continue.
    """
    world, _, follower = start_with_real_log(seed)
    _write_to_all(world)
    store = store_of(world, follower)
    store.fate = "best"
    world.disk(follower).cut_power(30)
    _write_to_all(world)
    assert follower not in world.alive
    require_restart(world, follower)
    assert store.torn
    heal_and_verify(world)


def old_release_follower_loses_entries(seed: int) -> None:
    """Drop the last entries from a follower's disk, and have it ignore the leader's notification about the loss.

    From then on, the follower rejects every Append. The leader must not respond to each rejection with another Append.
    """
    world, _, follower = start_with_real_log(seed, checkers=False, observers=[_clear_lost_by])
    world.disk(follower).lie()
    _write_to_all(world, 4)
    restart_after_power_loss(world, follower)
    world.run(1)
    before = world.network.delivered
    world.run(1)
    messages = world.network.delivered - before
    require(world, messages < MAX_IDLE_MESSAGES, LIVENESS, f"the idle cluster sent {messages} messages in one second")


def _write_to_all(world: World, count: int = 1) -> None:
    write(world, count)
    world.run(0.2)  # wait for the slower follower to get the writes


def _clear_lost_by(event: Event) -> None:
    if event.kind == DELIVER and isinstance(event.subject, Append):
        event.subject.lost_by = None
