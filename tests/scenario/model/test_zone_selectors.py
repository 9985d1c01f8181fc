"""Selecting a zone by name or by one of its servers, and what a run says about a zone that only crashed."""

import pytest

from raftsim.scenario import BadScenario, Cluster
from raftsim.scenario.language.load import parse
from raftsim.scenario.runner import run_simulated

NODES = [{"id": f"n{number}", "zone": zone} for number, zone in enumerate("aabbc", 1)]
HEAD = f"name: zones\ncluster: {{nodes: {NODES}, leader: n3}}\n"


@pytest.mark.parametrize(
    ("selector", "servers"),
    [
        ({"zone_of": "leader"}, ("n3", "n4")),
        ({"zone_of": ["n1", "n5"]}, ("n1", "n2", "n5")),
        ({"others": {"zone_of": "leader"}}, ("n1", "n2", "n5")),
    ],
)
def test_zone_of(selector, servers):
    assert Cluster.simulated(cluster={"nodes": NODES, "leader": "n3"}).power_off(selector) == servers


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (HEAD + "steps: [power_off: {zone: d}]", "there are no servers in zone 'd'"),
        (HEAD + "steps: [{crash: leader, as: old}, crash: {zone: old}]", r"use \{zone_of: old\}"),
        (HEAD + "steps: [isolate: {others: {zone: leader}}]", r"use \{zone_of: leader\}"),
        ("name: zones\nsteps: [power_off: {zone_of: leader}]", "no server is assigned to a zone"),
    ],
)
def test_zone_that_cannot_exist_is_rejected_before_the_run(text, problem):
    with pytest.raises(BadScenario, match=problem):
        parse(text, "zones.yaml")


@pytest.mark.parametrize(
    ("steps", "has_caveat"),
    [
        ("crash: {zone: b}", True),
        ("crash: n3, crash: n4", True),
        ("crash: n3", False),
        ("crash: n3, restart: n3, crash: n4", False),
        ("power_off: {zone: b}", False),
    ],
)
def test_crash_of_a_whole_zone_has_a_caveat(steps, has_caveat):
    report = run_simulated(parse(f"{HEAD}steps: [{steps}]", "zones.yaml"), 1, lambda _: None)
    assert report.verdict == "pass"
    assert ("All of zone b crashed" in report.caveat) is has_caveat
