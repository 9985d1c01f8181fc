"""A failed step gives the cause from the cluster's state, and following its advice helps."""

import re

import pytest

from raftsim.scenario import Cluster
from raftsim.scenario.language.inline_steps import scenario_of
from raftsim.scenario.language.load import parse
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_context import Ended
from raftsim.scenario.steps.run_report import PASS


def run(*steps):
    return run_simulated(scenario_of("; ".join(["until converged", *steps])), 1, lambda _: None)


@pytest.mark.parametrize(
    ("setup", "step", "cause"),
    [
        ("crash follower; crash leader", "until leader one", "2 of 3 voters are down"),
        ("crash follower; pause leader; run 2s", "until leader one", "is down and 1 of 3 voters is paused"),
        ("isolate n1 n2; run 3s", "until leader one", "because the network is partitioned"),
        ("crash n3; remove n3; crash leader", "until leader one", "1 of 2 voters is down"),
        ("crash follower; crash leader", "remove n3", "2 of 3 voters are down"),
        ("crash follower; crash leader", "check fresh_write true", "2 of 3 voters are down"),
        ("crash n3", "until converged", "n3 is down"),
        ("crash n3", "until node n3, role follower", "n3 is down"),
        ("isolate n3; put 1", "until converged", "n3 is partitioned from the leader"),
        ("crash n3", "transfer n3", "n3 is down"),
        ("crash n3", "put 1 via n3", "n3 is down"),
        ("crash leader", "put 5", "no leader when the step started"),
        ("isolate leader as old", "put 5", "can't reach a quorum. Add 'until leader one, not [old]'"),
        ("crash leader", "crash leader", "no leader yet"),
        ("crash leader", "check leader one", "no leader yet"),
    ],
)
def test_following_the_advice_passes(setup, step, cause):
    report = run(setup, step)
    assert cause in report.advice
    assert report.advice in report.reason
    assert cause not in report.problem  # Sweeps and the shrinker compare problems across runs.
    assert "acked" not in report.reason
    suggested = re.findall(r"'(.+?)'", report.advice.partition(". Add ")[2])
    followed = run(setup, *suggested, step)
    assert followed.verdict == PASS, followed.reason


@pytest.mark.parametrize(
    ("steps", "advice"),
    [
        ("until term 90", "If the step needs longer than the default timeout, add 'within 20s'"),
        ("crash n3; until term 90 within 1s", ""),
        ("crash n2 n3; check leader none", ""),
        ("crash leader; put 5 acked 0", ""),
        ("wipe n1 n2; until leader one", "Quorum is lost because 2 of 3 voters are down"),
        ("crash n3; leave n3", "Use 'remove n3' instead"),
    ],
)
def test_advice_omits_repairs_that_would_not_help(steps, advice):
    report = run(steps)
    assert report.verdict != PASS
    assert report.advice == advice


def test_yaml_advice():
    scenario = parse("name: a\nsteps: [{crash: leader}]", "a.yaml")
    assert "Add 'until: {leader: one}' first" in run_simulated(scenario, 1, lambda _: None).reason


def test_python_advice():
    cluster = Cluster.simulated(seed=1)
    with pytest.raises(Ended, match=re.escape('Add until({"leader": "one"}) first')):
        cluster.crash("leader")
    with pytest.raises(Ended, match='add within="20s"'):
        cluster.until({"term": 90})
