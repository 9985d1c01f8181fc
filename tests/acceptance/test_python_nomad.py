"""python-nomad, a client library for Nomad, reads and changes the cluster."""

from collections.abc import Callable
from functools import partial

import nomad
import pytest
from nomad.api.exceptions import (
    BadRequestNomadException,
    BaseNomadException,
    URLNotFoundNomadException,
    VariableConflict,
)

from raftsim.local_cluster.cluster import LocalCluster
from tests.cli.terminal import run
from tests.polling import wait_until

pytestmark = pytest.mark.live


def client(cluster: LocalCluster, name: str) -> nomad.Nomad:
    plan = cluster.nodes[name].plan
    return nomad.Nomad(address=f"http://{plan.http_address}", timeout=10)


def test_configuration_is_the_same_on_every_server(shared_cluster: LocalCluster) -> None:
    rpc = {node.plan.rpc_address for node in shared_cluster.nodes.values()}
    answers = [client(shared_cluster, name).operator.get_configuration() for name in shared_cluster.nodes]
    assert answers[0] == answers[1] == answers[2]
    assert {server["Address"] for server in answers[0]["Servers"]} == rpc
    assert {server["ID"] for server in answers[0]["Servers"]} == rpc
    assert {server["Node"] for server in answers[0]["Servers"]} == {"n1.global", "n2.global", "n3.global"}
    assert [server["Leader"] for server in answers[0]["Servers"]].count(True) == 1


def test_status_reports_leader_and_peers(shared_cluster: LocalCluster) -> None:
    leader = shared_cluster.select("leader").plan.rpc_address
    for name in shared_cluster.nodes:
        assert client(shared_cluster, name).status.leader.get_leader() == leader
        assert len(client(shared_cluster, name).status.peers.get_peers()) == 3


def test_remove_follower_through_another_follower(cluster: LocalCluster) -> None:
    leader = cluster.select("leader").plan.name
    gone, asked = [name for name in cluster.nodes if name != leader]
    before = client(cluster, asked).operator.get_configuration()
    assert client(cluster, asked).operator.delete_peer(cluster.nodes[gone].plan.rpc_address)
    after = client(cluster, leader).operator.get_configuration()
    assert after["Index"] > before["Index"]
    assert len(after["Servers"]) == 2
    assert cluster.select("leader").plan.name == leader


@pytest.mark.unforked
def test_remove_leader(cluster: LocalCluster) -> None:
    leader = cluster.select("leader").plan
    asked = next(name for name in cluster.nodes if name != leader.name)
    assert client(cluster, asked).operator.delete_peer(leader.rpc_address)
    servers = client(cluster, asked).operator.get_configuration()["Servers"]
    assert leader.rpc_address not in {server["Address"] for server in servers}
    assert len(servers) == 2


def test_removing_unknown_peer_fails(shared_cluster: LocalCluster) -> None:
    with pytest.raises(BaseNomadException, match="was not found in the Raft configuration"):
        client(shared_cluster, "n1").operator.delete_peer("127.0.0.1:1")


def test_variables_lifecycle(shared_cluster: LocalCluster) -> None:
    first, second = client(shared_cluster, "n1"), client(shared_cluster, "n2")
    created = first.variable.create_variable("app/db", {"Items": {"user": "u", "password": "p"}})
    assert second.variable.get_variable("app/db")["Items"] == {"user": "u", "password": "p"}
    with pytest.raises(VariableConflict):
        second.variable.create_variable("app/db", {"Items": {"user": "x"}}, cas=0)
    second.variable.create_variable("app/db", {"Items": {"user": "v"}}, cas=created["ModifyIndex"])
    assert [variable["Path"] for variable in first.variables.get_variables("app/")] == ["app/db"]
    assert first.variable.delete_variable("app/db").ok
    with pytest.raises(URLNotFoundNomadException):
        second.variable.get_variable("app/db")


def test_protocol_3_uses_uuids_and_allows_removal_by_address(new_cluster: Callable[..., LocalCluster]) -> None:
    """A peer is still removed by its address: python-nomad sends nothing else."""
    cluster = new_cluster(raft_protocol=3)
    for server in client(cluster, "n1").operator.get_configuration()["Servers"]:
        assert len(server["ID"]) == 36
        assert server["RaftProtocol"] == "3"
    leader = cluster.select("leader").plan
    assert client(cluster, "n1").operator.delete_peer(leader.rpc_address)


def test_autopilot_configuration_promotion_and_health(
    new_cluster: Callable[..., LocalCluster],
) -> None:
    cluster = new_cluster(autopilot=True)
    operator = client(cluster, "n2").operator

    def is_healthy() -> bool:
        try:
            return bool(operator.request("autopilot", "health", method="get").json()["Healthy"])
        except BaseNomadException:
            return False

    config = operator.request("autopilot", "configuration", method="get").json()
    assert (config["CleanupDeadServers"], config["ServerStabilizationTime"]) == (True, "10s")
    eager, cas = {**config, "ServerStabilizationTime": "0s"}, {"cas": config["ModifyIndex"]}
    put = partial(operator.request, "autopilot", "configuration", method="put", json=eager)
    assert put(params=dict(cas)).json() is True
    assert put(params=dict(cas)).json() is False
    with pytest.raises(BadRequestNomadException, match="missing unit in duration"):
        operator.request("autopilot", "configuration", method="put", json={"LastContactThreshold": "5"})
    wait_until(is_healthy)

    added = cluster.add().rpc_address
    leader = f"http://{cluster.select('leader').plan.http_address}"
    assert run("operator", "raft", "add-peer", f"-peer-address={added}", NOMAD_ADDR=leader).code == 0
    wait_until(lambda: added in {s["Address"] for s in operator.get_configuration()["Servers"] if s["Voter"]})

    cluster.kill("n4")
    wait_until(lambda: not is_healthy())
    with pytest.raises(BaseNomadException, match='"Healthy":false'):
        operator.request("autopilot", "health", method="get")
