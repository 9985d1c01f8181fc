"""The checkers follow an implementation whose membership changes take effect when they're applied."""

import pytest

from raftsim.check.expected_state import ExpectedServer, ExpectedState
from raftsim.check.reference_log import ReferenceLog
from raftsim.grader.invariants.applied_membership import SafeAppliedChanges
from raftsim.grader.loading.feature_declaration import MEMBERSHIP
from raftsim.grader.loading.implementation import implementation
from raftsim.grader.simulating.faults import Plan, PlannedFault
from raftsim.grader.simulating.features.feature_liveness import FeatureRecovery
from raftsim.grader.simulating.features.operations import PATTERNS
from raftsim.grader.simulating.liveness import current_leader
from raftsim.grader.simulating.run import Options, Run
from raftsim.raft.config import of
from raftsim.raft.messages import Vote
from raftsim.trace import events
from tests.grader import full_raft

FEATURES = {"membership": True, "membership_on_apply": True, "settings": full_raft.Raft.raftsim_features["settings"]}
CHANGES = Plan(
    tuple(
        PlannedFault(PATTERNS[MEMBERSHIP][0], at, 0.0, "n1", "n2", at_leader=True, fraction=0.0, choices=at)
        for at in range(2, 24, 3)
    )
)


class OnApply(full_raft.Raft):
    raftsim_features = FEATURES

    def find_config(self):
        self.config_index = self.config_at(self.last_index)[0]
        self.config = self.config_at(self.commit)[1]

    def commit_up_to(self, index):
        super().commit_up_to(index)
        self.find_config()

    def change_membership(self, changes):
        if changes != [["remove", self.node.id]]:  # it would step down before anyone learns of the commit
            super().change_membership(changes)


def run(base, features, observers=()):
    raft = type("Raft", (base,), {"raftsim_features": features})
    return Run(implementation(raft), 0, Options(3), CHANGES, observers=observers).simulate()


def test_correct_implementation_passes_and_removed_servers_stay_out() -> None:
    seen: list = []
    ending = run(OnApply, {**FEATURES, "permanent_removal": True}, [seen.append])
    assert ending.violation is None
    assert {"applied configuration safety", "commit quorum"} <= ending.exercised
    changes = [event.subject[2] for event in seen if event.kind == events.FAULT and event.subject[0] == "change"]
    configs = {event.subject.index: event.subject.config.voters for event in seen if event.kind == events.CONFIG}
    assert any(change.startswith("remove") for change in changes)
    for name in ("n1", "n2", "n3", "n4", "n5"):
        history = "".join("x" if name in configs[index] else " " for index in sorted(configs))
        assert len(history.split()) <= 1


def test_removed_server_is_stopped_without_waiting_for_a_voter_that_is_down() -> None:
    simulation = Run(implementation(OnApply), 0, Options(5), Plan(()))
    world = simulation.world
    for name in world.names:
        world.start(name)
    world.run(3.0)
    leader = current_leader(world)
    lagging, removed, *_ = (name for name in world.names if name != leader.name)
    world.pause(lagging)
    leader.change_membership(lambda _: [("remove", removed)])
    world.run(1.0)

    recovery = FeatureRecovery(world, simulation.cluster, simulation.checkers.expected)
    assert removed in world.alive
    recovery.kill_minority([lagging])
    assert removed not in world.alive


def test_switching_on_append_violates_the_declaration() -> None:
    violation = run(full_raft.Raft, FEATURES).violation
    assert violation is not None
    assert violation.invariant == "commit quorum"


class SlowRemoval(full_raft.Raft):
    """Turns the first request into a removal, which stays in the joint configuration until after the faults."""

    def change_membership(self, changes):
        if self.config_index == 0:
            changes = [["remove", self.peers()[0]]]
        super().change_membership(changes)

    def finish_change(self):
        if self.node.now > 15:
            super().finish_change()


def test_server_is_not_readded_during_permanent_removal() -> None:
    settings = {"batch": [64], "heartbeat": [0.08], "always_joint": [True]}
    seen: list = []
    ending = run(SlowRemoval, {"membership": True, "permanent_removal": True, "settings": settings}, [seen.append])
    assert ending.violation is None
    configs = [event.subject.config for event in seen if event.kind == events.CONFIG]
    removed = {name for config in configs for name in config.outgoing if name not in config.voters}
    assert removed
    assert removed.isdisjoint(configs[-1].voters)


@pytest.mark.parametrize(("applied", "commit", "is_safe"), [(0, 1, False), (1, 2, True), (0, 0, True)])
def test_candidate_must_not_knowingly_be_two_changes_behind(applied, commit, is_safe) -> None:
    log = ReferenceLog(configs=[(0, of("n1", "n2")), (1, of("n1", "n2", "n3")), (2, of("n1", "n2", "n3", "n4"))])
    node = ExpectedServer("n1", log, config_index=applied, commit=commit)
    problem = SafeAppliedChanges(ExpectedState()).on_send_vote(node, Vote(2, "n1", "n2", 2, 1, pre=False))
    assert (problem is None) == is_safe
