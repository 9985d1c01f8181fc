"""Tests in virtual time that renewed locks are kept and all others expire, even after an election."""

from collections import Counter
from itertools import count
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from raftsim.bughunt.swarm.final_repair import elected, heal_and_verify
from raftsim.machine.base import Leasing, leasing
from raftsim.machine.standard import standard_machine
from raftsim.machine.variable_commands import acquire_command, put_locked_command, release_command
from raftsim.server.lock_expiry import LEASE_TTLS, MAX_RELEASES_PER_TURN, LockExpiry
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import NOT_LEADER, OK, REFUSED, Command, Outcome, Query, RenewLock, TransferLeadership
from raftsim.sim.world import World
from tests.depth import scaled
from tests.server.harness import leader_of_three
from tests.sim.scenes import followers

TTL_S, DELAY_S = 10.0, 20.0
DELETED_WITHIN_S = 1.0  # a leader checks for expired locks at least once per heartbeat


def acquire(world: World, id: str, server: str = "") -> str:
    """Try to acquire the lock and return the result."""
    command = acquire_command("default", "job", None, 0, id, int(TTL_S * 1e9), int(DELAY_S * 1e9))
    outcome = world.request(server or elected(world), Command(command))
    assert outcome.kind == OK
    return str(outcome.value["result"])


def renew(world: World, id: str, server: str = "") -> str:
    outcome = world.request(server or elected(world), RenewLock("default", "job", id))
    return str(outcome.value["result"]) if outcome.kind == OK else outcome.reason


def holder(world: World, server: str = "") -> str | None:
    variable = world.request(server or elected(world), Query(("get", "default", "job"))).value["variable"]
    return variable["Lock"]["ID"] if variable and "Lock" in variable else None


def test_lock_that_is_not_renewed_expires_after_the_delay() -> None:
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
    heal_and_verify(world)


def test_renewal_keeps_the_lock_without_a_log_entry() -> None:
    world = World(3, seed=1)
    assert acquire(world, "one") == "ok"
    asked = followers(world)[0]  # the leader renews it, whichever server is asked
    before = world.request(asked, Query(("get", "default", "job"))).value
    for _ in range(6):
        world.run(TTL_S)
        assert renew(world, "one", asked) == "ok"
    assert world.request(asked, Query(("get", "default", "job"))).value == before
    assert renew(world, "other", asked) == "locked"
    assert renew(world, "", asked) == "nameless"


def test_renewal_without_a_lock_fails() -> None:
    world = World(3, seed=1)
    assert renew(world, "one") == "absent"
    acquire(world, "one")
    assert world.request(elected(world), Command(release_command("default", "job", 0, "one"))).value["result"] == "ok"
    assert renew(world, "one") == "unlocked"


def test_new_leader_restarts_lock_timers() -> None:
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


def test_release_that_is_due_during_a_transfer_does_not_end_a_renewed_lease():
    world = World(3, seed=1)
    acquire(world, "one")
    old, new = elected(world), followers(world)[0]
    world.run(LEASE_TTLS * TTL_S + DELAY_S - 0.1)
    world.pause(new)
    world.submit(old, TransferLeadership(id=world.ids[new]))
    world.run(0.35)
    assert any(isinstance(job.request, Command) for job in world.hosts[old].node.router.waiting)
    world.pause(old)
    world.resume(new)
    assert world.run_until(lambda: world.leader() == new, 5)
    assert renew(world, "one", new) == "ok"
    world.resume(old)
    world.run(TTL_S / 2)
    assert holder(world) == "one"
    world.run(LEASE_TTLS * TTL_S + DELAY_S)
    assert holder(world) is None


def test_deposed_leader_cannot_renew_locks() -> None:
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
    heal_and_verify(world)
    assert holder(world, old) == "other"
    assert renew(world, "one", old) == "locked"


def test_non_leader_does_not_renew_locks() -> None:
    world = World(3, seed=1)
    acquire(world, "one")
    node = world.hosts[followers(world)[0]].node
    assert node is not None
    assert node.duties.lock_expiry.renew(RenewLock("default", "job", "one")) == Outcome(REFUSED, reason=NOT_LEADER)


def test_reacquired_lock_gets_a_new_timer() -> None:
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
        assert world.request(elected(world), Command(command)).value["result"] == "ok"
    world.heal()
    world.run(2)
    for name in world.names:
        world.stop(name)
        world.restart(name)
    assert (holder(world, late), acquire(world, "other"), renew(world, "one")) == ("one", "locked", "ok")
    world.run(LEASE_TTLS * TTL_S + DELAY_S + 2 * DELETED_WITHIN_S)
    assert acquire(world, "other", late) == "ok"
    heal_and_verify(world)


def test_released_locks_do_not_leak_timers() -> None:
    world = World(1, seed=1)
    for n in range(250):
        acquire(world, str(n))
        world.request("n1", Command(release_command("default", "job", 0, str(n))))
    node = world.hosts["n1"].node
    assert node is not None
    assert len(node.duties.lock_expiry._due) <= 102
    assert len(node.duties.lock_expiry._timers) <= 102
    inside: Any = node.duties.lock_expiry._leasing
    assert isinstance(inside, Leasing)
    assert not inside.leases()


class LockContest:
    """Two clients compete for a lock. After a successful request, each relies on it for one TTL from that request."""

    def __init__(self, seed: int) -> None:
        self.world = World(3, seed=seed)
        self.holder = ""
        self.stalled = ""  # the client that sends no requests until the other client has the lock
        self.handovers = 0
        self._held_until = {"one": -1.0, "other": -1.0}
        elected(self.world)
        self.run(rounds=1)
        assert self.holder

    def run(self, rounds: int) -> None:
        """Have the clients send a request in each round, rotating through the servers."""
        for number in range(rounds):
            for offset, client in enumerate(self._held_until):
                if client != self.stalled:
                    self._request(client, self.world.names[(number + offset) % 3])
            self.world.run(TTL_S / 4)

    def repair(self) -> None:
        self.world.heal()
        for name in self.world.names:
            if self.world.hosts[name].paused:
                self.world.resume(name)
            if name not in self.world.alive:
                self.world.restart(name)

    def _request(self, client: str, server: str) -> None:
        sent_at = self.world.now

        def done(outcome: Outcome) -> None:
            if outcome.kind != OK or outcome.value["result"] != "ok" or sent_at + TTL_S <= self.world.now:
                return
            self._held_until[client] = max(self._held_until[client], sent_at + TTL_S)
            assert sum(until > self.world.now for until in self._held_until.values()) == 1
            if self.holder not in ("", client):
                self.handovers += 1
                self.stalled = ""
            self.holder = client

        if self._held_until[client] > sent_at:
            self.world.submit(server, RenewLock("default", "job", client), done)
        else:
            # The lock has no delay, which would hide an early expiry.
            command = acquire_command("default", "job", None, 0, client, int(TTL_S * 1e9), 0)
            self.world.submit(server, Command(command), done)


OUTAGES = st.tuples(
    st.sampled_from(["crash", "isolate", "pause"]),
    st.sampled_from(["leader", "follower", "both"]),
    st.sampled_from(["holder stalls", "holder renews"]),
    st.sampled_from([12, 9, 2]),  # rounds, of which a lease lasts 8
)


@pytest.mark.hypothesis
def test_lock_is_mutually_exclusive_under_faults() -> None:
    reached: Counter[str] = Counter()

    @settings(max_examples=scaled(25))
    @given(st.integers(0, 1000), st.lists(OUTAGES, min_size=3, max_size=6))
    def check(seed: int, outages: list[tuple[str, str, str, int]]) -> None:
        contest = LockContest(seed)
        world = contest.world
        for fault, target, behavior, rounds in outages:
            leader, follower = elected(world), followers(world)[0]
            for name in {"leader": [leader], "follower": [follower], "both": [leader, follower]}[target]:
                getattr(world, fault)(name)
            if behavior == "holder stalls":
                contest.stalled = contest.holder
            contest.run(rounds)
            contest.repair()
            contest.run(rounds=1)
            reached["leader changes"] += elected(world) != leader
        reached["handovers"] += contest.handovers

    check()
    assert reached["handovers"] >= 3
    assert reached["leader changes"] >= 3


class ManualLocks:
    """A leader's lock timers, which the test runs at exact times. Proposed releases never commit."""

    def __init__(self) -> None:
        self._station = leader_of_three()
        self._machine = standard_machine()
        self._indexes = count(1)
        self._proposed: list[object] = []
        self.raft = self._station.node.raft
        self._expiry = LockExpiry(
            self.raft,
            leasing(self._machine),
            self._machine,
            self._station,
            lambda request, _: self._proposed.append(request),
        )

    def acquire(self, *paths: str, now: float) -> None:
        for path in paths:
            command = acquire_command("default", path, None, 0, "one", int(TTL_S * 1e9), int(DELAY_S * 1e9))
            self._machine.apply(next(self._indexes), command)
        self.tick(now)

    def release(self, *paths: str) -> None:
        for path in paths:
            self._machine.apply(next(self._indexes), release_command("default", path, 0, "one"))

    def renew(self, now: float, id: str = "one") -> str:
        self._station.clock.time = now
        return str(self._expiry.renew(RenewLock("default", "job", id)).value["result"])

    def tick(self, now: float) -> int:
        """Run the timers, and return the number of proposed releases."""
        self._proposed.clear()
        self._expiry.tick(now)
        return len(self._proposed)

    def release_times(self, start: int, end: int) -> list[int]:
        return [now for now in range(start, end) for _ in range(self.tick(now))]


@pytest.mark.parametrize(
    ("now", "id", "result"),
    [(119.75, "one", "ok"), (120, "one", "locked"), (121, "one", "locked"), (101, "another", "locked")],
)
def test_only_the_holder_can_renew_and_only_within_twice_the_ttl(now: float, id: str, result: str) -> None:
    locks = ManualLocks()
    locks.acquire("job", now=100)
    assert locks.renew(now, id) == result


def test_release_follows_the_renewed_lease_and_the_delay_and_is_retried() -> None:
    locks = ManualLocks()
    locks.acquire("job", now=100)
    assert locks.renew(110) == "ok"
    assert locks.release_times(110, 161) == [150, 155, 160]
    locks.release("job")
    assert locks.release_times(161, 200) == []


def test_each_lock_has_an_independent_timer() -> None:
    locks = ManualLocks()
    locks.acquire("first", "second", "reacquired", now=100)
    locks.acquire("reacquired", now=102)
    assert locks.release_times(102, 145) == [140, 140, 142]


def test_reelected_leader_restarts_lock_timers() -> None:
    locks = ManualLocks()
    locks.acquire("job", now=100)
    locks.raft.term += 1
    assert locks.release_times(110, 155) == [150]


@pytest.mark.parametrize("released", [0, 3, 4 * MAX_RELEASES_PER_TURN])
def test_each_turn_releases_a_limited_number_of_held_locks(released: int) -> None:
    locks = ManualLocks()
    paths = [f"job/{number}" for number in range(released + MAX_RELEASES_PER_TURN + 1)]
    locks.acquire(*paths, now=100)
    assert locks.tick(120) == 0
    locks.release(*paths[:released])
    assert [locks.tick(140) for _ in range(3)] == [MAX_RELEASES_PER_TURN, 1, 0]
