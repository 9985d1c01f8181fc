"""How an agent starts, becomes a member, reloads, and stops, in the test's event loop."""

import asyncio
import json
import logging
import socket
import stat
import time
from contextlib import AsyncExitStack
from dataclasses import replace
from unittest.mock import AsyncMock, Mock

import pytest

from raftsim.agent import ConfigError
from raftsim.agent import agent as agent_module
from raftsim.agent.agent import Agent
from raftsim.agent.cluster_file import write_cluster_file
from raftsim.agent.config import choose_ports, load
from raftsim.agent.free_ports import free_ports
from raftsim.agent.joining import Joining
from raftsim.agent.stored_state import stored_identity
from raftsim.agent.waiting_server import WaitingServer
from raftsim.network.live_server import LiveServer
from raftsim.raft.config import of
from raftsim.raft.log import INCARNATIONS, bootstrapped
from raftsim.server.discovery_view import Decision
from raftsim.server.history import History
from raftsim.server.regions import Regions, RegionServer
from raftsim.server.requests import OK, REFUSED, Outcome
from raftsim.server.storage.data_dir import DataDir
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.file_system import OS_FILES
from tests.network.helpers import reserved_ports
from tests.polling import eventually


@pytest.fixture
def config(tmp_path):
    flags = {"server.enabled": True, "data_dir": str(tmp_path / "data"), "ports.http": 0, "ports.rpc": 0}
    return choose_ports(load([], flags, dev=False))


@pytest.fixture
def peers():
    """Provide three addresses that refuse connections."""
    with reserved_ports(3) as ports:
        yield [f"127.0.0.1:{port}" for port in ports]


@pytest.fixture
async def start(config):
    async def start(on_failure=pytest.fail, **settings):
        agent = Agent(replace(config, **settings), Mock(), on_failure)
        await agent.start()
        stack.push_async_callback(agent.stop)
        return agent

    async with AsyncExitStack() as stack:
        yield start


async def test_single_server_bootstraps_in_a_private_directory(start, config, caplog):
    agent = await start(bootstrap_expect=1)
    assert not agent.is_waiting
    assert agent.cluster_id == agent.history_id != ""
    assert stat.S_IMODE(config.server_dir.stat().st_mode) == 0o700
    assert (config.server_dir / "raft" / "peers.info").exists()
    assert "cluster.json" not in caplog.text
    assert "initial servers changed" not in caplog.text


@pytest.mark.parametrize(("draw", "incarnation"), [(lambda _: 0, 1), (lambda bound: bound - 1, INCARNATIONS)])
async def test_incarnation_is_in_range_and_never_0(start, config, monkeypatch, draw, incarnation):
    monkeypatch.setattr("secrets.randbelow", draw)
    await start(bootstrap_expect=1)
    assert stored_identity(config.server_dir, OS_FILES).incarnation == incarnation


@pytest.mark.parametrize(("acl_enabled", "faults"), [(True, False), (True, True), (False, False)])
async def test_acls_close_the_rpc_port_to_clients(start, monkeypatch, acl_enabled, faults):
    server = Mock(wraps=LiveServer)
    monkeypatch.setattr(agent_module, "LiveServer", server)
    agent = await start(bootstrap_expect=1, acl_enabled=acl_enabled, faults=faults, owner="0" * 64)
    assert (agent.acl is not None) == acl_enabled
    limits = server.call_args.kwargs["limits"]
    assert (limits.only_owner, bool(limits.owner)) == (acl_enabled, faults)


@pytest.mark.parametrize(
    ("settings", "host", "status"),
    [
        ({}, b"other.example", b"403"),
        ({"http_advertise": "n1.example"}, b"n1.example", b"200"),
        ({"name": "n1.example"}, b"n1.example", b"200"),
        ({"http_response_headers": {"access-control-allow-origin": "http://a.example"}}, b"a.example", b"200"),
        ({"same_origin": False}, b"other.example", b"200"),
    ],
)
async def test_agent_accepts_only_its_own_hostnames(start, config, settings, host, status):
    await start(**settings)
    reader, writer = await asyncio.open_connection(*config.http_bind)
    writer.write(b"GET /v1/regions HTTP/1.1\r\nHost: %b\r\n\r\n" % host)
    response = await reader.readline()
    writer.close()
    assert response.split()[1] == status


async def test_discarded_plan_is_logged(start, config, peers, caplog):
    data = DataDir.open(config.server_dir, cluster_id="old", server_id=config.rpc_address)
    data.bootstrap(bootstrapped(of(config.rpc_address, peers[0])))
    data.close()
    assert (await start(bootstrap_expect=1)).cluster_id != "old"
    assert peers[0] in caplog.text


@pytest.mark.parametrize(("settings", "warns"), [({"bootstrap_expect": 1}, True), ({"join": True}, False), ({}, False)])
async def test_server_warns_if_the_cluster_file_prevents_a_bootstrap(start, config, caplog, settings, warns):
    config.server_dir.mkdir(parents=True)
    write_cluster_file(config.server_dir, Decision("c", History("c"), None), {}, OS_FILES)
    assert (await start(**settings)).is_waiting
    assert ("cluster.json" in caplog.text) == warns


async def test_recovery_is_applied_and_logged(start, config, peers, caplog):
    data = DataDir.open(config.server_dir, cluster_id="c", server_id=config.rpc_address)
    data.bootstrap(bootstrapped(of(config.rpc_address, peers[0])))
    data.close()
    (config.server_dir / "raft" / "peers.json").write_text(json.dumps([config.rpc_address]))
    agent = await start()
    assert agent.cluster_id == "c" != agent.history_id
    assert agent.history_id in caplog.text


@pytest.mark.parametrize(("expect", "seeds", "blocks"), [(3, 1, True), (3, 2, False), (3, 0, False)])
async def test_only_an_incomplete_join_list_blocks_startup(start, peers, expect, seeds, blocks):
    agent = await start(bootstrap_expect=expect, retry_join=tuple(peers[:seeds]))
    assert agent.is_waiting
    assert agent.must_find_cluster == blocks


@pytest.mark.parametrize("error", [ConfigError, StorageError, OSError])
async def test_background_discovery_error_fails_the_server(start, monkeypatch, error):
    monkeypatch.setattr(WaitingServer, "decide", AsyncMock(side_effect=error("reason")))
    failures = []
    await start(failures.append)
    await eventually(lambda: failures == ["reason"])


@pytest.mark.parametrize("initial_servers", range(4))
async def test_new_member_joins_each_server_once(start, config, peers, monkeypatch, initial_servers):
    listed, met, found = peers
    first = of(*[config.rpc_address, *peers][:initial_servers]) if initial_servers else None

    async def decide(waiting, _):
        waiting.met.append(met)
        await waiting._port.close()
        return Decision("c", History("h"), first)

    monkeypatch.setattr(WaitingServer, "decide", decide)
    monkeypatch.setattr(WaitingServer, "members_to_join", [listed, found])
    monkeypatch.setattr(Joining, "start", Mock())
    agent = await start(retry_join=(listed,))
    await agent.find_cluster()
    assert (agent.cluster_id, agent.history_id, agent.must_find_cluster) == ("c", "h", False)
    Joining.start.assert_called_once_with([met], () if first else [listed, found])


@pytest.mark.parametrize("is_initial", [True, False])
async def test_initial_log_is_traced_as_a_write(start, config, peers, monkeypatch, is_initial):
    first = of(config.rpc_address, *peers)

    async def decide(waiting, _):
        await waiting._port.close()
        return Decision("c", History("c"), first if is_initial else None)

    monkeypatch.setattr(WaitingServer, "decide", decide)
    agent = await start(retry_join=(peers[0],))
    writes = []
    agent.tape.acts = {agent_module.WRITE: writes.append}
    await agent.find_cluster()
    traced = [(write.seq, write.first_index, write.entries[0].data) for write in writes]
    assert traced == ([(0, 1, first)] if is_initial else [])


@pytest.mark.parametrize("expect", [0, 1], ids=["waiting", "member"])
async def test_stop_releases_all_ports_and_tasks(config, expect):
    gossip = ("127.0.0.1", *free_ports("127.0.0.1", 1))
    agent = Agent(replace(config, bootstrap_expect=expect, gossip_bind=gossip), Mock(), pytest.fail)
    await agent.start()
    with pytest.raises(OSError, match="in use"):
        socket.create_server(gossip)
    await agent.stop()
    await eventually(lambda: len(asyncio.all_tasks()) == 1)
    for address in (config.http_bind, config.rpc_bind, gossip):
        socket.create_server(address).close()


async def test_metrics_are_collected_until_the_agent_stops(config, monkeypatch):
    collect = Mock()
    monkeypatch.setattr(agent_module, "COLLECTION_INTERVAL_S", 0)
    monkeypatch.setattr(agent_module.Metrics, "collect", collect)
    agent = Agent(config, Mock(), pytest.fail)
    await agent.start()
    await eventually(lambda: collect.call_count > 2)
    collect.reset_mock()
    await agent.stop()
    collect.assert_not_called()


async def test_failed_start_releases_the_data_directory(start, config, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(agent_module, "write_peers_info", Mock(side_effect=OSError("disk full")))
        with pytest.raises(OSError, match="disk full"):
            await start(bootstrap_expect=1)
    with socket.create_server(config.http_bind), pytest.raises(OSError, match="clients"):
        await start(bootstrap_expect=1)
    assert not (await start(bootstrap_expect=1)).is_waiting


@pytest.mark.parametrize(
    ("outcome", "ending"),
    [
        (Outcome(OK), "left the cluster"),
        (Outcome(REFUSED, reason="busy", detail="last voter"), "last voter"),
        (Outcome(REFUSED, reason="busy", detail={"index": 3}), "busy"),
        (Outcome(REFUSED, reason="busy", detail=""), "busy"),
    ],
)
async def test_outcome_of_leaving_is_logged(start, monkeypatch, caplog, outcome, ending):
    caplog.set_level(logging.INFO, "raftsim")
    monkeypatch.setattr(LiveServer, "leave", AsyncMock(return_value=outcome))
    await (await start(bootstrap_expect=1)).leave()
    assert caplog.messages[-1].endswith(ending)


@pytest.mark.parametrize(("http", "rpc"), [(False, False), (True, False), (False, True)])
async def test_reload_mentions_certificates_only_with_tls(config, monkeypatch, caplog, http, rpc):
    caplog.set_level(logging.INFO, "raftsim")
    monkeypatch.setattr(agent_module, "TlsPorts", lambda *_: Mock(http=http, rpc=rpc))
    agent = Agent(config, Mock(), pytest.fail)
    agent.reload(replace(config, log_level="ERROR"))
    assert agent.config["LogLevel"] == "ERROR"
    assert ("certificates" in caplog.text) == (http or rpc)


async def test_other_regions_list_all_their_urls(config, monkeypatch):
    def regions_of(own):
        assert own.url == f"http://{config.http_address}"
        regions = Regions(own)
        regions.merge([RegionServer(name[:2], name, name) for name in ("eu1", "us1", "eu2")], time.monotonic())
        return regions

    monkeypatch.setattr(agent_module, "Regions", regions_of)
    regions = Agent(config, Mock(), pytest.fail).regions
    assert {name: region.urls for name, region in regions.items()} == {"eu": ("eu1", "eu2"), "us": ("us1",)}
    assert regions["eu"].server_name == "server.eu.nomad"


async def test_live_view_is_empty_until_its_file_is_readable(start, tmp_path):
    file = tmp_path / "url"
    agent = await start(live_view_file=str(file))
    assert agent.live_view == ""
    file.write_bytes(b"\xff")
    assert agent.live_view == ""
    file.write_text("http://ui")
    assert agent.live_view == "http://ui"


async def test_gossip_port_opens_before_the_operator_api(start, monkeypatch):
    opened = []
    start_api = agent_module.HttpServer.start

    async def record_api_start(server):
        opened.append("API")
        await start_api(server)

    monkeypatch.setattr(agent_module.HttpServer, "start", record_api_start)
    monkeypatch.setattr(agent_module.GossipPort, "start", AsyncMock(side_effect=lambda: opened.append("gossip")))
    await start(gossip_bind=("127.0.0.1", 0))
    assert opened == ["gossip", "API"]


async def test_operator_api_wins_a_port_conflict_with_gossip(start, config, caplog):
    await start(gossip_bind=config.http_bind)
    assert "ports.serf" in caplog.text


async def test_start_canceled_after_the_api_opens_releases_its_ports(start, config, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(agent_module.GossipPort, "start", AsyncMock(side_effect=asyncio.CancelledError))
        with pytest.raises(asyncio.CancelledError):
            await start(gossip_bind=config.http_bind)
    await start()


async def test_failed_start_releases_the_gossip_port(start, config, caplog):
    with socket.create_server(config.http_bind):
        with socket.create_server(config.rpc_bind), socket.create_server(("127.0.0.1", 0)) as unused:
            gossip_bind = unused.getsockname()
        with pytest.raises(OSError, match="can't listen for clients"):
            await start(gossip_bind=gossip_bind)
    await start(gossip_bind=gossip_bind)
    assert "ports.serf" not in caplog.text
