"""A session that's saved from the web UI includes the steps of the scenario that the user was watching."""

from contextlib import closing

import pytest

from raftsim.scenario.interactive.time_travel import RewindableCluster
from raftsim.scenario.language.load import parse, resolve_vary
from raftsim.scenario.language.yaml_output import read
from raftsim.scenario.runner import run_simulated
from tests.scenario.interactive.test_simulated_steps import pass_time


def saved_after_restart(text, at_s):
    """Watch a scenario, restart the server that's down at the given time, and return the script 5 s later."""
    with closing(RewindableCluster(resolve_vary(parse(text, "watched.yaml"), 1), 1)) as history:
        target = history.present.target
        history.pace.set(0)
        pass_time(history, at_s)
        [down] = [name for name in target.names if not target.is_up(name)]
        reply = history.do({"restart": down})
        history.turn()
        pass_time(history, 5)
        assert reply.result(0) == f"restarted {down}"
        return history.script


@pytest.mark.parametrize(
    "body",
    [
        "steps: [{put: 1}, {crash: leader}]",
        "steps: [{until: {leader: one}, as: old}, {crash: follower}, {run: 1s}, {check: {leader: old}}]",
        "vary: {n: {choose: [2, 3]}}\nsteps: [{repeat: 2, steps: [{put: $n}]}, {stop: leader}]\nexpect: {leader: one}",
    ],
)
def test_saved_scenario_runs_with_any_seed(body):
    script = saved_after_restart(f"name: watched\n{body}", 4)
    for seed in range(1, 5):
        report = run_simulated(parse(script, "saved.yaml"), seed, lambda _: None, digested=False)
        assert report.verdict == "pass", report.reason


def test_action_during_a_wait_keeps_its_place():
    script = saved_after_restart("name: watched\nsteps: [{crash: n1}, {run: 5s}, {crash: n1}]", 2)
    steps = [step for step in read(script)["steps"] if step.keys() & {"crash", "restart", "run"}]
    assert [next(iter(step)) for step in steps] == ["crash", "run", "restart", "run", "crash", "run"]
    assert run_simulated(parse(script, "saved.yaml"), 1, lambda _: None).verdict == "pass"


def test_user_can_act_on_a_server_that_the_scenario_added():
    script = saved_after_restart("name: watched\nsteps: [{put: 1}, {join: 1}, {run: 1s}, {crash: n4}]", 4)
    assert {"restart": "n4"} in read(script)["steps"]
    assert run_simulated(parse(script, "saved.yaml"), 1, lambda _: None).verdict == "pass"
