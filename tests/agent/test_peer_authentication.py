"""A server with ACLs only has peers that it can authenticate."""

import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, nullcontext
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from raftsim.agent import ConfigError
from raftsim.agent.agent import Agent
from raftsim.agent.config import AgentConfig, choose_ports, load, with_live_keys
from raftsim.agent_sim.world import AgentWorld
from raftsim.cli.main import main
from raftsim.network.dialer import Dialer
from raftsim.network.remote_log import LogRequest, follow_log
from raftsim.network.wire.cluster_key import CLOSED_MESSAGE, NO_KEY
from raftsim.raft.errors import ProtocolViolation
from tests.agent_sim.steps import FAST_RETRIES, request

KEY = {"server.encrypt": "a" * 32}
TLS = {"tls.rpc": True, "tls.ca_file": "a", "tls.cert_file": "b", "tls.key_file": "c"}
VERIFIED = {"tls.verify_server_hostname": True}
ALONE = {"server.bootstrap_expect": 1, "server.server_join.retry_join": None}
CLOSED = {"acl.enabled": True, "server.encrypt": None}
PEER_SETTINGS = [
    {"server.bootstrap_expect": 3},
    {"server.bootstrap_expect": 1, "server.server_join.retry_join": ["10.0.0.2"]},
    {"server.server_join.start_join": ["10.0.0.2"]},
    {"raftsim.join": True},
    {"raftsim.servers": [{"address": "127.0.0.1:4647"}, {"address": "10.0.0.2:4647"}]},
]


def with_acls(flags: dict[str, Any]) -> AgentConfig:
    return load([], {"server.enabled": True, "data_dir": "data", "acl.enabled": True, **flags}, dev=False)


@pytest.mark.parametrize("peers", PEER_SETTINGS)
def test_settings_for_peers_need_a_key_or_verified_names(peers: dict[str, Any], tmp_path: Path) -> None:
    for flags in ({}, TLS, VERIFIED, {**TLS, **VERIFIED, "tls.rpc": False, "tls.http": True}):
        config = with_acls(peers | flags | {"data_dir": str(tmp_path)})
        with pytest.raises(ConfigError, match="gossip keyring generate"):
            Agent(config, Mock(), pytest.fail)
    assert not list(tmp_path.iterdir())
    for flags in (KEY, TLS | VERIFIED):
        assert not with_acls(peers | flags).key.is_closed


def test_validate_fails_if_the_agent_would_not_start(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "server.hcl"
    path.write_text('data_dir = "/data"\nacl { enabled = true }\nserver {\nenabled = true\nbootstrap_expect = 3\n}')
    assert main(["config", "validate", str(path)]) == 1
    assert "gossip keyring generate" in " ".join(capsys.readouterr().err.split())


@pytest.mark.parametrize(
    ("bind", "address", "is_own"),
    [
        ("127.0.0.1", "localhost:4647", True),
        ("127.0.0.1", "127.0.0.1:4648", True),
        ("0.0.0.0", "localhost", True),
        ("10.0.0.1", "n1:4648", True),
        ("127.0.0.1", "localhost:4657", False),
        ("10.0.0.1", "localhost:4647", False),
        ("0.0.0.0", "10.0.0.2", False),
    ],
)
def test_lone_server_may_list_itself(bind: str, address: str, is_own: bool) -> None:
    flags = {"name": "n1", "bind_addr": bind, "advertise.rpc": "10.0.0.1", "ports.serf": 4648}
    config = with_acls(flags | ALONE | {"server.server_join.retry_join": [address]})
    with nullcontext() if is_own else pytest.raises(ConfigError, match=address):
        config.check_peer_settings()


@pytest.mark.parametrize(("flags", "warns"), [(KEY, True), (KEY | TLS | VERIFIED, False), ({}, False)])
def test_introducing_a_key_warns(flags: dict[str, Any], warns: bool) -> None:
    assert bool(with_acls(flags | {"raftsim.encrypt_verify": False}).warnings) is warns


def test_reload_keeps_verifying_names() -> None:
    with pytest.raises(ConfigError, match="verify_server_hostname would be off"):
        with_live_keys(with_acls(TLS | VERIFIED), with_acls(TLS))
    assert with_live_keys(with_acls(KEY | TLS | VERIFIED), with_acls(KEY | TLS))


@asynccontextmanager
async def started(directory: Path, flags: dict[str, Any]) -> AsyncIterator[Agent]:
    flags = {"data_dir": str(directory), "ports.http": 0, "ports.rpc": 0, **flags}
    agent = Agent(choose_ports(with_acls(flags)), Mock(), pytest.fail)
    await agent.start()
    try:
        yield agent
    finally:
        await agent.stop()


async def test_empty_server_that_waits_for_a_join_does_not_start(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="waiting to join"):
        async with started(tmp_path, {}):
            pass


async def test_recovery_with_peers_is_rejected_before_it_changes_anything(tmp_path: Path) -> None:
    def contents() -> dict[Path, bytes]:
        return {path: path.read_bytes() for path in tmp_path.rglob("*") if path.is_file()}

    flags = {"server.bootstrap_expect": 1, "advertise.rpc": "127.0.0.1:1"}
    async with started(tmp_path, flags):
        (tmp_path / "server" / "raft" / "peers.json").write_text('["127.0.0.1:1", "127.0.0.1:2"]')
    before = contents()
    with pytest.raises(ConfigError, match="lists other servers"):
        async with started(tmp_path, flags):
            pass
    assert contents() == before


async def test_log_is_not_streamed(tmp_path: Path) -> None:
    async with started(tmp_path, {"server.bootstrap_expect": 1}) as agent:
        wanted = LogRequest(agent.cluster_id, "DEBUG", as_json=False, location=False)
        with pytest.raises(ProtocolViolation, match="accepts no peers"):
            await anext(follow_log(agent.id, wanted, None, NO_KEY, Dialer()))


def send(world: AgentWorld, name: str, path: str, token: str = "", body: object = None) -> tuple[int, str]:
    async def program(context: Any) -> tuple[int, str]:
        async with (
            context.http(headers={"X-Nomad-Token": token}) as http,
            http.put(world.url(name) + path, data=json.dumps(body)) as response,
        ):
            return response.status, await response.text()

    result: tuple[int, str] = world.call(program)
    return result


def bootstrap(world: AgentWorld) -> str:
    assert world.run_until(lambda: world.leader() is not None, 60)
    return str(request(world, "n1", "/v1/acl/bootstrap", "PUT")["SecretID"])


@pytest.mark.parametrize("key", [None, KEY["server.encrypt"]])
def test_lone_server_accepts_and_seeks_no_peers(key: str | None) -> None:
    with AgentWorld(1, config=ALONE | CLOSED) as world:
        token = bootstrap(world)
        stranger = {"server.server_join.retry_join": [world.rpc_address("n1")], "server.encrypt": key}
        world.add_outsider("stranger", FAST_RETRIES | stranger | {"raftsim.encrypt_verify": False})
        world.run(10)
        address = f"{world.hosts['stranger'].ip}:4647"
        for path, body in (
            (f"/v1/agent/join?address={address}", None),
            ("/v1/raftsim/members", {"changes": [{"op": "non-voter", "address": address}]}),
        ):
            status, text = send(world, "n1", path, token, body)
            assert (status, CLOSED_MESSAGE in text) == (400, True)
        assert request(world, "n1", "/v1/status/peers") == [world.rpc_address("n1")]
        assert CLOSED_MESSAGE in world.recorder.logs("stranger")


@pytest.mark.parametrize("snapshots", [{}, {"server.raft_snapshot_threshold": 1, "server.raft_trailing_logs": 0}])
def test_member_does_not_start_until_it_has_the_key(snapshots: dict[str, Any]) -> None:
    with AgentWorld(3, config={"acl.enabled": True, **KEY, **snapshots}) as world:
        token = bootstrap(world)
        world.run(5)
        world.crash("n2")
        world.configure("n2", ALONE | CLOSED)
        world.restart("n2")
        world.run(5)
        assert not world.is_up("n2")
        assert f"other members ({world.rpc_address('n1')}, " in world.recorder.logs("n2")
        world.configure("n2", KEY)
        world.restart("n2")
        world.run(5)
        assert request(world, "n2", "/v1/acl/token/self?stale", token=token)["SecretID"] == token


@pytest.mark.parametrize("via", ["n1", "n3"])
def test_removed_server_rejoins_with_a_token_after_a_crash(via: str) -> None:
    with AgentWorld(3, config={"acl.enabled": True}) as world:
        token = bootstrap(world)
        world.run(2)
        request(world, "n1", f"/v1/operator/raft/peer?address={world.rpc_address('n3')}", "DELETE", token=token)
        world.crash("n3")
        world.configure("n3", {"server.server_join.retry_join": None})
        world.restart("n3")
        world.run(5)
        path = f"/v1/agent/join?address={world.rpc_address('n3' if via == 'n1' else 'n1')}"
        assert send(world, via, path)[0] in (403, 500)
        assert len(request(world, "n1", "/v1/status/peers")) == 2
        assert send(world, via, path, token)[0] == 200
        world.run(5)
        assert len(request(world, "n1", "/v1/status/peers")) == 3


def test_empty_server_joins_without_a_token() -> None:
    with AgentWorld(1, config=ALONE | {"acl.enabled": True}) as world:
        bootstrap(world)
        world.add("n2", {"server.bootstrap_expect": 0})
        world.run(2)
        path = f"/v1/agent/join?address={world.rpc_address('n1')}"
        assert send(world, "n2", path)[0] == 200
        world.run(5)
        assert len(request(world, "n1", "/v1/status/peers")) == 2
        assert send(world, "n2", path)[0] == 403
