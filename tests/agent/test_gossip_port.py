"""The gossip port forwards connections to the RPC port."""

import asyncio
import socket
from contextlib import ExitStack
from types import SimpleNamespace

import pytest

from raftsim.agent import gossip_port
from raftsim.agent.free_ports import free_ports
from raftsim.agent.gossip_port import GossipPort
from raftsim.network.acceptor import Acceptor
from raftsim.network.dialer import Dialer
from tests.polling import eventually

HOST = "127.0.0.1"


class Echo(asyncio.Protocol):
    def connection_made(self, transport):
        self.transport = transport

    def data_received(self, data):
        self.transport.write(data)


@pytest.fixture
async def proxy():
    """Provide a gossip port in front of an echo server."""
    accepted = []

    def accept():
        accepted.append(Echo())
        return accepted[-1]

    async def connect():
        reader, writer = await asyncio.open_connection(*address)
        stack.callback(writer.close)
        return reader, writer

    address, rpc_address = ((HOST, port) for port in free_ports(HOST, 2))
    rpc = await asyncio.get_running_loop().create_server(accept, *rpc_address)
    port = GossipPort(address, rpc_address, Dialer(), Acceptor())
    await port.start()
    with ExitStack() as stack:
        yield SimpleNamespace(port=port, rpc=rpc, connect=connect)
    port.stop()
    rpc.close()
    await eventually(lambda: len(asyncio.all_tasks()) == 1 and all(echo.transport.is_closing() for echo in accepted))


async def assert_echoes(reader, writer):
    for message in (b"one\n", b"two\n"):
        writer.write(message)
        assert await reader.readline() == message


async def test_oldest_connection_is_closed_at_the_limit(proxy, monkeypatch):
    monkeypatch.setattr(gossip_port, "MAX_CONNECTIONS", 2)
    reader, _ = await proxy.connect()
    for _ in range(2):
        await assert_echoes(*await proxy.connect())
    await eventually(reader.at_eof)


async def test_stop_closes_the_port_and_its_connections(proxy):
    reader, writer = await proxy.connect()
    await assert_echoes(reader, writer)
    proxy.port.stop()
    await eventually(reader.at_eof)
    with pytest.raises(ConnectionRefusedError):
        await proxy.connect()


async def test_connection_is_closed_if_the_rpc_port_is_closed(proxy, caplog):
    proxy.rpc.close()
    reader, _ = await proxy.connect()
    await eventually(reader.at_eof)
    assert "ERROR" not in caplog.text


async def test_port_in_use_is_only_a_warning(caplog):
    with socket.create_server((HOST, 0)) as other:
        port = GossipPort(other.getsockname(), other.getsockname(), Dialer(), Acceptor())
        await port.start()
        port.stop()
    assert "ports.serf" in caplog.text
