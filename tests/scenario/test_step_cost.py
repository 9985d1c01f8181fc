"""A step takes the same work, however many steps came before it."""

from cProfile import Profile
from unittest.mock import Mock

import pytest

from raftsim.faults.kinds.links import ChangeLinks
from raftsim.scenario import Cluster

CLIENTS = {"clients": [{"name": "app", "rate": "500/s"}]}
ROUNDS = {
    "put": ({}, lambda cluster, _: (cluster.put(1), cluster.run("1ms"))),
    "get": ({}, lambda cluster, _: cluster.get("x")),
    "one variable": ({}, lambda cluster, number: (cluster.put(f"x={number}"), cluster.write("x", f"w{number}"))),
    "acked": (CLIENTS, lambda cluster, number: cluster.until({"client": "app", "acked": f">= {3 * number}"})),
}


@pytest.mark.parametrize("name", ROUNDS)
def test_late_steps_make_no_more_calls_than_early_ones(name):
    head, run_round = ROUNDS[name]
    cluster = Cluster.simulated(1, **head)
    cluster.wait_for_leader()

    def run_rounds(start, stop):
        for number in range(start, stop):
            run_round(cluster, number)

    def count_calls(start, stop):
        with Profile() as profile:
            run_rounds(start, stop)
        return sum(entry.callcount for entry in profile.getstats())

    run_rounds(0, 10)
    early = count_calls(10, 40)
    run_rounds(40, 200)
    assert count_calls(200, 230) < 1.2 * early


def test_fault_is_not_compared_with_faults_that_were_overridden(monkeypatch):
    comparisons = Mock(wraps=ChangeLinks.overrides)
    monkeypatch.setattr(ChangeLinks, "overrides", comparisons)
    cluster = Cluster.simulated(1)
    for number in range(1, 31):
        cluster.link({"from": "n1", "to": "n2", "loss": f"{number}%"})
    assert comparisons.call_count == 30
