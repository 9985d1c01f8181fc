"""A release before the previous one is rejected as a peer, and its cluster is upgraded by stopping every server."""

import asyncio
import os
import signal
import subprocess
import sys

import pytest

from raftsim.client import Client
from tests.agent.processes import PATIENCE_S
from tests.compatibility.releases import RELEASE_COMMITS, REPOSITORY, source_of
from tests.compatibility.test_rolling_upgrade import create_servers
from tests.polling import wait_until

pytestmark = [pytest.mark.live, pytest.mark.upgrade]

LAST_WITH_UNBOUND_SESSIONS = "26c18acb"  # It doesn't announce its restores either.
RELEASE_0_5_0 = "2bd6d195"  # It has the same peer protocol as 0.6.0.
UPGRADE_STEP = "Upgrade every server to 0.6.0 first, or stop all servers"

PUT_IN_A_SESSION = """
import asyncio, sys
from raftsim.client import Client

async def main():
    async with Client([sys.argv[1]]) as client:
        await client.put(sys.argv[2], {"value": "old"})

asyncio.run(main())
"""


def releases(*, default):
    return [pytest.param(commit, marks=() if commit == default else pytest.mark.soak) for commit in RELEASE_COMMITS]


@pytest.fixture
def servers(tmp_path):
    servers = create_servers(tmp_path, size=3, rejoins=True)
    yield servers
    for server in servers:
        server.end(signal.SIGKILL)


def start(servers, source):
    for server in servers:
        server.start(source)
    wait_until(lambda: all(server.status()["leader"] for server in servers))


def paths(server):
    return {variable["Path"] for variable in server.request("GET", "/v1/vars?stale") or ()}


@pytest.mark.parametrize("commit", releases(default=LAST_WITH_UNBOUND_SESSIONS))
def test_cluster_keeps_its_data_and_takes_a_write_after_a_full_stop(commit, servers, tmp_path):
    old = source_of(commit, tmp_path / "old")
    first = servers[0]

    def run_old(*words):
        environment = os.environ | {"PYTHONPATH": str(old), "NOMAD_ADDR": f"http://{first.http}"}
        subprocess.run([sys.executable, *words], env=environment, cwd=tmp_path, check=True, timeout=PATIENCE_S)

    async def put_in_a_session():
        async with Client([first.rpc]) as client:
            await client.put("upgraded", {"value": "new"})

    start(servers, old)
    run_old("-c", PUT_IN_A_SESSION, first.rpc, "saved")
    run_old("-m", "raftsim", "operator", "snapshot", "save", "backup.snap")
    assert first.request("PUT", "/v1/var/undone", {"Items": {"value": "old"}})
    run_old("-m", "raftsim", "operator", "snapshot", "restore", "backup.snap")
    run_old("-c", PUT_IN_A_SESSION, first.rpc, "restored")
    variables, cluster_id = first.request("GET", "/v1/vars"), first.status()["cluster_id"]
    for server in servers:
        server.end(signal.SIGKILL)

    start(servers, REPOSITORY)
    assert (first.request("GET", "/v1/vars"), first.status()["cluster_id"]) == (variables, cluster_id)
    asyncio.run(put_in_a_session())
    wait_until(lambda: all(paths(server) == {"saved", "restored", "upgraded"} for server in servers))


@pytest.mark.parametrize("commit", releases(default=RELEASE_0_5_0)[:-1])
def test_server_that_skips_the_previous_release_is_told_how_to_upgrade(commit, servers, tmp_path):
    upgraded, *others = servers
    start(servers, source_of(commit, tmp_path / "old"))
    upgraded.end(signal.SIGTERM)
    upgraded.start(REPOSITORY)
    upgraded.process.wait_for(UPGRADE_STEP)
    wait_until(lambda: others[0].request("PUT", "/v1/var/key", {"Items": {"value": "old"}}))
    assert upgraded.status()["leader"] is None

    for server in others:
        server.end(signal.SIGTERM)
    start(others, REPOSITORY)
    wait_until(lambda: paths(upgraded) == {"key"})
