"""An agent uses one dialer and one budget of open files for all of its connections."""

import asyncio
import socket
from contextlib import AsyncExitStack, aclosing
from dataclasses import replace

import pytest

from raftsim.agent.agent import Agent
from raftsim.agent.config import choose_ports, load, with_open_file_limit
from raftsim.client import Client
from tests.network.fake_dns import FakeDns
from tests.polling import eventually

HOST = "127.0.0.1"


@pytest.fixture
async def stack():
    async with AsyncExitStack() as stack:
        yield stack


@pytest.fixture
def dns():
    return FakeDns(n1=[HOST], n2=[HOST])


@pytest.fixture
def start(tmp_path, stack, dns):
    async def start(name, **settings):
        flags = {"name": name, "server.enabled": True, "data_dir": str(tmp_path / name), "bind_addr": HOST}
        config = choose_ports(load([], flags | {"ports.http": 0, "ports.rpc": 0}, dev=False))
        config = with_open_file_limit(replace(config, **settings), 64)
        agent = Agent(config, None, pytest.fail, dialer=dns.dialer())
        await agent.start()
        stack.push_async_callback(agent.stop)
        if agent.must_find_cluster:
            await agent.find_cluster()
        await eventually(lambda: agent.node.leader_address)
        return agent, config

    return start


async def test_dns_outage_is_survived_and_reported(start, dns):
    _, config = await start("n1", rpc_advertise="n1", bootstrap_expect=1)
    follower, _ = await start("n2", rpc_advertise="n2", retry_join=(config.rpc_address,))
    assert follower.metrics()["gauges"]["dns.failing_names"] == 0
    dns.is_down = True
    async with aclosing(follower.follow_log_of(config.rpc_address, "INFO", as_json=False, location=False)) as log:
        assert await anext(log) == b""
    (problem,) = follower.node.status()["why"]["lookups"]
    assert (problem["host"], problem["error"], problem["addresses"]) == ("n1", "temporary failure", [HOST])
    assert follower.metrics()["gauges"]["dns.failing_names"] == 1


async def test_peer_joins_while_clients_and_silent_connections_fill_every_port(start, stack):
    leader, config = await start("n1", bootstrap_expect=1)
    clients = [await stack.enter_async_context(Client([config.rpc_address], session=False)) for _ in range(40)]
    for client in clients:
        await client.get("x")
    for address in (config.rpc_bind, config.http_bind) * 40:
        stack.enter_context(socket.create_connection(address))
    await asyncio.wait_for(start("n2", retry_join=(config.rpc_address,), retry_interval_s=0.1), 30)
    connected = sum(client._connections.current is not None for client in clients)
    assert 0 < connected + leader.metrics()["gauges"]["nomad.agent.http.connections"] < 32
