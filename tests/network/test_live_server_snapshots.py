"""Tests of compaction and snapshots, with complete servers on real sockets and files."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from raftsim.machine.variable_commands import put_command
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import OK, Command
from raftsim.server.storage.data_dir import DataDir
from tests.network.cluster import Cluster, read
from tests.network.helpers import BOUND_S
from tests.polling import eventually

SMALL = NodeSettings(leader_wait_s=10.0, snapshot_threshold_entries=50, trailing_entries=10, snapshot_chunk_bytes=1000)


@pytest.fixture
async def cluster(tmp_path: Path, ports: list[int]) -> AsyncIterator[Cluster]:
    cluster = Cluster(tmp_path, ports)
    cluster.node_settings = SMALL
    yield cluster
    await cluster.stop()


async def write(cluster: Cluster, numbers: range) -> None:
    """Write the keys with these numbers from 30 clients, to all servers in turn.

    On a busy machine a leader can be replaced at any time, so a write is retried until it is acknowledged.
    """
    ids = sorted(cluster.servers)

    async def client(numbers: range) -> None:
        for number in numbers:
            command = Command(put_command("default", f"p/{number % 100}", {"key": str(number)}, None, number))
            kind = ""
            while kind != OK:
                kind = (await cluster.servers[ids[number % len(ids)]].call(command)).kind

    async with asyncio.timeout(BOUND_S):
        await asyncio.gather(*(client(numbers[start::30]) for start in range(30)))


async def newest_snapshots(cluster: Cluster) -> None:
    """Write until no server is due for another snapshot, which it checks after each entry."""

    def is_newest(status: dict[str, Any]) -> bool:
        return bool(status["last_log_index"] - status["snapshot_index"] < SMALL.snapshot_threshold_entries)

    async with asyncio.timeout(BOUND_S):
        while not all(is_newest(server.node.status()) for server in cluster.servers.values()):
            await write(cluster, range(1))


def base_index(path: Path, id: str) -> int:
    data = DataDir.open(path / id, cluster_id="c", server_id=id)
    data.close()
    return data.restored.base_index


@pytest.mark.parametrize(
    "trailing", [{}, {"trailing_entries": 10_240, "trailing_bytes": 1000}], ids=["entries", "bytes"]
)
async def test_lagging_server_catches_up_from_snapshot(cluster: Cluster, trailing: dict[str, int]) -> None:
    cluster.node_settings = replace(SMALL, **trailing)
    await cluster.start()
    leader = await cluster.leader()
    await write(cluster, range(300))
    await cluster.agreed()
    late = min(set(cluster.servers) - {leader})
    await eventually(lambda: cluster.servers[late].node.status()["snapshot_index"] > 0)
    end = cluster.servers[late].node.status()["last_log_index"]
    await cluster.stop(late)
    await write(cluster, range(300, 600))
    others = list(cluster.servers.values())
    await eventually(lambda: all(server.node.status()["snapshot_index"] > end + 10 for server in others))

    cluster.events.clear()
    await cluster.start(late)
    await write(cluster, range(600, 650))  # while it catches up
    await cluster.agreed()
    assert cluster.events.count(f"{late} restore") >= 2  # its own snapshot and the leader's
    assert await read(cluster.servers[late], "p/7", stale=True) == "607"

    # the state is complete after a restart of all servers, with logs of different length
    before = b"".join(cluster.machines[late].snapshot())
    await cluster.stop()
    assert base_index(cluster.path, late) > end
    await cluster.start()
    await cluster.leader()
    await cluster.agreed()
    assert b"".join(cluster.machines[late].snapshot()) == before
    await write(cluster, range(650, 700))
    await cluster.agreed()
    assert cluster.failures == []


async def test_empty_server_catches_up_from_snapshot(cluster: Cluster) -> None:
    """No server has the start of the log anymore."""
    await cluster.start("n1", "n2")
    await cluster.leader()
    await write(cluster, range(200))
    await newest_snapshots(cluster)
    await cluster.start("n3")
    await cluster.agreed()
    assert "n3 restore" in cluster.events  # first an older one, if the newest was taken only now
    assert cluster.failures == []


async def test_restored_entries_are_released_after_startup(cluster: Cluster) -> None:
    await cluster.start()
    await cluster.leader()
    await write(cluster, range(30))
    await cluster.agreed()
    await cluster.stop()
    await cluster.start()
    assert all(data.restored.entries == [] for data in cluster.data.values())


async def test_corrupt_snapshot_stops_sender(cluster: Cluster) -> None:
    await cluster.start("n1", "n2")
    leader = await cluster.leader()
    await write(cluster, range(200))
    await newest_snapshots(cluster)
    snapshot = max((cluster.path / leader / "raft" / "snapshots").glob("*.snap"))
    content = bytearray(snapshot.read_bytes())
    content[len(content) // 2] ^= 1
    snapshot.write_bytes(content)
    await cluster.start("n3")
    await eventually(lambda: cluster.failures)
    ((failed, why),) = cluster.failures
    assert failed == leader
    assert why.startswith(f"{snapshot}: corrupt at offset ")


async def test_snapshot_corrupted_during_startup_stops_server(cluster: Cluster) -> None:
    await cluster.start("n1", "n2")
    await cluster.leader()
    await write(cluster, range(200))
    await cluster.agreed()
    await cluster.stop()
    server = cluster.make("n1")  # all checksums have been verified at this point
    snapshot = max((cluster.path / "n1" / "raft" / "snapshots").glob("*.snap"))
    snapshot.write_bytes(snapshot.read_bytes()[:-1])
    await server.start()
    ((failed, why),) = cluster.failures
    assert failed == "n1"
    assert why.startswith(f"{snapshot}: corrupt at offset ")
    await server.stop()
