"""Traps for durability bugs. They choose which writes survive a crash, which a scenario leaves to chance."""

from __future__ import annotations

import errno
from typing import Final

from raftsim.bughunt.mutants.trap_functions.cluster_setup import (
    real_log,
    restart_after_power_cut,
    starts,
    store_of,
    write,
)
from raftsim.bughunt.swarm.final_repair import demand, settle
from raftsim.raft.messages import Append
from raftsim.scenario.steps.run_report import LIVENESS
from raftsim.sim.world import World
from raftsim.trace.events import DELIVER, Event

QUIET: Final = 200  # messages in a second; ten heartbeats and their replies are 40


def power_cut_at_its_worst(seed: int) -> None:
    """A follower loses power and all unsynced data. When it starts again it must find everything that it had called
    durable.
    """
    world, _, follower = real_log(seed)
    _write_to_all(world)
    restart_after_power_cut(world, follower)
    settle(world)


def power_cut_after_a_new_file(seed: int) -> None:
    """The same when the log already has a second file."""
    world, _, follower = real_log(seed)
    _write_to_all(world, 30)
    assert len(store_of(world, follower).files.directory(f"{follower}/raft/wal").names()) > 1
    restart_after_power_cut(world, follower)
    settle(world)


def a_sync_fails(seed: int) -> None:
    """One sync of a follower fails. The follower must stop, since it cannot know whether the data is on the disk. It
    starts again and finds the data in the page cache, which the disk may not have. Then it loses power.
    """
    world, _, follower = real_log(seed)
    _write_to_all(world)
    store_of(world, follower).files.failing_once["sync"] = errno.EIO
    _write_to_all(world)
    assert store_of(world, follower).files.felt["fail"]
    if follower not in world.alive:
        world.restart(follower)
        world.run(0.2)
    restart_after_power_cut(world, follower)
    settle(world)


def a_write_is_torn(seed: int) -> None:
    """A follower loses power during a write, and a part of the write reaches the disk. The follower has not
    acknowledged it, so it removes that part and goes on.
    """
    world, _, follower = real_log(seed)
    _write_to_all(world)
    store = store_of(world, follower)
    store.fate = "best"
    world.disk(follower).cut_power(30)
    _write_to_all(world)
    assert follower not in world.alive
    starts(world, follower)
    assert store.torn
    settle(world)


def a_follower_of_release_0_1_0_loses_entries(seed: int) -> None:
    """A disk loses the last entries of a follower that ignores the message which tells it so. It refuses every Append
    from then on, but the leader must not answer each refusal with another Append.
    """
    world, _, follower = real_log(seed, judges=False, observers=[_forget_new_field])
    world.disk(follower).lie()
    _write_to_all(world, 4)
    restart_after_power_cut(world, follower)
    world.run(1)
    before = world.network.delivered
    world.run(1)
    messages = world.network.delivered - before
    demand(world, messages < QUIET, LIVENESS, f"without a request the servers sent {messages} messages in a second")


def _write_to_all(world: World, count: int = 1) -> None:
    write(world, count)
    world.run(0.2)  # until the slower follower has the writes, too


def _forget_new_field(event: Event) -> None:
    if event.kind == DELIVER and isinstance(event.subject, Append):
        event.subject.lost_by = None
