"""Converting failing swarm runs to short scenarios."""

from __future__ import annotations

from dataclasses import replace

import pytest

from raftsim.bughunt.shrink.actions_to_scenario import scenario_of
from raftsim.bughunt.shrink.candidate_runner import CandidateRunner
from raftsim.bughunt.shrink.recorded_action import RecordedAction
from raftsim.bughunt.shrink.run_candidate import run
from raftsim.bughunt.shrink.shrink_swarm import NoScenario, SwarmShrinker, first_that_replays
from raftsim.bughunt.shrink.shrinker import Budget, DoesNotFail, Shrinker
from raftsim.bughunt.shrink.swarm_recording import Recording
from raftsim.faults.kinds.disks import CutPower, DiskFault, StallDisk
from raftsim.faults.kinds.links import CutLinks, Isolate
from raftsim.faults.table import Repair
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.yaml_output import verb_of, write
from raftsim.scenario.steps.run_report import DURABILITY, LIVENESS

STORM_S = 4.0
HEAD = {"name": "x", "cluster": {"nodes": 3, "raft_protocol": 3}}
PASSING = Recording(HEAD, (), 1.0, "", "")


def shrink_swarm_run(seed: int, runner: CandidateRunner, runs: int) -> Shrinker:
    """Shrink a failing swarm run to a scenario, and return the shrinker."""
    budget = Budget(runs)
    actions = SwarmShrinker(runner.record(seed, STORM_S), seed, runner, budget, lambda _: None)
    actions.run()
    shrinker = Shrinker(*actions.scenario(), runner, budget, lambda _: None)
    shrinker.run()
    return shrinker


@pytest.mark.integration
@pytest.mark.parametrize(
    ("seed", "mutant", "failed_check", "steps"),
    [
        (5, "count-own-unsynced", "commit quorum", 2),
        (0, "any-log-gets-the-vote", "up-to-date votes", 4),
        (9, "no-opening-entry", LIVENESS, 2),
    ],
)
def test_swarm_failure_becomes_a_short_scenario(seed: int, mutant: str, failed_check: str, steps: int) -> None:
    runner = CandidateRunner(mutant)
    best = shrink_swarm_run(seed, runner, 40).best
    assert len(best.document["steps"]) <= steps, best.text
    again = runner.run(best.text, best.result.seed)
    assert again is not None
    assert again.failed_check == failed_check
    healthy = run(best.text, best.result.seed)
    assert healthy is not None
    assert healthy.failed_check != failed_check


@pytest.mark.integration
def test_failure_that_needs_an_added_server_becomes_a_scenario() -> None:
    """With this bug, the new non-voter's copy counts toward the quorum while the voter n2 is down."""
    head, runner = {"name": "x", "cluster": {"nodes": 2}}, CandidateRunner("learners-count")
    actions = (
        RecordedAction(2.0, "add", ("n3",)),
        RecordedAction(2.0, "add", ("n4",)),
        RecordedAction(2.0, "change", ("n1", (("learner", "n4"),))),
        RecordedAction(3.0, "crash", ("n2",)),
        RecordedAction(3.0, "put", ("n1",)),
    )
    failed = next(run for seed in range(9) if (run := runner.replay(head, actions, seed, "")).failed_check)
    recording = Recording(head, actions, 3.0, failed.failed_check, failed.reason.partition(", ")[2])
    shrinker = SwarmShrinker(recording, failed.seed, runner, Budget(40), lambda _: None)
    shrinker.run()
    text, _ = shrinker.scenario()
    assert ("join: {ids: [n4], member: false}" in text, "n3" in text) == (True, False), text


@pytest.mark.integration
def test_failure_that_does_not_replay_falls_back_to_a_later_seed() -> None:
    runner = CandidateRunner("count-own-unsynced")
    failing = runner.record(5, 4.0)
    by_chance = replace(failing, actions=(), head={"name": "x", "cluster": {"nodes": 1}})
    later = {
        1: replace(by_chance, failed_check="", text=""),
        2: replace(failing, text="at 1 s: another failure"),
        3: failing,
    }
    assert first_that_replays(by_chance, 0, later.get, runner, Budget(400), lambda _: None).seed == 3
    with pytest.raises(NoScenario, match="didn't reproduce"):
        first_that_replays(by_chance, 0, lambda _: later[1], runner, Budget(400), lambda _: None)


def test_every_action_converts_to_steps() -> None:
    actions = [
        RecordedAction.of(0.5, Isolate("n1")),
        RecordedAction.of(0.5, CutLinks(frozenset([("n2", "n3")]))),
        RecordedAction.of(0.75, StallDisk("n2", float("inf"))),
        RecordedAction.of(0.75, CutPower("n3", 30)),
        RecordedAction.of(0.75, Repair(DiskFault, "n3")),
        RecordedAction(0.75, "put", ("n2",)),
        RecordedAction(0.75, "put", ("n2",)),
        RecordedAction(0.75, "get", ("n2",)),
        RecordedAction(0.75, "clock", ("n1", 1.125)),
        RecordedAction(1.0, "transfer", ("n1", "n2")),
        RecordedAction(1.0, "change", ("n1", (("learner", "n2"),))),
        RecordedAction(1.0, "pause", ("n1",)),
    ]
    document = scenario_of(HEAD, actions, LIVENESS)
    assert document["steps"] == [
        {"run": "500ms"},
        {"partition": [["n1"], ["n2", "n3"]]},
        {"link": {"from": "n2", "to": "n3", "cut": True}},
        {"run": "250ms"},
        {"disk": {"node": "n2", "stall": "forever"}},
        {"disk": {"node": "n3", "cut_power": 30}},
        {"disk": {"node": "n3", "repair": True}},
        {"put": {"count": 2, "clients": 2}, "via": "n2", "wait": False},
        {"get": {"count": 1, "every": "1s"}, "via": "n2", "wait": False},
        {"clock": {"node": "n1", "rate": 1.125}},
        {"run": "250ms"},
        {"transfer": "n2", "via": "n1", "wait": False},
        {"change": {"n2": "non-voter"}, "via": "n1", "wait": False},
        {"pause": "n1"},
        {"until": {"converged": True}, "within": "60s"},
    ]
    assert "expect" not in document
    assert scenario_of(HEAD, [], DURABILITY)["expect"] == [{"acked": "present"}]
    assert [verb_of(step) for step in scenario_of(HEAD, [], "log matching")["steps"]] == ["run"]
    assert parse(write(document), "x")


@pytest.mark.parametrize(
    ("recording", "text"),
    [
        (replace(PASSING, failed_check="fresh reads"), "'fresh reads'.*isn't available"),
        (replace(PASSING, failed_check="log matching"), "didn't reproduce.*'log matching'"),
    ],
)
def test_error_explains_why_a_run_has_no_scenario(recording: Recording, text: str) -> None:
    with pytest.raises(NoScenario, match=text):
        SwarmShrinker(recording, 1, CandidateRunner(), Budget(100), lambda _: None)


def test_passing_swarm_run_is_not_shrunk() -> None:
    with pytest.raises(DoesNotFail, match="seed 1"):
        SwarmShrinker(PASSING, 1, CandidateRunner(), Budget(1), lambda _: None)
