"""A step takes the same work, however many steps came before it."""

from unittest.mock import Mock

import pytest

from raftsim.faults.kinds.links import ChangeLinks
from raftsim.scenario import Cluster
from tests.call_count import counted_calls

CLIENTS = {"clients": [{"name": "app", "rate": "500/s"}]}
LINK = {"from": "n1", "to": "n2"}
ROUNDS = {
    "put": ({}, lambda cluster, _: (cluster.put(1), cluster.run("1ms"))),
    "get": ({}, lambda cluster, _: cluster.get("x")),
    "one variable": ({}, lambda cluster, number: (cluster.put(f"x={number}"), cluster.write("x", f"w{number}"))),
    "acked": (CLIENTS, lambda cluster, number: cluster.until({"client": "app", "acked": f">= {3 * number}"})),
    "uncleared link": ({}, lambda cluster, number: cluster.link({**LINK, "delay": f"{1000 + number}us"})),
    "uncleared clog": ({}, lambda cluster, _: cluster.link({**LINK, "clog": "1ms"})),
    "uncleared clock": ({}, lambda cluster, number: cluster.clock({"node": "follower", "rate": 1 + number / 1000})),
    "uncleared slow": ({}, lambda cluster, number: cluster.slow({"node": "n2", "apply": f"{100 + number}us"})),
    "uncleared disk": ({}, lambda cluster, number: cluster.disk({"node": "n2", "slow": 2 + number})),
    "cleared among uncleared": (
        {},
        lambda cluster, number: (
            cluster.clock({"node": "n2", "rate": 1 + number / 1000}),
            cluster.isolate("n2"),
            cluster.heal("all"),
        ),
    ),
}


def run_rounds(cluster, run_round, numbers):
    for number in numbers:
        run_round(cluster, number)


def count_calls(cluster, run_round, numbers):
    with counted_calls() as calls:
        run_rounds(cluster, run_round, numbers)
    return calls.total


@pytest.mark.parametrize("name", ROUNDS)
def test_late_steps_make_no_more_calls_than_early_ones(name):
    head, run_round = ROUNDS[name]
    cluster = Cluster.simulated(1, **head)
    cluster.wait_for_leader()

    run_rounds(cluster, run_round, range(10))
    early = count_calls(cluster, run_round, range(10, 40))
    run_rounds(cluster, run_round, range(40, 200))
    assert count_calls(cluster, run_round, range(200, 230)) < 1.2 * early


def replace_server(cluster, number):
    cluster.join(1)
    cluster.leave(f"n{number + 1}")
    cluster.write("x", str(number))


@pytest.mark.parametrize("tier", ["protocol", "agent"])
def test_servers_that_have_left_add_no_work_to_an_event(tier, request):
    cluster = Cluster.simulated(1, tier=tier)
    request.addfinalizer(cluster.close)

    def calls_while_idle():
        cluster.run("20s")  # The leader stops contacting the servers that it removed.
        return count_calls(cluster, lambda *_: cluster.run("2s", throughout={"leader": "one"}), range(1))

    run_rounds(cluster, replace_server, range(3))
    early = calls_while_idle()
    run_rounds(cluster, replace_server, range(3, 40))
    assert calls_while_idle() < 1.2 * early


def test_new_server_replays_each_entry_with_constant_work():
    """A new server has to receive the whole log, whose configurations grow with each removal."""
    cluster = Cluster.simulated(1)
    cluster.wait_for_leader()
    run_rounds(cluster, replace_server, range(5))
    early_index, early = cluster.commit_index(), count_calls(cluster, replace_server, range(5, 11))
    run_rounds(cluster, replace_server, range(11, 65))
    late_index, late = cluster.commit_index(), count_calls(cluster, replace_server, range(65, 71))
    calls_per_entry = (late - early) / 6 / (late_index - early_index)
    assert calls_per_entry < 250  # It's about 120, and visiting each of an entry's removals would more than double it.


def test_fault_is_not_compared_with_faults_that_were_overridden(monkeypatch):
    comparisons = Mock(wraps=ChangeLinks.overrides)
    monkeypatch.setattr(ChangeLinks, "overrides", comparisons)
    cluster = Cluster.simulated(1)
    for number in range(1, 31):
        cluster.link({"from": "n1", "to": "n2", "loss": f"{number}%"})
    assert comparisons.call_count == 30
