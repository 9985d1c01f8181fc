"""An upgrade under load: servers of the previous release and of this one are one cluster, and lose nothing."""

import asyncio
import json
import os
import re
import signal
import sys
import urllib.error
import urllib.request
from collections import Counter
from contextlib import AsyncExitStack
from itertools import cycle, pairwise
from pathlib import Path
from typing import Any

import pytest

from raftsim.agent.free_ports import free_ports
from raftsim.http.nomad_version import semantic_version
from raftsim.sim.workload import Mix, with_values
from tests.acceptance.historians import PATIENT, Historian, check_history, historian, until_all_succeed, work_beside
from tests.agent.processes import PATIENCE_S, Running
from tests.compatibility.releases import RELEASE_COMMITS, REPOSITORY, source_of
from tests.polling import wait_until

*OLDER_RELEASES, PREVIOUS_RELEASE = RELEASE_COMMITS
WRITERS = 16
MIX = Mix("upgrade/", keys=60, gets=2, puts=8)  # Many keys keep per-key concurrency low enough to check.
BETWEEN = 300  # operations between two changes
SIGNALS = cycle([signal.SIGTERM, signal.SIGKILL])


class UpgradedServer:
    """A server that can run from the source of any release."""

    def __init__(self, directory: Path, name: str, http: int, rpcs: dict[str, str], *, rejoins: bool = False) -> None:
        self.rpc = rpcs[name]
        self.http = f"127.0.0.1:{http}"
        self.process: Running | None = None
        self._config = directory / f"{name}.json"
        document = {
            "name": name,
            "data_dir": str(directory / name),
            "ports": {"http": http, "rpc": int(self.rpc.split(":")[1])},
            "server": {"enabled": True, "bootstrap_expect": len(rpcs)},
            "raftsim": {"servers": [{"name": name, "address": address} for name, address in rpcs.items()]},
        }
        if rejoins:
            document["server"]["server_join"] = {"retry_join": list(rpcs.values()), "retry_interval": "1s"}
        self._config.write_text(json.dumps(document))

    def start(self, source: Path) -> None:
        command = [sys.executable, "-m", "raftsim", "agent", f"-config={self._config}"]
        environment = os.environ | {"PYTHONPATH": str(source)}
        self.process = Running(command, {"env": environment, "cwd": self._config.parent})

    def end(self, number: signal.Signals) -> None:
        if self.process is not None:
            self.process.end(number)
            assert self.process.process.stdout is not None
            self.process.process.stdout.close()
            self.process = None

    def request(self, method: str, path: str, body: object = None) -> Any:
        """The JSON response; None if the server does not respond or refuses."""
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"http://{self.http}{path}", data, method=method)
        try:
            with urllib.request.urlopen(request, timeout=PATIENCE_S) as response:
                return json.loads(response.read() or "{}")
        except urllib.error.HTTPError as refusal:
            refusal.close()
            return None
        except OSError:
            return None

    def build(self, address: str) -> str:
        """The release of the member at this address, as this server knows it."""
        members = (self.request("GET", "/v1/agent/members") or {"Members": []})["Members"]
        builds = [member["Tags"]["build"] for member in members if f"{member['Addr']}:{member['Port']}" == address]
        return semantic_version(builds[0]) if builds else ""

    def status(self) -> dict[str, Any]:
        return self.request("GET", "/v1/raftsim/status") or {"role": "", "leader": None, "applied_index": -1}


def upgrade(servers: list[UpgradedServer], old: Path, new: Path, clients: list[Historian]) -> None:
    """The last server changes between both releases, and leads in each of them. Then the others follow."""
    *others, moving = servers
    changes = [(moving, source) for source in (new, old, new, old, new)] + [(server, new) for server in others]
    restart_with(changes, servers, clients)


def upgrade_with_removals(servers, _old, new, clients):
    """Halfway through, a leader of each release removes a running server of the other release."""
    first, second, third, upgraded, outdated = servers
    members = [first, second, third]
    restart_with([(upgraded, new), (first, new)], servers, clients)
    remove(first, outdated, servers)
    remove(second, upgraded, servers)
    restart_with([(second, new), (third, new)], members, clients)
    assert peers_of(third) == {member.rpc for member in members}


def remove(leader, server, servers):
    """Make `leader` the leader, and have it remove `server`."""
    path = f"/v1/operator/raft/peer?address={server.rpc}"

    def try_to_remove():
        if leads(leader, servers):
            leader.request("DELETE", path)
        return server.rpc not in peers_of(leader)

    wait_until(try_to_remove)


def peers_of(server):
    return {peer["address"] for peer in server.status()["configuration"]["servers"]}


def restart_with(changes, servers, clients):
    """Restart each server with its source, and make it the leader."""
    for server, source in changes:
        wait_for_operations(clients)
        server.end(next(SIGNALS))
        wait_for_operations(clients)
        applied = max(other.status()["applied_index"] for other in servers if other is not server)
        server.start(source)
        wait_until(lambda server=server, applied=applied: server.status()["applied_index"] >= applied)
        wait_until(lambda server=server: leads(server, servers))
        version = version_of(source)
        wait_until(lambda server=server, version=version: {each.build(server.rpc) for each in servers} == {version})
    wait_for_operations(clients)


def version_of(source: Path) -> str:
    found = re.search(r'__version__ = "(.+)"', (source / "raftsim/__init__.py").read_text())
    assert found is not None
    return semantic_version(found[1])


def leads(server: UpgradedServer, servers: list[UpgradedServer]) -> bool:
    """Whether this server leads. If not, ask the leader to hand over."""
    if server.status()["role"] == "leader":
        return True
    for other in servers:
        if other.status()["role"] == "leader":
            other.request("PUT", f"/v1/operator/raft/transfer-leadership?address={server.rpc}")
    return False


def wait_for_operations(clients: list[Historian]) -> None:
    def done() -> int:
        return sum(client.outcomes["ok"] for client in clients)

    before = done()
    wait_until(lambda: done() >= before + BETWEEN)


@pytest.mark.live
@pytest.mark.upgrade
@pytest.mark.timeout(1_200)
async def test_upgrade_under_load_loses_no_writes(tmp_path: Path) -> None:
    await check_under_load(upgrade, tmp_path, size=3, rejoins=False)


@pytest.mark.live
@pytest.mark.upgrade
@pytest.mark.timeout(1_200)
async def test_removals_during_an_upgrade_lose_no_writes_and_stay_in_effect(tmp_path):
    await check_under_load(upgrade_with_removals, tmp_path, size=5, rejoins=True)


@pytest.mark.live
@pytest.mark.upgrade
def test_restore_through_an_upgraded_follower_continues_above_another_cluster(tmp_path):
    (tmp_path / "other").mkdir()
    (other,) = create_servers(tmp_path / "other", size=1, rejoins=False)
    old = source_of(PREVIOUS_RELEASE, tmp_path / "old")
    item = {"Items": {"k": "v"}}
    try:
        other.start(old)
        wait_until(lambda: other.request("PUT", "/v1/var/key", item))
        with urllib.request.urlopen(f"http://{other.http}/v1/operator/snapshot", timeout=PATIENCE_S) as response:
            archive = response.read()
        issued = max(other.request("PUT", "/v1/var/key", item)["ModifyIndex"] for _ in range(50))
    finally:
        other.end(signal.SIGKILL)
    leader, follower = servers = create_servers(tmp_path, size=2, rejoins=False)
    try:
        leader.start(old)
        follower.start(REPOSITORY)
        wait_until(lambda: leads(leader, servers) and follower.request("PUT", "/v1/var/key", item))
        urllib.request.urlopen(f"http://{follower.http}/v1/operator/snapshot", archive, PATIENCE_S).close()
        for server in servers:
            assert issued < server.request("GET", "/v1/var/key")["ModifyIndex"] < 2**53
    finally:
        for server in servers:
            server.end(signal.SIGKILL)


def create_servers(directory, *, size, rejoins):
    ports = free_ports("127.0.0.1", 2 * size)
    rpcs = {f"n{number}": f"127.0.0.1:{port}" for number, port in enumerate(ports[:size], 1)}
    return [
        UpgradedServer(directory, name, http, rpcs, rejoins=rejoins)
        for name, http in zip(rpcs, ports[size:], strict=True)
    ]


async def check_under_load(procedure, tmp_path, *, size, rejoins):
    old = source_of(PREVIOUS_RELEASE, tmp_path / "old")
    servers = create_servers(tmp_path, size=size, rejoins=rejoins)
    try:
        for server in servers:
            server.start(old)
        await asyncio.to_thread(wait_until, lambda: servers[0].status()["leader"])
        async with AsyncExitStack() as stack:
            addresses = [server.rpc for server in servers]
            clients = [await historian(stack, addresses, f"c{n}", PATIENT, [MIX], seed=1) for n in range(WRITERS)]
            async with asyncio.TaskGroup() as tasks:
                changes = tasks.create_task(asyncio.to_thread(procedure, servers, old, REPOSITORY, clients))
                for client in clients:
                    tasks.create_task(work_beside(changes, client))
            await until_all_succeed(clients, f"{MIX.prefix}last", PATIENCE_S)
            reader = await historian(stack, addresses, "reader", PATIENT, [MIX], seed=1)
            for key in (*MIX.names(), f"{MIX.prefix}last"):
                assert await reader.get(key), f"{key} cannot be read"
    finally:
        for server in servers:
            server.end(signal.SIGKILL)
    history = with_values(operation for client in (*clients, reader) for operation in client.history)
    problems, verdicts = check_history(history, reader)
    writes = [operation for operation in history if operation.function != "get"]
    answered = sorted(operation.returned for operation in writes if operation.returned is not None)
    outcomes = sum((client.outcomes for client in clients), Counter[str]())
    report = {
        "writes acknowledged": len(answered),
        "unknown": len(writes) - len(answered),
        "refused": outcomes["refused"],
        "longest pause": f"{max(after - before for before, after in pairwise(answered)):.2f} s",
    }
    print(json.dumps(report | verdicts))  # noqa: T201 - shown with -rP
    assert problems == []
