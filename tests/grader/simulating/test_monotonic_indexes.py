"""The `monotonic` and `crashless` features."""

from dataclasses import replace
from pathlib import Path

import pytest

from raftsim.grader.invariants.rules import COMMIT_RISES, MATCH_RISES
from raftsim.grader.loading.implementation import implementation
from raftsim.grader.results.recording import record
from raftsim.grader.simulating import fault_patterns
from raftsim.grader.simulating.fault_schedules import CRASH_FAULTS
from raftsim.grader.simulating.faults import Plan, PlannedFault
from raftsim.grader.simulating.run import Options, Run
from tests.grader import my_raft


def declaring(base, **features):
    return implementation(type("Raft", (base,), {"raftsim_features": features}), vars(my_raft))


class ForgetsCommit(my_raft.Raft):
    def request(self, command):
        if self.role != "leader":
            self.commitIndex = 0
        return super().request(command)


class ForgetsMatches(my_raft.Raft):
    def request(self, command):
        self.matchIndex = dict.fromkeys(self.node.peers, 0)
        return super().request(command)


def test_indexes_may_reset_after_crash() -> None:
    crash = PlannedFault(fault_patterns.crash, 10.0, 3.0, "n1", "n2", at_leader=True, fraction=0.5)
    ending = Run(declaring(my_raft.Raft, monotonic=True), 0, plan=Plan((crash,))).simulate()
    assert ending.violation is None
    assert ending.exercised >= {COMMIT_RISES, MATCH_RISES}


@pytest.mark.parametrize(("raft", "invariant"), [(ForgetsCommit, COMMIT_RISES), (ForgetsMatches, MATCH_RISES)])
def test_decreasing_index_is_reported_only_with_monotonic_feature(raft, invariant) -> None:
    crash = PlannedFault(fault_patterns.crash, 10.0, 3.0, "n1", "n2", at_leader=True, fraction=0.5)
    violation = Run(declaring(raft, monotonic=True), 0, plan=Plan((crash,))).simulate().violation
    assert violation is not None
    assert violation.invariant == invariant
    assert invariant not in Run(declaring(raft, freezes=True), 0, plan=Plan((crash,))).simulate().exercised


@pytest.mark.parametrize(("raft", "code"), [(ForgetsCommit, "self.commitIndex = 0"), (ForgetsMatches, "")])
def test_clue_is_the_line_that_lowered_the_index_or_no_line(raft, code, tmp_path) -> None:
    crash = PlannedFault(fault_patterns.crash, 10.0, 3.0, "n1", "n2", at_leader=True, fraction=0.5)
    user = replace(declaring(raft, monotonic=True), file=__file__)
    (clue,) = record(user, 0, Options(), Plan((crash,)), str(tmp_path / "trace.jsonl")).clues
    assert clue.action.endswith("was handling a command")
    assert clue.excerpt.code == code


class CommitsAlone(my_raft.Raft):
    def is_majority(self, count):
        return self.role == "leader" or super().is_majority(count)


@pytest.mark.parametrize("raft", [ForgetsCommit, CommitsAlone])
def test_library_is_not_blamed_for_state_copied_by_adapter(raft, tmp_path) -> None:
    crash = PlannedFault(fault_patterns.crash, 10.0, 3.0, "n1", "n2", at_leader=True, fraction=0.5)
    user = replace(declaring(raft, monotonic=True), library_source=str(Path(my_raft.__file__).parent))
    (clue,) = record(user, 0, Options(), Plan((crash,)), str(tmp_path / "trace.jsonl")).clues
    assert clue.place == ""


def test_indexes_may_reset_after_stop() -> None:
    run = Run(declaring(my_raft.Raft, monotonic=True), 0, plan=Plan(()))
    assert run.simulate().violation is None
    run.world.stop("n1")
    run.world.restart("n1")
    assert not run.checkers.violations


def test_only_some_runs_are_crashless() -> None:
    user = declaring(my_raft.Raft, crashless=True)
    runs = [Run(user, seed) for seed in range(20)]
    crashless = [run for run in runs if not run.cluster.persists]
    assert 0 < len(crashless) < len(runs)
    assert not any(fault.pattern in CRASH_FAULTS for run in crashless for fault in run.plan.faults)
