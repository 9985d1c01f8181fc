"""Live agents with `server.encrypt`: servers without the key can't join, and a running cluster can adopt a key."""

import asyncio
import json
import signal
import stat
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from raftsim.agent.config_values import new_gossip_key
from raftsim.client import Client
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from tests.agent.machines import Machines
from tests.agent.processes import raftsim, running
from tests.polling import wait_until

pytestmark = pytest.mark.live


def test_server_without_the_key_gets_no_state(tmp_path: Path) -> None:
    machines = Machines(tmp_path, 3)
    key = f"-encrypt={new_gossip_key()}"
    with (
        running(*machines.agent(1, expect=1, acl={"enabled": True}), key) as member,
        running(*machines.agent(2)) as stranger,
        running(*machines.agent(3), key),
    ):
        member.wait_for("entering leader state")
        stranger.wait_for("started!")
        address = {"NOMAD_ADDR": f"http://{machines.http[0]}"}
        token = raftsim("acl", "bootstrap", "-t", "{{.SecretID}}", env=address).stdout.strip()
        assert "403" in raftsim("server", "join", machines.rpc[2], env=address).stderr
        address["NOMAD_TOKEN"] = token
        refused = raftsim("server", "join", machines.rpc[1], env=address)
        assert refused.returncode == 1
        assert "has a key (server.encrypt)" in refused.stderr
        assert raftsim("server", "join", machines.rpc[2], env=address).returncode == 0
        wait_until(lambda: len(machines.addresses(3)) == 2)
        assert machines.rpc[1] not in machines.addresses(3)
    assert not list((tmp_path / "n2").rglob("*.snap"))


@pytest.mark.integration
def test_running_cluster_adopts_a_key_one_server_at_a_time(tmp_path: Path) -> None:
    machines = Machines(tmp_path, 3)
    key = f"-encrypt={new_gossip_key()}"
    with ExitStack() as stack:

        def start(number: int, *options: str, **settings: Any) -> Any:
            return stack.enter_context(running(*machines.agent(number, 1, 2, 3, expect=3, **settings), *options))

        agents = {number: start(number) for number in (1, 2, 3)}
        wait_until(lambda: len(machines.peers(1)) == 3)
        for settings in ({"raftsim": {"encrypt_verify": False}}, {}):
            for number in (1, 2, 3):
                agents[number].end(signal.SIGTERM)
                agents[number] = start(number, key, **settings)
                agents[number].wait_for("started!")
                wait_until(lambda: set(machines.statuses(number).values()) == {"alive"})  # noqa: B023
                wait_until(lambda: machines.asked(number, "/v1/status/leader"))  # noqa: B023
        assert not any("server.encrypt" in agent.output for agent in agents.values())

        agents[3].end(signal.SIGTERM)
        keyless = start(3)
        keyless.wait_for("has a key (server.encrypt)")
        agents[1].wait_for("has a key (server.encrypt)")
        address = {"NOMAD_ADDR": f"http://{machines.http[0]}"}
        wait_until(lambda: "server.encrypt" in raftsim("why", env=address).stdout)  # once n1 has redialed it


def test_old_local_cluster_with_acls_gets_a_key(tmp_path: Path) -> None:
    """A running server without a key is emulated by turning its ACLs off, since this release wouldn't start it."""
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(2, 0, 0, acl=True), tied=True)

    def set_acls(*, enabled: bool) -> None:
        for node in cluster.nodes.values():
            config = node.read_config()
            config["server"].pop("encrypt", None)
            config["raftsim"].pop("encrypt_verify", None)
            node.write_config(config | {"acl": {"enabled": enabled}})

    def verifies() -> list[bool | None]:
        return [node.read_config()["raftsim"].get("encrypt_verify") for node in cluster.nodes.values()]

    try:
        (cluster.directory / "gossip-key").unlink()
        set_acls(enabled=False)
        cluster.start()
        assert cluster.await_leader(60.0)
        set_acls(enabled=True)
        cluster.restart("n1")
        assert cluster.await_leader(60.0)
        cluster.add()
        assert verifies() == [False, None, False]
        cluster.stop()
        cluster.start()
        assert cluster.await_leader(60.0)
        assert verifies() == [True] * 3
        key_file = cluster.directory / "gossip-key"
        assert {node.read_config()["server"]["encrypt"] for node in cluster.nodes.values()} == {key_file.read_text()}
        assert stat.S_IMODE(key_file.stat().st_mode) == 0o600
    finally:
        cluster.destroy()


def test_local_clusters_have_a_key_that_clients_do_not_need(tmp_path: Path) -> None:
    directory = tmp_path / "c"
    cluster = LocalCluster.create(directory, ClusterSpec(http_port=0, rpc_port=0))
    try:
        files = [directory / "gossip-key", *directory.glob("n*/agent.json")]
        assert [stat.S_IMODE(path.stat().st_mode) for path in files] == [0o600] * 4
        cluster.start()
        assert cluster.await_leader(60.0)

        async def use() -> None:
            async with Client([node.rpc_address for node in cluster.plan.nodes]) as client:
                await client.put("app/db", {"user": "alice"})

        asyncio.run(use())
        added = cluster.add()
        config = json.loads((directory / added.name / "agent.json").read_text())
        assert config["server"]["encrypt"] == (directory / "gossip-key").read_text()
    finally:
        cluster.destroy()
