"""How the acceptor binds, configures sockets, and handles bursts and errors."""

import asyncio
import errno
import socket
from contextlib import ExitStack
from unittest.mock import Mock

import pytest

from raftsim.network import acceptor
from raftsim.network.acceptor import Acceptor
from raftsim.network.file_budget import FileBudget
from raftsim.network.resolver import Resolver
from tests.network.fake_dns import FakeDns
from tests.polling import eventually

HOST = "127.0.0.1"


class Server(asyncio.Protocol):
    """A port that keeps every connection open."""

    def __init__(self):
        self.budget = FileBudget(64)
        self.transports = []
        self.clients = ExitStack()
        self.peak = 0

    async def listen(self, host=HOST):
        resolver = Resolver(FakeDns(both=["::1", HOST]).lookup)
        self.port = await Acceptor(self.budget, resolver).listen(lambda: self, [host], 0, self.budget.http, 100)

    def connect(self):
        return self.clients.enter_context(socket.create_connection((HOST, self.port.number)))

    def connection_made(self, transport):
        self.transports.append(transport)
        self.peak = max(self.peak, sum(not other.is_closing() for other in self.transports))


@pytest.fixture
async def server():
    server = Server()
    await server.listen()
    with server.clients:
        yield server
        server.port.close()
        await server.port.wait_closed()
    await eventually(lambda: all(transport.is_closing() for transport in server.transports))
    await eventually(lambda: server.budget.http.open == 0)


@pytest.mark.linux
async def test_accepted_sockets_detect_a_dead_host(server):
    server.connect()
    await eventually(lambda: server.transports)
    sock = server.transports[0].get_extra_info("socket")
    assert sock.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE)
    options = socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL, socket.TCP_KEEPCNT, socket.TCP_USER_TIMEOUT, socket.TCP_NODELAY
    assert [sock.getsockopt(socket.IPPROTO_TCP, option) for option in options] == [15, 5, 9, 60_000, 1]


async def test_burst_waits_in_the_backlog_until_files_are_free(server, monkeypatch, caplog):
    monkeypatch.setattr(acceptor, "RETRY_S", 3600)
    capacity = server.budget.http.limit + server.budget.overflow
    for _ in range(2 * capacity):
        server.connect()
    await eventually(lambda: len(server.transports) >= capacity)
    for transport in server.transports:
        transport.abort()
    await eventually(lambda: len(server.transports) == 2 * capacity)
    assert server.peak == capacity
    assert caplog.text.count("open file limit") == 1


async def test_accept_errors_are_logged_once_and_retried(server, monkeypatch, caplog):
    monkeypatch.setattr(acceptor, "RETRY_S", 0)
    accept = Mock(side_effect=OSError(errno.EMFILE, "Too many open files"))
    with monkeypatch.context() as patch:
        patch.setattr(socket.socket, "accept", accept)
        server.connect()
        await eventually(lambda: accept.call_count > 20)
    await eventually(lambda: server.transports)
    assert caplog.messages == [f"{HOST}:{server.port.number}: can't accept a connection: Too many open files"]


async def test_connection_that_cannot_be_set_up_is_closed(server, monkeypatch, caplog):
    monkeypatch.setattr(asyncio.get_running_loop(), "connect_accepted_socket", Mock(side_effect=OSError("reset")))
    client = server.connect()
    await eventually(lambda: "reset" in caplog.text)
    assert client.recv(1) == b""
    monkeypatch.undo()
    server.connect()
    await eventually(lambda: server.transports)
    assert server.budget.http.open == 1


@pytest.mark.parametrize("turns", range(5))
async def test_closing_does_not_leak_accepted_connections(server, turns):
    server.connect()
    for _ in range(turns):
        await asyncio.sleep(0)
    server.port.close()
    await server.port.wait_closed()
    assert server.budget.http.open == len(server.transports)
    with pytest.raises(ConnectionRefusedError):
        server.connect()


async def test_unusable_address_is_skipped_only_for_a_hostname(server, monkeypatch):
    create_server = socket.create_server

    def without_ipv6(address, family, backlog):
        if family == socket.AF_INET6:
            raise OSError(errno.EAFNOSUPPORT, "no IPv6")
        return create_server(address, backlog=backlog)

    monkeypatch.setattr(socket, "create_server", without_ipv6)
    server.port.close()
    with pytest.raises(OSError, match="no IPv6"):
        await server.listen("::1")
    await server.listen("both")
    server.connect()


async def test_event_loop_without_readers_still_accepts(server, monkeypatch):
    server.port.close()
    monkeypatch.setattr(asyncio.get_running_loop(), "add_reader", Mock(side_effect=NotImplementedError))
    await server.listen()
    server.connect()
    await eventually(lambda: server.transports)
