"""The faults and checks cover kinds of bugs that production libraries have had."""

import pytest

from raftsim.grader.loading.implementation import implementation
from raftsim.grader.simulating.faults import Plan, PlannedFault
from raftsim.grader.simulating.features.operations import PATTERNS
from raftsim.grader.simulating.run import Run
from tests.grader import historical_bugs, my_raft


@pytest.mark.integration
@pytest.mark.parametrize(
    ("bug", "invariant", "first_seed"),
    [
        (historical_bugs.DeniesOwnLeader, "stable leadership", 0),
        (historical_bugs.CachesFailedWrites, "commit quorum", 4),
        pytest.param(historical_bugs.NonvoterNeverVotes, "service", 69, marks=pytest.mark.soak),
    ],
)
def test_seed_fails_with_the_bug_and_passes_with_its_fix(bug, invariant, first_seed) -> None:
    for seed in range(500):
        if violation := Run(implementation(bug), seed).simulate().violation:
            assert (seed, violation.invariant) == (first_seed, invariant)
            assert Run(implementation(bug.__base__), seed).simulate().violation is None
            return
    pytest.fail("no seed found the bug")


@pytest.mark.parametrize("is_declared", [False, True])
def test_slow_heartbeats_only_fail_if_a_stable_leader_is_declared(is_declared) -> None:
    class Raft(my_raft.Raft):
        raftsim_features = {"stable_leader": is_declared}  # noqa: RUF012

        def replicate(self):
            super().replicate()
            self.node.set_timer(0.23)

    violation = Run(implementation(Raft), 0, plan=Plan((), length=1.0)).simulate().violation
    assert (violation and violation.invariant) == ("stable leadership" if is_declared else None)


@pytest.mark.parametrize(("feature", "attribute"), [("failed_writes", "fail_writes"), ("paused_apply", "pause_apply")])
def test_fault_reaches_one_server_and_ends_with_the_fault_phase(feature, attribute) -> None:
    seen = []

    class Raft(my_raft.Raft):
        def receive(self, sender, message):
            seen.append((self.node.id, getattr(self.node, attribute)))
            super().receive(sender, message)

    fault = PlannedFault(PATTERNS[feature][0], 1.0, 100.0, "n2", "n1", at_leader=False, fraction=0.5)
    Run(implementation(Raft), 0, plan=Plan((fault,), length=3.0)).simulate()
    assert {name for name, is_on in seen if is_on} == {"n2"}
    assert not dict(seen)["n2"]
