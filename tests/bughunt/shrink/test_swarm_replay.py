"""Recording and replaying swarm runs."""

import pytest

from raftsim.bughunt.shrink.actions_to_scenario import scenario_of
from raftsim.bughunt.shrink.candidate_runner import CandidateRunner
from raftsim.bughunt.shrink.recorded_action import RecordedAction, fault_or_repair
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
    verbs = {action.verb for recording in recordings for action in recording.actions}
    assert verbs >= {"crash", "isolate", "cut", "stall", "pause", "put", "get", "change"}
    repaired = {action.verb for recording in recordings for action in recording.actions if action.is_repair}
    assert repaired == {"outage", "cuts", "disk", "pause"}
    assert {recording.failed_check for recording in recordings} == {""}
    actions = [action for recording in recordings for action in recording.actions]
    changed = {name for action in actions if action.verb == "change" for _, name in action.args[1]}
    assert "add" in verbs
    assert changed <= {f"n{number}" for number in range(1, 8)}  # added servers are also recorded by name
    assert [recording.end_s for recording in recordings[:3]] == [swarm.run(seed, 4.0).virtual_s for seed in range(3)]
    for recording in recordings:
        assert list(recording.actions) == sorted(recording.actions, key=lambda action: action.time_s)
        done = replay(recording.head, recording.actions[:50], 1, "").actions
        assert parse(write(scenario_of(recording.head, done, "")), "x")


@pytest.mark.integration
def test_replay_retargets_faults_at_elected_leaders() -> None:
    """This run's faults must hit two leaders, each just as it's elected."""
    runner = CandidateRunner("joint-left-after-failed-transfer")
    recording = runner.record(633, 3.0)
    assert recording.failed_check == "configuration safety"
    found = [runner.replay(recording.head, recording.actions, seed, recording.failed_check) for seed in range(10)]
    assert sum(run.failed_check == recording.failed_check for run in found) >= 3


def test_actions_with_no_effect_are_skipped() -> None:
    actions = [
        RecordedAction.of(1.0, Repair(Outage, "n1")),
        RecordedAction.of(1.0, Repair(Pause, "n1")),
        RecordedAction.of(1.0, Repair(Cut, "")),
        RecordedAction.of(1.0, CutLinks(frozenset([("n1", "n4")]))),
        RecordedAction(1.0, "crash", ("n4",)),
        RecordedAction(1.0, "transfer", ("n1", "n4")),
        RecordedAction.of(1.0, ClogLinks(frozenset([("n1", "n4")]), 1.0)),
        RecordedAction(1.0, "change", ("n1", (("voter", "n4"),))),
        RecordedAction(1.5, "crash", ("n1",)),
        RecordedAction(1.5, "crash", ("n1",)),
        RecordedAction(1.5, "pause", ("n1",)),
        RecordedAction(1.5, "put", ("n1",)),
        RecordedAction(2.0, "wipe", ("n2",)),
    ]
    found = replay(HEAD, actions, 1, "commit quorum")
    assert (found.failed_check, found.actions) == ("", (actions[8],))


def test_all_faults_are_cleared_before_the_final_check() -> None:
    actions = [RecordedAction(1.0, "crash", ("n1",)), RecordedAction(1.0, "pause", ("n2",))]
    found = replay(HEAD, actions, 1, LIVENESS)
    assert found.failed_check == ""
    assert [fault_or_repair(action) for action in found.actions[2:]] == [Repair(Outage, "n1"), Repair(Pause, "n2")]
