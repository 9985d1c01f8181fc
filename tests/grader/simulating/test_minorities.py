"""A connected majority must elect a leader, and serve writes and reads, while the other servers stay down."""

from random import Random

import pytest

from raftsim.grader.loading.implementation import implementation
from raftsim.grader.simulating.faults import Plan
from raftsim.grader.simulating.liveness import Recovery
from raftsim.grader.simulating.minorities import choose_minority
from raftsim.grader.simulating.run import Options, Run
from tests.grader import full_raft, my_raft

WITH_LEADER = 1  # a seed whose minority starts with the leader


def simulate(raft_class, options=None, **plan):
    return Run(implementation(raft_class), 0, options or Options(), Plan((), length=3.0, **plan)).simulate()


class CommitNeedsAll(my_raft.Raft):
    def advance_commit(self):
        if min(self.matchIndex.values()) == self.last_index:
            super().advance_commit()


class ElectionNeedsAll(my_raft.Raft):
    def count_votes(self):
        if len(self.votes) > len(self.node.peers):
            super().count_votes()


class ReadNeedsAll(full_raft.Raft):
    def answer_reads(self):
        if all(self.confirmed_round[peer] == self.round for peer in self.peers()):
            super().answer_reads()


@pytest.mark.parametrize("phase", ["early_minority", "late_minority"])
@pytest.mark.parametrize(
    ("raft_class", "cause"),
    [(CommitNeedsAll, "quorum_not_committed"), (ElectionNeedsAll, "votes_not_counted"), (ReadNeedsAll, None)],
)
def test_raft_that_needs_every_server_fails(raft_class, cause, phase) -> None:
    ending = simulate(raft_class, **{phase: WITH_LEADER})
    assert ending.violation.invariant == "service"
    assert ending.violation.sentence.endswith(" down")
    assert (ending.blockage and ending.blockage.cause) == cause


def test_elections_alone_must_survive_a_minority() -> None:
    options = Options(only="elections")
    assert simulate(ElectionNeedsAll, options).violation is None
    assert simulate(ElectionNeedsAll, options, late_minority=WITH_LEADER).violation.invariant == "service"


@pytest.mark.parametrize("servers", [1, 2, 3, 4, 5])
def test_correct_raft_passes(servers) -> None:
    assert simulate(my_raft.Raft, Options(servers), early_minority=1, late_minority=2).violation is None


def test_every_minority_can_be_chosen() -> None:
    run = Run(implementation(my_raft.Raft), 0, Options(5), Plan((), length=1.0))
    run.simulate()
    minorities = {tuple(choose_minority(run.monitor.state(), Random(seed))) for seed in range(300)}
    assert sorted(map(len, minorities)) == [1] * 5 + [2] * 10


@pytest.mark.parametrize("raft_class", [my_raft.Raft, full_raft.Raft])
@pytest.mark.parametrize("only", ["", "elections", "replication", "persistence"])
def test_every_drawn_plan_has_its_own_minority(raft_class, only) -> None:
    options = Options(only=only)
    plans = [Run(implementation(raft_class), seed, options).plan for seed in range(20)]
    assert len({plan.late_minority for plan in plans} - {0}) == len(plans)
    assert {bool(plan.early_minority) for plan in plans} == {False, options.crashes}


def test_drawn_runs_kill_different_minorities(monkeypatch) -> None:
    minorities = []
    kill_minority = Recovery.kill_minority

    def record(recovery, names):
        minorities.append(names)
        kill_minority(recovery, names)

    monkeypatch.setattr(Recovery, "kill_minority", record)
    for seed in range(30):
        assert Run(implementation(my_raft.Raft), seed, Options(5, "elections")).simulate().violation is None
    assert len(minorities) == 30
    assert set(map(len, minorities)) == {1, 2}
    assert len(set().union(*minorities)) == 5
