"""Recording and replaying swarm runs."""

import pytest

from raftsim.bughunt.shrink.acts_to_scenario import scenario_of
from raftsim.bughunt.shrink.candidate_runner import CandidateRunner
from raftsim.bughunt.shrink.recorded_action import Act, fault_or_repair
from raftsim.bughunt.shrink.swarm_recording import record
from raftsim.bughunt.shrink.swarm_replay import replay
from raftsim.bughunt.swarm import swarm_run as swarm
from raftsim.faults.kinds.links import ClogLinks, Cut, CutLinks
from raftsim.faults.kinds.processes import Outage, Pause
from raftsim.faults.table import Repair
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.yaml_output import write
from raftsim.scenario.steps.run_report import LIVENESS
from tests.bughunt.shrink.test_shrink_swarm import HEAD


@pytest.mark.integration
def test_recording_is_complete_and_does_not_change_the_run() -> None:
    recordings = [record(seed, 4.0) for seed in range(9)]
    verbs = {act.verb for recording in recordings for act in recording.acts}
    assert verbs >= {"crash", "isolate", "cut", "stall", "pause", "put", "get", "change"}
    repaired = {act.verb for recording in recordings for act in recording.acts if act.is_repair}
    assert repaired == {"outage", "cuts", "disk", "pause"}
    assert {recording.failed_check for recording in recordings} == {""}
    acts = [act for recording in recordings for act in recording.acts]
    changed = {name for act in acts if act.verb == "change" for _, name in act.args[1]}
    assert "add" in verbs
    assert changed <= {f"n{number}" for number in range(1, 8)}  # added servers are also recorded by name
    assert [recording.end_s for recording in recordings[:3]] == [swarm.play(seed, 4.0).virtual_s for seed in range(3)]
    for recording in recordings:
        assert list(recording.acts) == sorted(recording.acts, key=lambda act: act.time_s)
        done = replay(recording.head, recording.acts[:50], 1, "").acts
        assert parse(write(scenario_of(recording.head, done, "")), "x")


@pytest.mark.integration
def test_replay_retargets_faults_at_elected_leaders() -> None:
    """This run's faults must hit two leaders, each just as it's elected."""
    runner = CandidateRunner("joint-left-after-failed-transfer")
    recording = runner.record(633, 3.0)
    assert recording.failed_check == "configuration safety"
    found = [runner.replay(recording.head, recording.acts, seed, recording.failed_check) for seed in range(10)]
    assert sum(run.failed_check == recording.failed_check for run in found) >= 3


def test_actions_with_no_effect_are_skipped() -> None:
    acts = [
        Act.of(1.0, Repair(Outage, "n1")),
        Act.of(1.0, Repair(Pause, "n1")),
        Act.of(1.0, Repair(Cut, "")),
        Act.of(1.0, CutLinks(frozenset([("n1", "n4")]))),
        Act(1.0, "crash", ("n4",)),
        Act(1.0, "transfer", ("n1", "n4")),
        Act.of(1.0, ClogLinks(frozenset([("n1", "n4")]), 1.0)),
        Act(1.0, "change", ("n1", (("voter", "n4"),))),
        Act(1.5, "crash", ("n1",)),
        Act(1.5, "crash", ("n1",)),
        Act(1.5, "pause", ("n1",)),
        Act(1.5, "put", ("n1",)),
        Act(2.0, "wipe", ("n2",)),
    ]
    found = replay(HEAD, acts, 1, "commit quorum")
    assert (found.failed_check, found.acts) == ("", (acts[8],))


def test_all_faults_are_cleared_before_the_final_check() -> None:
    acts = [Act(1.0, "crash", ("n1",)), Act(1.0, "pause", ("n2",))]
    found = replay(HEAD, acts, 1, LIVENESS)
    assert found.failed_check == ""
    assert [fault_or_repair(act) for act in found.acts[2:]] == [Repair(Outage, "n1"), Repair(Pause, "n2")]
