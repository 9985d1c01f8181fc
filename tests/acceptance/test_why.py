"""`raftsim why` about real servers: no alarm under load, and the broken server by its name after a fault."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial
from pathlib import Path

import pytest
from raftsim.ops.why.collect_status import look
from raftsim.ops.why.status_verdict import Verdict

from raftsim.api_client.client import Client
from raftsim.local_cluster.cluster import LocalCluster
from tests.acceptance.load import until_acked, writers
from tests.agent.processes import raftsim, wait_until

pytestmark = [pytest.mark.live, pytest.mark.slow]


@pytest.fixture(autouse=True)
def _from_outside(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The command does not know the processes of the cluster, as with servers on other machines."""
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path / "home"))


def why(cluster: LocalCluster, name: str) -> Verdict:
    return look(Client(f"http://{cluster.nodes[name].plan.http_address}"))[1]


def is_well(cluster: LocalCluster, name: str) -> bool:
    return why(cluster, name).ok


@pytest.mark.parametrize("calls", [30, pytest.param(100, marks=pytest.mark.soak)])
async def test_no_alarm_under_load(cluster: LocalCluster, calls: int) -> None:
    async with writers([node.plan.http_address for node in cluster.nodes.values()], count=8) as load:
        await until_acked(load, 50)
        found = [await asyncio.to_thread(why, cluster, ("n1", "n2", "n3")[call % 3]) for call in range(calls)]
        await until_acked(load, 50)
    assert [verdict for verdict in found if not verdict.ok] == []


def test_a_broken_server_is_named(new_cluster: Callable[..., LocalCluster]) -> None:
    cluster = new_cluster(faults=True)
    faults: list[tuple[Callable[[str], str], Callable[[str], object]]] = [
        (cluster.kill, cluster.restart),
        (cluster.pause, cluster.resume),
        (cluster.isolate, lambda _: cluster.heal()),
    ]
    for breaks, mends in faults:
        for selector in ("follower", "leader"):
            broken = breaks(selector)
            asked = next(name for name in cluster.nodes if name != broken)
            found = why(cluster, asked)
            assert not found.ok
            assert broken in found.text
            mends(broken)
            wait_until(partial(is_well, cluster, asked))


def test_the_cause_is_known_without_the_processes(new_cluster: Callable[..., LocalCluster]) -> None:
    cluster = new_cluster()
    frozen = cluster.pause("follower")
    asked = next(name for name in cluster.nodes if name != frozen)
    assert f"{frozen} runs, but does not answer: continue or restart its process" in why(cluster, asked).text
    cluster.resume(frozen)
    wait_until(partial(is_well, cluster, asked))

    removed = cluster.kill("follower")
    asked = next(name for name in cluster.nodes if name != removed)
    address = cluster.nodes[removed].plan.rpc_address
    api = {"NOMAD_ADDR": f"http://{cluster.nodes[asked].plan.http_address}"}
    assert raftsim("operator", "raft", "remove-peer", f"-peer-address={address}", env=api).returncode == 0
    cluster.restart(removed)
    assert f"{removed} is no member of the cluster: it was removed. Add it" in why(cluster, removed).text
