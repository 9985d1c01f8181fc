"""Check every invariant while Hypothesis runs random sequences of faults and requests on a busy cluster."""

from collections import Counter
from random import Random
from typing import Any

import pytest
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    initialize,
    invariant,
    precondition,
    rule,
    run_state_machine_as_test,
)

from raftsim.bughunt.swarm.client_requests import get, put
from raftsim.bughunt.swarm.final_repair import clear_faults, elected, heal_and_verify
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.raft.settings import Settings
from raftsim.server.faults.delays import Exponential
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import OK, ChangeMembership, RemovePeer, TransferLeadership
from raftsim.sim.disk import BYTES, FORMS, DiskModel, Form
from raftsim.sim.simulation import PendingOutcome
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import all_voters_have_their_disks, wipeable
from raftsim.trace.events import COMMIT, CRASH, SNAPSHOT, WRITE, Event

NAMES = ("n1", "n2", "n3", "n4")
ADDED = ("n5", "n6")
SECONDS_BETWEEN_STEPS = (0.0, 0.001, 0.02, 0.1, 0.4)  # from simultaneous faults to longer than an election timeout
name = st.sampled_from(NAMES)
op = st.sampled_from([VOTER, LEARNER, REMOVE])


class AnyWorld(RuleBasedStateMachine):
    """A strict `World`, which raises an exception at the first violation.

    `totals` counts the examples that reach each milestone between the first write and the final repair.
    """

    def __init__(self, totals: Counter[str]) -> None:
        super().__init__()
        self.totals = totals
        self.milestones: set[str] = set()
        self.leaders: set[str] = set()  # servers that committed an entry as the leader
        self.writes: list[PendingOutcome] = []
        self.changes: list[PendingOutcome] = []
        self.wiped = False
        self.started = False

    @initialize(
        seed=st.integers(0, 2**16),
        loss=st.sampled_from([0.0, 0.1]),
        duplicate=st.sampled_from([0.0, 0.2]),
        pre_vote=st.booleans(),
        check_quorum=st.booleans(),
        stickiness=st.booleans(),
        fast_failover=st.booleans(),
        drift=st.sampled_from([None, 0.01, 1.0]),
        rates=st.lists(st.floats(0, 1), min_size=len(NAMES), max_size=len(NAMES)),
        threshold=st.sampled_from([2, 10]),
        form=st.sampled_from(FORMS),
        founded=st.booleans(),
    )
    def start(
        self,
        seed: int,
        loss: float,
        duplicate: float,
        pre_vote: bool,
        check_quorum: bool,
        stickiness: bool,
        fast_failover: bool,
        drift: float | None,
        rates: list[float],
        threshold: int,
        form: Form,
        founded: bool,
    ) -> None:
        self.random = Random(seed)
        rules: dict[str, Any] = {"stickiness": stickiness, "fast_failover": fast_failover}
        if drift is not None:
            stickiness = True
            rules = {"lease_reads": True, "max_clock_drift": drift, "fast_failover": False}
        self.protected = stickiness and (pre_vote or check_quorum)
        self.world = World(
            NAMES,
            seed=seed,
            network=NetworkModel(Exponential(0.01), loss=loss, duplicate=duplicate),
            disk=DiskModel(form=form),
            settings=Settings(pre_vote=pre_vote, check_quorum=check_quorum, **rules).scaled(0.3),
            node_settings=NodeSettings(
                snapshot_threshold_entries=threshold, trailing_entries=1, snapshot_chunk_bytes=100
            ),
            founded=founded or not pre_vote,
            observers=[self.observe],
        )
        for name, rate in zip(NAMES, rates, strict=True):
            self.world.set_clock(name, rate=1 + rate * (drift or 0))
        # The network may drop messages, so the first attempt can fail.
        assert any(self.world.request(elected(self.world), put("key", "first")).kind == OK for _ in range(10))
        self.milestones.clear()
        self.started = True

    def observe(self, event: Event) -> None:
        if event.kind in (CRASH, SNAPSHOT):
            self.milestones.add(event.kind)
        elif event.kind == WRITE and event.subject.chunk is not None and event.subject.chunk.last:
            self.milestones.add("snapshot transfer")
        elif event.kind == COMMIT and event.subject.role == "leader":
            if self.leaders - {event.node}:
                self.milestones.add("leader change")
            self.leaders.add(event.node)

    @invariant()
    def run_under_load(self) -> None:
        """Send a write and a read, and advance time. Hypothesis calls this after every rule.

        Each example uses only a random subset of the rules, so rules alone often produce no progress. For the same
        reason, this occasionally clears all faults, replaces the leader, or removes a peer.
        """
        leader, chance = self.world.leader(), self.random.random()
        if chance < 0.1:
            model = self.world.network.model
            clear_faults(self.world)
            self.world.network.model = model
        elif leader and chance < 0.17:
            self.interrupt_leader(crash=self.random.random() < 0.5, for_s=0.5)
        elif leader and chance < 0.25 and not self.changes and self.members_may_change():
            self.remove(leader, self.random.choice(NAMES))
        self.put(self.world.leader() or self.random.choice(NAMES))
        self.get(self.random.choice(NAMES))
        self.world.run(self.random.choice(SECONDS_BETWEEN_STEPS))

    @rule(for_s=st.sampled_from([0.001, 0.02, 0.2, 1.0]))
    def run(self, for_s: float) -> None:
        self.world.run(for_s)

    @rule()
    def run_until_there_is_a_leader(self) -> None:
        self.world.run_until(lambda: self.world.leader() is not None, 2)

    @rule(name=name)
    def put(self, name: str) -> None:
        self.writes.append(self.world.submit(name, put("key", str(len(self.writes)))))

    @rule(name=name)
    def put_and_wait(self, name: str) -> None:
        self.put(name)
        self.world.run_until(lambda: self.writes[-1].outcome is not None, 2)

    @rule(name=name)
    def get(self, name: str) -> None:
        self.world.submit(name, get("key"))

    def members_may_change(self) -> bool:
        """Return whether every wiped server has regained its vote. Until then, a change could lose quorum."""
        self.wiped = self.wiped and not all_voters_have_their_disks(self.world)
        return not self.wiped

    def can_wipe(self) -> bool:
        return all(change.outcome for change in self.changes) and wipeable(self.world) and self.members_may_change()

    @precondition(can_wipe)
    @rule(name=name)
    def wipe(self, name: str) -> None:
        raft = self.world.hosts[name].node
        if raft is not None and raft.raft.config.is_voter(self.world.ids[name]):
            self.wiped = True
            self.world.wipe(name)

    @precondition(members_may_change)
    @rule(name=name, peer=name)
    def remove(self, name: str, peer: str) -> None:
        self.changes.append(self.world.submit(name, RemovePeer(id=self.world.ids[peer])))

    @precondition(lambda self: len(self.world.names) < len(NAMES + ADDED))
    @rule()
    def add(self) -> None:
        self.world.add(ADDED[len(self.world.names) - len(NAMES)])

    @precondition(members_may_change)
    @rule(name=name, ops=st.dictionaries(st.sampled_from(NAMES + ADDED), op, min_size=1, max_size=4))
    def change(self, name: str, ops: dict[str, str]) -> None:
        hosts = self.world.hosts
        changes = [(op, hosts[other].id, hosts[other].info.address) for other, op in ops.items() if other in hosts]
        self.changes.append(self.world.submit(name, ChangeMembership(tuple(changes))))

    @rule(name=name, successor=st.none() | name)
    def transfer(self, name: str, successor: str | None) -> None:
        self.world.submit(name, TransferLeadership(id=successor and self.world.ids[successor]))

    @rule(name=name)
    def crash_or_restart(self, name: str) -> None:
        if name in self.world.alive:
            self.world.crash(name)
        else:
            self.world.restart(name)

    @precondition(lambda self: self.world.leader() is not None)
    @rule(crash=st.booleans(), for_s=st.sampled_from([0.02, 1.0]))
    def interrupt_leader(self, crash: bool, for_s: float) -> None:
        leader = elected(self.world)
        if crash:
            self.world.crash(leader)
            self.world.run(for_s)
            self.world.restart(leader)
        else:
            self.world.isolate(leader)
            self.put(leader)
            self.world.run(for_s)
            self.world.heal()

    @rule(name=name)
    def stall_disk(self, name: str) -> None:
        self.world.disk(name).stall()

    @precondition(lambda self: self.world.hosts["n1"].disk.model.form == BYTES)
    @rule(name=name, operation=st.sampled_from(["write", "sync", "create"]))
    def fail_disk(self, name: str, operation: str) -> None:
        self.world.disk(name).fail(operation)

    @precondition(lambda self: self.world.hosts["n1"].disk.model.form == BYTES)
    @rule(name=name, after=st.integers(0, 300))
    def lose_power(self, name: str, after: int) -> None:
        self.world.disk(name).cut_power(after)

    @rule(name=name)
    def repair_disk(self, name: str) -> None:
        self.world.disk(name).repair()

    @rule(name=name)
    def pause_or_resume(self, name: str) -> None:
        if self.world.hosts[name].paused:
            self.world.resume(name)
        elif name in self.world.alive:
            self.world.pause(name)

    @rule(name=name, refused=st.booleans())
    def isolate(self, name: str, refused: bool) -> None:
        self.world.isolate(name, refused=refused)

    @rule(group=st.sets(name, min_size=1, max_size=3))
    def partition(self, group: set[str]) -> None:
        self.world.partition([sorted(group)])

    @rule(src=name, dst=name)
    def cut(self, src: str, dst: str) -> None:
        self.world.cut(src, dst)

    @precondition(lambda self: self.world.network.cuts)
    @rule()
    def heal(self) -> None:
        self.world.heal()

    def teardown(self) -> None:
        if not self.started or self.world.violations:
            return
        self.count_milestones()
        heal_and_verify(self.world, retire=not self.protected)
        assert self.world.run_until(lambda: all_voters_have_their_disks(self.world), 10), "a vote wasn't restored"

    def count_milestones(self) -> None:
        if sum(write.outcome is not None and write.outcome.kind == OK for write in self.writes) >= 5:
            self.milestones.add("five writes")
        committed = self.world.checkers.expected.committed
        _, config = committed.config_at(committed.last)
        if any(self.world.ids[name] not in config.members() for name in NAMES):
            self.milestones.add("removal")
        self.totals.update(self.milestones)


@pytest.mark.hypothesis
def test_cluster_is_safe_and_recovers_after_any_faults() -> None:
    totals: Counter[str] = Counter()
    run_state_machine_as_test(lambda: AnyWorld(totals), settings=settings(stateful_step_count=30))
    # Each count is typically above 20. The bounds are low because the examples change whenever the source does.
    assert totals["five writes"] >= 5, totals
    for milestone in ("leader change", "removal", CRASH, SNAPSHOT, "snapshot transfer"):
        assert totals[milestone] >= 2, totals
