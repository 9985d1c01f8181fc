"""Steps allow for the ways in which a real product differs from raftsim. Simulated servers stand in for its servers."""

from math import inf
from types import SimpleNamespace

import pytest

from raftsim.raft.roles import LEARNER
from raftsim.scenario import Cluster, Ended
from raftsim.scenario.model.operator_calls import Reply, change_members, remove_peer
from raftsim.scenario.steps.run_context import RunContext
from tests.scenario.live.stub_programs import programs, scenario_on

__all__ = ["programs"]
pytestmark = pytest.mark.linux

RE_ADDED = "re-added n3, as it does while gossip reports a server as alive"


@pytest.fixture
def output():
    return []


@pytest.fixture
def cluster_on(programs, monkeypatch, output):
    def create(product):
        cluster = Cluster.simulated(1, lambda line: output.append(line.text), cluster={"leader": "n1"})
        cluster.until({"converged": True})
        cluster._context.product = scenario_on(programs / product).cluster.product
        monkeypatch.setattr(RunContext, "runs_product", True)
        return cluster

    return create


def complete_unobserved(target, request):
    """Send a request to the leader and wait for it, without the knowledge of the steps."""
    ticket = type(target).call(target, "n1", request)
    assert target.wait(lambda: ticket.reply is not None, 10.0)
    assert ticket.reply.outcome == "ok"
    return ticket


def re_add(target):
    complete_unobserved(target, change_members([(LEARNER, target.ids["n3"], target.address("n3"))]))


def undo_removals_between_polls(cluster, monkeypatch, also_remove=None):
    """Make the leader add n3 back before a step can observe a configuration without it."""
    target = cluster._context.target

    def remove_and_add(_, request):
        if also_remove:
            complete_unobserved(target, remove_peer(target.ids[also_remove]))
        ticket = complete_unobserved(target, request)
        re_add(target)
        return ticket

    monkeypatch.setattr(target, "call", remove_and_add)


@pytest.mark.parametrize("product", ["nomad", "consul"])
@pytest.mark.parametrize("role", ["voter", "non-voter"])
def test_remove_reports_that_the_leader_added_the_server_back(cluster_on, monkeypatch, output, product, role):
    cluster = cluster_on(product)
    if role == "non-voter":
        cluster.demote("n3")
    cluster.crash("n3")
    undo_removals_between_polls(cluster, monkeypatch)
    cluster.remove("n3")
    assert output[-2:] == ["removed n3 via n1 (outcome: ok)", f"{product.title()} {RE_ADDED}"]
    assert cluster.configuration().non_voters == ("n3",)
    cluster.until({"leader": "one", "voters": 2})
    cluster.put(1)
    cluster.verify()


def test_addition_after_the_remove_step_is_reported_once(cluster_on, output):
    cluster = cluster_on("consul")
    cluster.crash("n3")
    cluster.remove("n3")
    re_add(cluster._context.target)
    cluster.put(1)
    assert output.count(f"Consul {RE_ADDED}") == 1


def test_addition_is_reported_if_another_server_is_removed_during_the_step(cluster_on, monkeypatch, output):
    cluster = cluster_on("consul")
    cluster.join(1)
    cluster.crash("n3")
    undo_removals_between_polls(cluster, monkeypatch, also_remove="n4")
    cluster.remove("n3")
    assert output.count(f"Consul {RE_ADDED}") == 1


@pytest.mark.parametrize(("verb", "argument"), [("join", {"ids": ["n3"]}), ("change", {"n3": "non-voter"})])
def test_requested_addition_is_not_attributed_to_the_product(cluster_on, output, verb, argument):
    cluster = cluster_on("consul")
    cluster.crash("n3")
    cluster.remove("n3")
    getattr(cluster, verb)(argument)
    cluster.put(1)
    assert "n3" in cluster.configuration().members
    assert not any("re-added" in line for line in output)


def test_remove_fails_if_the_server_keeps_its_vote_after_an_ok_response(cluster_on, monkeypatch):
    cluster = cluster_on("consul")
    monkeypatch.setattr(cluster._context.target, "call", lambda *_: SimpleNamespace(reply=Reply(200, b"", "ok")))
    with pytest.raises(Ended, match="no server confirmed the removal of n3"):
        cluster.remove("n3")


@pytest.mark.parametrize("product", ["vault", "etcd"])
def test_remove_fails_if_another_product_adds_the_server_back(cluster_on, monkeypatch, product):
    cluster = cluster_on(product)
    cluster.crash("n3")
    undo_removals_between_polls(cluster, monkeypatch)
    with pytest.raises(Ended, match="remove n3 via n1 didn't complete"):
        cluster.remove("n3")


@pytest.mark.parametrize("server", ["n1", "n3"])
def test_later_steps_see_a_removal_that_lasts(cluster_on, output, server):
    cluster = cluster_on("consul")
    cluster.remove(server)
    assert server not in cluster.configuration().members
    assert not any("re-added" in line for line in output)


@pytest.mark.parametrize(
    ("product", "checks_later_reads"), [("nomad", False), ("vault", False), ("consul", True), ("etcd", True)]
)
def test_pause_only_excuses_stale_reads_on_products_with_lease_reads(cluster_on, product, checks_later_reads):
    cluster = cluster_on(product)
    cluster.pause("leader")
    assert (cluster._context.requests.guaranteed_until == inf) == checks_later_reads
