"""A finding's fault schedule is short, readable, and still fails with the real deadline."""

from __future__ import annotations

import json

import pytest

from raftsim.cli.main import main
from raftsim.grader.findings import shrinking
from raftsim.grader.findings.shrinking import Shrinker
from raftsim.grader.findings.symptoms import Kind, Observation, Symptom
from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.grader.simulating.link_faults import fault_steps
from raftsim.grader.simulating.liveness import RECOVERY_DEADLINE
from raftsim.grader.simulating.run import Options, Run, RunResult
from raftsim.trace.events import FAULT
from raftsim.trace.record import Record
from raftsim.trace.server_names import Names
from tests.grader.feature_bugs import FULL_RAFT

STUCK = Symptom("service", Kind.STUCK)
NEVER_APPLIES = """
class Raft:
    def __init__(self, node, saved):
        node.set_timer(0.2)

    def receive(self, sender, message):
        pass

    def timeout(self):
        pass

    def request(self, command):
        return True
"""


def shrink(monkeypatch, fails, runs=10):
    """Shrink a plan whose runs fail if `fails(run)`. Return the faults before and after, and `is_exhausted`."""

    def observe(run, _):
        ending = RunResult(None, run.plan, frozenset(), (), shrinking.MAX_SHRINK_CALLS // runs, 0, 0.0, "")
        return Observation(ending, STUCK if fails(run) else None)

    monkeypatch.setattr(shrinking, "observe", observe)
    subject = UserRaft(str(FULL_RAFT), Options())
    drawn = Run(subject.load(), 0).plan
    shrinker = Shrinker(subject, 0, STUCK)
    plan, observation = shrinker.shrink(drawn)
    assert observation.symptom == STUCK
    return drawn.faults, plan.faults, shrinker.is_exhausted


def test_few_runs_are_enough_to_drop_the_late_faults(monkeypatch) -> None:
    drawn = Run(UserRaft(str(FULL_RAFT), Options()).load(), 0).plan
    needed = {*sorted(drawn.faults, key=lambda fault: fault.at)[:3]}
    before, after, is_exhausted = shrink(monkeypatch, lambda run: needed <= {*run.plan.faults})
    assert {*after} == needed != {*before}
    assert is_exhausted


def test_race_is_minimized_with_about_one_run_per_fault(monkeypatch) -> None:
    drawn = Run(UserRaft(str(FULL_RAFT), Options()).load(), 0).plan
    needed = {*sorted(drawn.faults, key=lambda fault: fault.at)[::-5]}

    def fails(run):
        return run.plan.variant == 0 and needed <= {*run.plan.faults}

    before, after, _ = shrink(monkeypatch, fails, runs=2 * len(drawn.faults))
    assert {*after} == needed != {*before}


def test_run_that_only_misses_the_early_deadline_is_not_reported(monkeypatch) -> None:
    drawn = Run(UserRaft(str(FULL_RAFT), Options()).load(), 0).plan
    before, after, _ = shrink(monkeypatch, lambda run: run.cluster.is_impatient or run.plan == drawn)
    assert after == before


def test_simultaneous_link_changes_are_one_step() -> None:
    changes = [(1.0, "n2", "loss 5%"), (1.0, "n3", "loss 5%")]
    changes += [(2.0, "n2", "None"), (2.0, "n3", "None"), (3.0, "n3", "None")]
    records = [Record(time, 0, "", FAULT, None, ["link", "n1", peer, settings]) for time, peer, settings in changes]
    assert [*fault_steps(records, Names({}))] == [
        (1.0, "the links from n1 to n2, n1 to n3 have new settings: loss 5%"),
        (2.0, "the links from n1 to n2, n1 to n3 are back to normal"),
        (3.0, "the link from n1 to n3 is back to normal"),
    ]


@pytest.mark.integration
def test_stuck_run_is_recorded_briefly_but_reported_with_the_real_deadline(tmp_path, capsys) -> None:
    file = tmp_path / "stuck.py"
    file.write_text(NEVER_APPLIES)
    assert main(["test", str(file), "-servers=1", "-keep-going", "-seed=0", "-json", f"-dir={tmp_path}"]) == 1
    (finding,) = json.loads(capsys.readouterr().out)["findings"]
    early_deadline = f"within {RECOVERY_DEADLINE:g} election timeouts"
    assert early_deadline in finding["failure"]["text"]
    assert early_deadline not in finding["text"]


@pytest.mark.integration
def test_higher_shrink_effort_completes_search(tmp_path, monkeypatch, capsys) -> None:
    monkeypatch.setattr(shrinking, "MAX_SHRINK_CALLS", 10)
    file = tmp_path / "stuck.py"
    file.write_text(NEVER_APPLIES)

    def is_cut_short(*flags):
        main(["test", str(file), "-servers=1", "-keep-going", "-seed=0", "-json", f"-dir={tmp_path}", *flags])
        (finding,) = json.loads(capsys.readouterr().out)["findings"]
        return finding["shrinking_cut_short"]

    assert is_cut_short()
    assert not is_cut_short("-shrink-effort=1000")


@pytest.mark.parametrize(
    ("flags", "error"), [((), "requires -keep-going"), (("-keep-going", "-no-shrink"), "can't be combined")]
)
def test_effort_is_rejected_where_it_has_no_effect(flags, error, capsys) -> None:
    assert main(["test", str(FULL_RAFT), "-shrink-effort=2", *flags]) == 2
    assert f"-shrink-effort {error}" in capsys.readouterr().err
