"""Test connection reuse, pipelining, half-closing, disconnects, and server shutdown."""

import asyncio
import socket
from collections.abc import Callable
from http.client import HTTPConnection

import pytest
import uvloop

from raftsim.http import routes
from raftsim.http.http_server import STOP_TIMEOUT_S, HttpServer
from raftsim.http.request_response import HttpResponse
from raftsim.network.limits import HttpLimits
from raftsim.server.requests import Outcome, Request
from tests.http.fakes import PATIENCE_S, Client, FakeAgent, exchange, membership, ok
from tests.polling import eventually

GET = b"GET /v1/regions HTTP/1.1\r\nHost: x\r\n\r\n"
LEADER = b"GET /v1/status/leader HTTP/1.1\r\nHost: x\r\n\r\n"
PUT = b"PUT /v1/var/a HTTP/1.1\r\nHost: x\r\n"


async def test_connection_is_reused(server: HttpServer) -> None:
    client = await Client.connect(server.port)
    for _ in range(3):
        client.send(GET)
        reply = await client.reply()
        assert (reply.status, reply.body) == ("HTTP/1.1 200 OK", b'["global"]')
        assert "Connection" not in reply.headers
    await client.close()


async def test_pipelined_requests_are_answered_in_order(server: HttpServer, agent: FakeAgent) -> None:
    agent.outcome = ok(membership())
    client = await Client.connect(server.port)
    client.send((GET + LEADER) * 50)
    bodies = [(await client.reply()).body for _ in range(100)]
    assert bodies == [b'["global"]', b'"127.0.0.1:4647"'] * 50
    await client.close()


async def test_connection_close_and_http_1_0_end_the_connection(server: HttpServer) -> None:
    for request, version in (
        (b"GET /v1/regions HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n", b"HTTP/1.1"),
        (b"GET /v1/regions HTTP/1.0\r\n\r\n", b"HTTP/1.0"),
    ):
        client = await Client.connect(server.port)
        client.send(request)
        answer = await client.closed()
        assert answer.startswith(version + b" 200 OK\r\n")
        assert answer.endswith(b'\r\n\r\n["global"]')


async def test_server_header_reveals_no_versions(server: HttpServer) -> None:
    client = await Client.connect(server.port)
    client.send(GET[:-2] + b"Connection: close\r\n\r\n")
    assert b"\r\nServer: raftsim\r\n" in await client.closed()


async def test_header_injection_is_prevented(
    server: HttpServer, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    made = HttpResponse(200, {"Location": "a\r\nSet-Cookie: b"})
    monkeypatch.setitem(routes._GUARDED_EXACT, "/made", lambda _request, _facts: made)
    client = await Client.connect(server.port)
    client.send(b"GET /made HTTP/1.1\r\nHost: x\r\n\r\n")
    assert b"Set-Cookie" not in await client.closed()
    assert [record.levelname for record in caplog.records] == ["ERROR"]


async def test_half_closed_client_gets_all_its_responses(server: HttpServer, agent: FakeAgent) -> None:
    agent.outcome, agent.held = ok(membership()), True
    client = await Client.connect(server.port)
    client.send(LEADER + GET + LEADER)
    await agent.was_asked()
    client.writer.write_eof()
    await exchange(server.port, "GET /v1/regions")  # by now the end has arrived too
    agent.release()
    bodies = [(await client.reply()).body for _ in range(3)]
    assert bodies == [b'"127.0.0.1:4647"', b'["global"]', b'"127.0.0.1:4647"']
    assert await client.closed() == b""


async def test_immediate_half_close(server: HttpServer) -> None:
    client = await Client.connect(server.port)
    client.send(GET)
    client.writer.write_eof()
    assert (await client.closed()).endswith(b'["global"]')


async def test_half_closed_without_a_request_is_closed(server: HttpServer) -> None:
    for sent in (b"", GET[:20]):
        client = await Client.connect(server.port)
        client.send(sent)
        client.writer.write_eof()
        assert await client.closed() == b""


async def test_half_close_during_a_body_has_no_effect(
    server: HttpServer, agent: FakeAgent, caplog: pytest.LogCaptureFixture
) -> None:
    client = await Client.connect(server.port)
    client.send(PUT + b'Content-Length: 100\r\n\r\n{"Items"')
    client.writer.write_eof()
    answer = await client.closed()
    assert answer == b"" or answer.startswith(b"HTTP/1.1 400 ")
    assert not agent.asked
    assert not caplog.records


async def test_disconnect_while_waiting_is_harmless(
    server: HttpServer, agent: FakeAgent, caplog: pytest.LogCaptureFixture
) -> None:
    agent.outcome, agent.held = ok(membership()), True
    client = await Client.connect(server.port)
    client.send(LEADER)
    await agent.was_asked()
    linger = b"\1\0\0\0\0\0\0\0"  # on, for 0 s: close with a reset
    client.writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, linger)
    await client.close()
    await exchange(server.port, "GET /v1/regions")  # by now the reset has arrived too
    agent.release()
    assert (await exchange(server.port, "GET /v1/status/leader")).body == b'"127.0.0.1:4647"'
    assert not caplog.records


async def test_port_in_use_raises_os_error(server: HttpServer, agent: FakeAgent) -> None:
    second = HttpServer(agent, "127.0.0.1", server.port)
    with pytest.raises(OSError, match="Address already in use"):
        await second.start()
    await second.stop()


async def test_stop_closes_idle_connections_and_lets_active_ones_finish(server: HttpServer, agent: FakeAgent) -> None:
    agent.outcome, agent.held = ok(membership()), True
    idle, busy = await Client.connect(server.port), await Client.connect(server.port)
    idle.send(GET)
    await idle.reply()
    busy.send(LEADER)
    await agent.was_asked()
    port = server.port
    stopping = asyncio.create_task(server.stop())
    await asyncio.sleep(0)
    agent.release()
    assert (await busy.reply()).body == b'"127.0.0.1:4647"'
    assert await idle.closed() == await busy.closed() == b""
    await stopping
    with pytest.raises(ConnectionRefusedError):
        await Client.connect(port)


async def test_stop_does_not_wait_indefinitely(server: HttpServer, agent: FakeAgent) -> None:
    agent.held = True
    busy = await Client.connect(server.port)
    busy.send(LEADER)
    await agent.was_asked()
    async with asyncio.timeout(PATIENCE_S):
        await server.stop()
    assert await busy.closed() == b""


@pytest.mark.parametrize("iterations", range(5))
async def test_response_can_finish_just_as_the_stop_times_out(server, agent, iterations, monkeypatch, caplog):
    agent.outcome, agent.held = ok(membership()), True
    busy = await Client.connect(server.port)
    busy.send(LEADER)
    await agent.was_asked()
    stopping = asyncio.create_task(server.stop())
    for _ in range(20):  # lets the server start waiting for the response
        await asyncio.sleep(0)
    loop = asyncio.get_running_loop()
    real_time = loop.time
    monkeypatch.setattr(loop, "time", lambda: real_time() + STOP_TIMEOUT_S)
    for _ in range(iterations):
        await asyncio.sleep(0)
    agent.release()
    await stopping
    await busy.closed()
    assert "InvalidStateError" not in caplog.text


async def test_node_is_notified_when_a_client_disconnects(server: HttpServer, agent: FakeAgent) -> None:
    """This also applies to a half-closed client, which still receives the response."""
    agent.held, agent.outcome = True, ok(membership())
    gone, silent = await Client.connect(server.port), await Client.connect(server.port)
    gone.send(LEADER)
    await agent.was_asked()
    gone.writer.transport.abort()
    await eventually(lambda: agent.gone == agent.waiting)
    silent.send(LEADER)
    await eventually(lambda: len(agent.waiting) == 2)
    silent.writer.write_eof()
    await eventually(lambda: agent.gone == agent.waiting)
    agent.release()
    assert (await silent.reply()).status == "HTTP/1.1 200 OK"
    await silent.close()


async def test_unexpected_exception_is_logged_and_returns_500(caplog: pytest.LogCaptureFixture) -> None:
    class Broken(FakeAgent):
        def client_request(self, request: Request, done: Callable[[Outcome], None]) -> None:  # noqa: ARG002
            raise RuntimeError(f"cannot do {type(request).__name__}")

    server = HttpServer(Broken(), "127.0.0.1", 0)
    await server.start()
    reply = await exchange(server.port, "GET /v1/status/leader")
    assert reply.status == "HTTP/1.1 500 Internal Server Error"
    assert reply.body.startswith(b"internal error")
    assert b"ReadMembership" not in reply.body
    assert reply.headers["Connection"] == "close"
    assert [record.levelname for record in caplog.records] == ["ERROR"]
    assert "cannot do ReadMembership" in caplog.text
    await server.stop()


async def test_exception_while_rendering_stays_in_the_http_layer(
    server: HttpServer, agent: FakeAgent, caplog: pytest.LogCaptureFixture
) -> None:
    """The exception must not reach the node, because it would stop the server."""
    agent.held = True
    client = await Client.connect(server.port)
    client.send(LEADER)
    await agent.was_asked()
    agent.outcome = ok("no membership")
    agent.release()
    assert (await client.reply()).status == "HTTP/1.1 500 Internal Server Error"
    assert await client.closed() == b""
    assert [record.levelname for record in caplog.records] == ["ERROR"]


async def test_connection_accepted_during_shutdown_is_closed(server: HttpServer) -> None:
    """The event loop can accept a connection just before the server stops."""
    late = server.connect()
    await server.stop()
    ours, theirs = socket.socketpair()
    theirs.settimeout(PATIENCE_S)
    with theirs:
        await asyncio.get_running_loop().connect_accepted_socket(lambda: late, ours)
        assert await asyncio.to_thread(theirs.recv, 1) == b""


# each supported event loop

PER_CLIENT = 20


def visit(port: int, times: int) -> None:
    """Open a new connection for each request, and close it from the client side after the response."""
    for _ in range(times):
        connection = HTTPConnection("127.0.0.1", port, timeout=10)
        connection.request("GET", "/v1/raftsim/status")
        answer = connection.getresponse()
        assert answer.status == 200
        answer.read()
        connection.close()


@pytest.mark.parametrize("new_loop", [asyncio.new_event_loop, uvloop.new_event_loop])
def test_clients_that_hang_up_immediately_leak_no_connections(
    new_loop: Callable[[], asyncio.AbstractEventLoop],
) -> None:
    """The server must notice a connection that closes between two requests."""

    async def serve() -> None:
        server = HttpServer(FakeAgent(), "127.0.0.1", 0, HttpLimits(max_conns_per_client=PER_CLIENT))
        await server.start()
        try:
            await asyncio.gather(*(asyncio.to_thread(visit, server.port, 300) for _ in range(4)))
        finally:
            await server.stop()

    with asyncio.Runner(loop_factory=new_loop) as runner:
        runner.run(serve())
