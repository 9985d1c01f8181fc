"""Test `raftsim why` on live servers. It must raise no false alarms under load, and must identify a broken server."""

import asyncio
from collections.abc import Callable
from functools import partial
from pathlib import Path

import pytest

from raftsim.api_client.client import Client
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.ops.why.diagnosis import Diagnosis, Health
from raftsim.ops.why.watch import watch
from raftsim.products.servers import Servers
from tests.acceptance.load import until_acked, writers
from tests.agent.processes import raftsim
from tests.polling import wait_until

pytestmark = [pytest.mark.integration, pytest.mark.live]


@pytest.fixture(autouse=True)
def _from_outside(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Hide the cluster's processes from the command, as if the servers ran on other machines."""
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path / "home"))


def why(cluster: LocalCluster, name: str) -> Diagnosis:
    return watch(Servers([Client(f"http://{cluster.nodes[name].plan.http_address}")]))


def summaries(diagnosis: Diagnosis) -> str:
    return " ".join(finding.summary for finding in diagnosis.findings)


def is_healthy(cluster: LocalCluster, name: str) -> bool:
    return why(cluster, name).health is Health.HEALTHY


@pytest.mark.parametrize("calls", [30, pytest.param(100, marks=pytest.mark.soak)])
async def test_no_false_alarms_under_load(cluster: LocalCluster, calls: int) -> None:
    async with writers([node.plan.http_address for node in cluster.nodes.values()], count=8) as load:
        await until_acked(load, 50)
        found = [await asyncio.to_thread(why, cluster, ("n1", "n2", "n3")[call % 3]) for call in range(calls)]
        await until_acked(load, 50)
    assert [summaries(diagnosis) for diagnosis in found if diagnosis.health is not Health.HEALTHY] == []


def test_followers_are_queried_although_the_leader_reports_no_problem(cluster: LocalCluster) -> None:
    wait_until(partial(is_healthy, cluster, "n1"))
    assert len(why(cluster, "n1").seen_from) == len(cluster.nodes)


def test_faulty_server_is_identified(new_cluster: Callable[..., LocalCluster]) -> None:
    cluster = new_cluster(faults=True)
    faults: list[tuple[Callable[[str], str], Callable[[str], object]]] = [
        (cluster.kill, cluster.restart),
        (cluster.pause, cluster.resume),
        (cluster.isolate, lambda _: cluster.heal()),
    ]
    for inject, repair in faults:
        for selector in ("follower", "leader"):
            broken = inject(selector)
            asked = next(name for name in cluster.nodes if name != broken)
            found = why(cluster, asked)
            assert found.health is not Health.HEALTHY
            assert broken in summaries(found)
            repair(broken)
            wait_until(partial(is_healthy, cluster, asked))


def test_cause_is_diagnosed_from_api_alone(new_cluster: Callable[..., LocalCluster]) -> None:
    cluster = new_cluster()
    paused = cluster.pause("follower")
    asked = next(name for name in cluster.nodes if name != paused)
    assert f"{paused} is paused" in summaries(why(cluster, asked))
    cluster.resume(paused)
    wait_until(partial(is_healthy, cluster, asked))

    removed = cluster.kill("follower")
    asked = next(name for name in cluster.nodes if name != removed)
    address = cluster.nodes[removed].plan.rpc_address
    api = {"NOMAD_ADDR": f"http://{cluster.nodes[asked].plan.http_address}"}
    assert raftsim("operator", "raft", "remove-peer", f"-peer-address={address}", env=api).returncode == 0
    cluster.restart(removed)
    diagnosis = why(cluster, removed)
    assert not diagnosis.findings
    assert f"{removed} was removed on request" in diagnosis.advice[0].description
