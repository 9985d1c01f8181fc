"""Tests in virtual time that renewed locks are kept and all others expire, even after an election."""

from __future__ import annotations

from typing import Any

from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from raftsim.bughunt.swarm.final_repair import elected, settle
from raftsim.machine.base import Leasing
from raftsim.machine.variable_commands import acquire_command, put_locked_command, release_command
from raftsim.server.lock_expiry import LEASE_TTLS
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import NOT_LEADER, OK, REFUSED, Command, Outcome, Query, RenewLock
from raftsim.sim.world import World
from tests.sim.scenes import followers

TTL_S, DELAY_S = 10.0, 20.0
DELETED_WITHIN_S = 1.0  # a leader looks in each turn, and its heartbeats bring some


def acquire(world: World, id: str, server: str = "") -> str:
    """Try to acquire the lock and return the result."""
    command = acquire_command("default", "job", None, 0, id, int(TTL_S * 1e9), int(DELAY_S * 1e9))
    outcome = world.ask(server or elected(world), Command(command))
    assert outcome.kind == OK
    return str(outcome.value["result"])


def renew(world: World, id: str, server: str = "") -> str:
    outcome = world.ask(server or elected(world), RenewLock("default", "job", id))
    return str(outcome.value["result"]) if outcome.kind == OK else outcome.reason


def holder(world: World, server: str = "") -> str | None:
    variable = world.ask(server or elected(world), Query(("get", "default", "job"))).value["variable"]
    return variable["Lock"]["ID"] if variable and "Lock" in variable else None


def test_a_lock_that_is_not_renewed_expires_after_the_delay() -> None:
    world = World(3, seed=1)
    assert acquire(world, "one") == "ok"
    world.run(LEASE_TTLS * TTL_S - 1)
    assert holder(world) == "one"
    world.run(1 + DELETED_WITHIN_S)
    assert renew(world, "one") == "locked"
    assert (holder(world), acquire(world, "other")) == ("one", "locked")
    world.run(DELAY_S - 2 * DELETED_WITHIN_S)
    assert acquire(world, "other") == "locked"
    world.run(2 * DELETED_WITHIN_S)
    assert holder(world) is None
    assert acquire(world, "other") == "ok"
    settle(world)


def test_a_renewal_keeps_the_lock_without_a_log_entry() -> None:
    world = World(3, seed=1)
    assert acquire(world, "one") == "ok"
    asked = followers(world)[0]  # the leader renews it, whichever server is asked
    before = world.ask(asked, Query(("get", "default", "job"))).value
    for _ in range(6):
        world.run(TTL_S)
        assert renew(world, "one", asked) == "ok"
    assert world.ask(asked, Query(("get", "default", "job"))).value == before
    assert renew(world, "other", asked) == "locked"
    assert renew(world, "", asked) == "nameless"


def test_a_renewal_without_a_lock_fails() -> None:
    world = World(3, seed=1)
    assert renew(world, "one") == "absent"
    acquire(world, "one")
    assert world.ask(elected(world), Command(release_command("default", "job", 0, "one"))).value["result"] == "ok"
    assert renew(world, "one") == "unlocked"


def test_a_new_leader_restarts_lock_timers() -> None:
    world = World(3, seed=1)
    acquire(world, "one")
    world.run(LEASE_TTLS * TTL_S - 2)
    old = elected(world)
    world.crash(old)
    assert elected(world) != old
    world.run(LEASE_TTLS * TTL_S - 3)
    assert renew(world, "one") == "ok"
    world.restart(old)
    world.run(LEASE_TTLS * TTL_S + DELAY_S + 2 * DELETED_WITHIN_S)
    assert holder(world) is None


def test_an_old_leader_renews_nothing() -> None:
    world = World(3, seed=1)
    acquire(world, "one")
    old = elected(world)
    world.isolate(old)
    renewed = world.submit(old, RenewLock("default", "job", "one"))
    assert world.run_until(lambda: world.leader() not in (None, old), 30)
    world.run(LEASE_TTLS * TTL_S + DELAY_S + 2 * DELETED_WITHIN_S)
    assert renewed.outcome is not None
    assert renewed.outcome.kind == REFUSED
    assert acquire(world, "other", next(name for name in world.names if name != old)) == "ok"
    world.heal()
    settle(world)
    assert holder(world, old) == "other"
    assert renew(world, "one", old) == "locked"


def test_a_non_leader_does_not_renew_locks() -> None:
    world = World(3, seed=1)
    acquire(world, "one")
    node = world.hosts[followers(world)[0]].node
    assert node is not None
    assert node.lock_expiry.renew(RenewLock("default", "job", "one")) == Outcome(REFUSED, reason=NOT_LEADER)


def test_a_reacquired_lock_gets_a_new_timer() -> None:
    world = World(3, seed=1)
    acquire(world, "one")
    world.run(LEASE_TTLS * TTL_S + DELETED_WITHIN_S)
    assert renew(world, "one") == "locked"
    assert acquire(world, "one") == "ok"
    for _ in range(5):
        world.run(TTL_S)
        assert renew(world, "one") == "ok"


def test_restarts_and_snapshots_keep_the_lock() -> None:
    world = World(3, seed=1, node_settings=NodeSettings(snapshot_threshold_entries=2, trailing_entries=0))
    acquire(world, "one")
    world.isolate(late := followers(world)[0])
    for n in range(8):
        command = put_locked_command("default", "job", {"n": str(n)}, None, 0, "one")
        assert world.ask(elected(world), Command(command)).value["result"] == "ok"
    world.heal()
    world.run(2)
    for name in world.names:
        world.stop(name)
        world.restart(name)
    assert (holder(world, late), acquire(world, "other"), renew(world, "one")) == ("one", "locked", "ok")
    world.run(LEASE_TTLS * TTL_S + DELAY_S + 2 * DELETED_WITHIN_S)
    assert acquire(world, "other", late) == "ok"
    settle(world)


def test_many_locks_that_were_released_are_forgotten() -> None:
    world = World(1, seed=1)
    for n in range(250):
        acquire(world, str(n))
        world.ask("n1", Command(release_command("default", "job", 0, str(n))))
    node = world.hosts["n1"].node
    assert node is not None
    assert len(node.lock_expiry._due) <= 102
    assert len(node.lock_expiry._timers) <= 102
    inside: Any = node.lock_expiry._leasing
    assert isinstance(inside, Leasing)
    assert not inside.leases()


Step = tuple[str, int]
STEPS = st.lists(
    st.tuples(st.sampled_from(["crash", "isolate", "pause", "heal", "run", "run", "silent"]), st.integers(0, 2)),
    max_size=12,
)


@settings(max_examples=25, deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(st.integers(0, 1000), STEPS)
def test_there_are_never_two_holders(seed: int, steps: list[Step]) -> None:
    """Two clients compete for the lock. After a successful request, each relies on it for one TTL from that request."""
    world = World(3, seed=seed)
    elected(world)
    believes: dict[str, float] = {"one": -1.0, "other": -1.0}  # until when
    silent: set[str] = set()

    def work(id: str, server: str) -> None:
        began, held = world.now, believes[id] > world.now
        request = RenewLock("default", "job", id) if held else _acquire_request(id)

        def done(outcome: Outcome) -> None:
            if outcome.kind == OK and outcome.value["result"] == "ok":
                believes[id] = max(believes[id], began + TTL_S)
            assert sum(until > world.now for until in believes.values()) <= 1

        if id not in silent:
            world.submit(server, request, done)

    for kind, n in [*steps, ("heal", 0), ("run", 0), ("run", 1)]:
        name = world.names[n]
        if kind == "crash" and name in world.alive:
            world.crash(name)
        elif kind == "isolate":
            world.isolate(name)
        elif kind == "pause" and name in world.alive and not world.hosts[name].paused:
            world.pause(name)
        elif kind == "silent":
            silent ^= {"one" if n else "other"}
        elif kind == "heal":
            world.heal()
            for down in world.names:
                if world.hosts[down].paused:
                    world.resume(down)
                if down not in world.alive:
                    world.restart(down)
        for _ in range(12 if kind == "run" else 2):
            for place, id in enumerate(believes):
                work(id, world.names[(n + place) % 3])
            world.run(TTL_S / 4)


def _acquire_request(id: str) -> Command:
    return Command(acquire_command("default", "job", None, 0, id, int(TTL_S * 1e9), int(DELAY_S * 1e9)))
