"""This version and the previous release exchange snapshots and backups."""

import asyncio
import base64
import re
import shutil
import signal
from collections.abc import Iterator
from pathlib import Path
from random import Random

import pytest

from raftsim.agent.free_ports import free_ports
from raftsim.client import Client
from tests.compatibility.releases import REPOSITORY, source_of
from tests.compatibility.stored import raftsim
from tests.compatibility.test_rolling_upgrade import PREVIOUS_RELEASE, UpgradedServer
from tests.polling import wait_until

pytestmark = [pytest.mark.live, pytest.mark.upgrade]

VARIABLES = 80  # 4.8 MB in total, and a chunk has at most 1 MiB
COMPACTION = "/v1/raftsim/compaction"


@pytest.fixture
def servers(tmp_path: Path) -> Iterator[list[UpgradedServer]]:
    ports = free_ports("127.0.0.1", 6)
    rpcs = {f"n{number}": f"127.0.0.1:{port}" for number, port in enumerate(ports[:3], 1)}
    servers = [UpgradedServer(tmp_path, name, http, rpcs) for name, http in zip(rpcs, ports[3:], strict=True)]
    yield servers
    for server in servers:
        server.end(signal.SIGKILL)


def items(key: str) -> dict[str, str]:
    return {"value": base64.b64encode(Random(key).randbytes(45_000)).decode()}


def put(server: UpgradedServer, key: str) -> None:
    wait_until(lambda: server.request("PUT", f"/v1/var/{key}", {"Items": items(key)}))


def has(server: UpgradedServer, key: str) -> bool:
    """Return whether the server's own state has the right value for `key`."""
    variable = server.request("GET", f"/v1/var/{key}?stale")
    return variable is not None and variable["Items"] == items(key)


def discard_log(server: UpgradedServer) -> None:
    defaults = server.request("GET", COMPACTION)
    assert server.request("PUT", COMPACTION, {"snapshot_threshold_entries": VARIABLES, "trailing_entries": 0})
    put(server, "trigger")
    wait_until(lambda: server.status().get("snapshot_index"))
    assert server.request("PUT", COMPACTION, defaults)


@pytest.mark.parametrize("direction", ["old to new", "new to old"])
def test_snapshot_crosses_versions(direction: str, servers: list[UpgradedServer], tmp_path: Path) -> None:
    old = source_of(PREVIOUS_RELEASE, tmp_path / "old")
    sender_source, receiver_source = (old, REPOSITORY) if direction == "old to new" else (REPOSITORY, old)
    *senders, receiver = servers  # Either sender may be the leader.
    for sender in senders:
        sender.start(sender_source)
    receiver.start(receiver_source)
    put(senders[0], "first")
    wait_until(lambda: all(has(server, "first") for server in servers))

    receiver.end(signal.SIGKILL)
    keys = [f"missed/{number}" for number in range(VARIABLES)]
    for key in keys:
        put(senders[0], key)
    for sender in senders:
        discard_log(sender)

    receiver.start(receiver_source)
    put(senders[0], "last")
    wait_until(lambda: has(receiver, "last"))
    assert receiver.status()["snapshot_index"] >= VARIABLES
    assert [key for key in keys if not has(receiver, key)] == []


def test_old_release_restores_a_backup_with_sessions_and_a_raised_index(servers, tmp_path: Path) -> None:
    old = source_of(PREVIOUS_RELEASE, tmp_path / "old")
    backup = tmp_path / "backup.snap"

    async def put_and_save_in_a_session(key: str) -> None:
        async with Client([server.rpc for server in servers]) as client:
            await client.put(key, items(key))
            backup.unlink()
            await asyncio.to_thread(snapshot, "save")

    def snapshot(command: str, *flags: str) -> None:
        raftsim("operator", "snapshot", command, f"-address=http://{servers[0].http}", *flags, backup)

    def bootstrap(source: Path, key: str) -> None:
        for number, server in enumerate(servers, 1):
            server.end(signal.SIGKILL)
            shutil.rmtree(tmp_path / f"n{number}", ignore_errors=True)
        for server in servers:
            server.start(source)
        put(servers[0], key)
        wait_until(lambda: all(has(server, key) for server in servers))

    bootstrap(REPOSITORY, "first")
    snapshot("save")
    snapshot("restore", "-min-index=1000")
    asyncio.run(put_and_save_in_a_session("saved"))
    assert re.search(r"Sessions +1 ", raftsim("operator", "snapshot", "inspect", backup))

    bootstrap(old, "replaced")
    snapshot("restore")
    asyncio.run(put_and_save_in_a_session("last"))
    wait_until(lambda: all(has(server, key) for server in servers for key in ("first", "saved", "last")))
    assert not has(servers[0], "replaced")
