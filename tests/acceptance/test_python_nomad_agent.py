"""python-nomad, a client library for Nomad, reads the state of agents and of their members."""

import asyncio
from collections.abc import Callable, Mapping
from typing import Any

import pytest
from nomad.api.exceptions import BaseNomadException

from raftsim.local_cluster.cluster import LocalCluster
from tests.acceptance.test_python_nomad import client
from tests.polling import wait_until

pytestmark = pytest.mark.live


def statuses(cluster: LocalCluster, asked: str) -> dict[str, str]:
    return {member["Name"]: member["Status"] for member in client(cluster, asked).agent.get_members()["Members"]}


async def wait_for_statuses(wanted: Callable[[], Mapping[str, str]], expected: Mapping[str, str]) -> None:
    await asyncio.to_thread(wait_until, lambda: wanted() == expected)


def test_agent_self_regions_and_nodes(shared_cluster: LocalCluster) -> None:
    for name, node in shared_cluster.nodes.items():
        about = client(shared_cluster, name).agent.get_agent()
        assert about["member"]["Name"] == f"{name}.global"
        assert client(shared_cluster, name).agent.get_members()["Members"][0]["Name"] == f"{name}.global"
        assert about["config"]["Ports"]["HTTP"] == node.plan.http_port
        assert about["config"]["NodeName"] == name
        assert about["stats"]["serf"]["members"] == "3"
        assert client(shared_cluster, name).regions.get_regions() == ["global"]
        assert client(shared_cluster, name).nodes.get_nodes() == []
    assert client(shared_cluster, "n1").system.initiate_garbage_collection()
    with pytest.raises(BaseNomadException, match="Invalid method"):
        client(shared_cluster, "n1").agent.get_servers()


async def test_metrics_include_raft_gauges(shared_cluster: LocalCluster) -> None:
    leader = client(shared_cluster, shared_cluster.select("leader").plan.name)
    leader.variable.create_variable("app/db", {"Items": {"user": "u"}})

    def complete_metrics() -> dict[str, dict[str, Any]]:
        found = leader.metrics.get_metrics()
        metrics = {number["Name"]: number for kind in ("Counters", "Gauges", "Samples") for number in found[kind]}
        return metrics if "nomad.raft.leader.lastContact" in metrics else {}

    metrics = await asyncio.to_thread(wait_until, complete_metrics)
    assert metrics["nomad.raft.lastIndex"]["Value"] >= metrics["nomad.raft.appliedIndex"]["Value"] > 0
    assert metrics["nomad.raft.peers"]["Value"] == 3
    assert metrics["nomad.nomad.agent.http.connections"]["Value"] >= 1


async def test_member_status_tracks_failure_and_recovery(cluster: LocalCluster) -> None:
    alive = {f"{name}.global": "alive" for name in cluster.nodes}
    leader = cluster.select("leader").plan.name
    asked, broken = [name for name in cluster.nodes if name != leader]  # followers exchange no other messages
    for inject, repair in ((cluster.kill, cluster.restart), (cluster.pause, cluster.resume)):
        await wait_for_statuses(lambda: statuses(cluster, asked), alive)
        inject(broken)
        await wait_for_statuses(lambda: statuses(cluster, asked), {**alive, f"{broken}.global": "failed"})
        repair(broken)
        await wait_for_statuses(lambda: statuses(cluster, asked), alive)


async def test_removed_dead_member_has_status_left(cluster: LocalCluster) -> None:
    leader = cluster.select("leader").plan.name
    gone, asked = [name for name in cluster.nodes if name != leader]
    cluster.kill(gone)
    assert client(cluster, asked).operator.delete_peer(cluster.nodes[gone].plan.rpc_address)
    wanted = {f"{name}.global": "left" if name == gone else "alive" for name in cluster.nodes}
    await wait_for_statuses(lambda: statuses(cluster, asked), wanted)
