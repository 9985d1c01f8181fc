"""A default simulated cluster makes the same safety checks as agents do."""

import json

import pytest

from raftsim.scenario import Cluster
from raftsim.scenario.model.operator_calls import Call


@pytest.fixture(params=["protocol", "agent"])
def cluster(request):
    with Cluster.launch(seed=1, tier=request.param, cluster={"leader": "n1"}) as cluster:
        cluster.until({"converged": True})
        yield cluster


def send(cluster, name, call):
    target = cluster._context.target
    ticket = target.call(name, call)
    assert target.wait(lambda: ticket.reply is not None, 30)
    return json.loads(ticket.reply.content)


def tolerance(cluster):
    return cluster.status("n1")["autopilot"]["failure_tolerance"]


def test_leader_stays_if_its_successors_cannot_reach_each_other(cluster):
    cluster.partition([["n1", "n2"], ["n1", "n3"]])
    assert cluster.remove_peer("n1", within="20s").kind == "refused"
    assert cluster.write("key", "value").kind == "ok"


def test_broken_link_between_followers_lowers_the_failure_tolerance(cluster):
    cluster.partition([["n1", "n2"], ["n1", "n3"]])
    cluster.run("5s")
    assert tolerance(cluster) == 0


def test_listing_the_members_does_not_lower_the_failure_tolerance(cluster):
    cluster.run("5s")
    send(cluster, "n1", Call("GET", "/v1/agent/members"))
    assert tolerance(cluster) == 1


@pytest.mark.parametrize(("via", "other"), [("n1", "n3"), ("n3", "n1")])
def test_server_that_missed_a_recovery_cannot_join(cluster, via, other):
    cluster.stop("all")
    cluster.peers_json({"node": ["n1", "n2"], "voters": ["n1", "n2"]})
    cluster.restart("all")
    cluster.run("5s")
    address = cluster._context.target.address(other)
    response = send(cluster, via, Call("PUT", f"/v1/agent/join?address={address}"))
    assert response["num_joined"] == 0
    assert "recover" in response["error"]
    assert len(cluster.status("n1")["configuration"]["servers"]) == 2
