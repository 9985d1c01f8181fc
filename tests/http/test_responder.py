"""Test streamed responses (framing, termination, and slow or disconnected clients) and request bursts."""

import asyncio
import math
from collections.abc import AsyncGenerator, AsyncIterator
from dataclasses import dataclass, field

import pytest
from aiohttp import web

from raftsim.http import routes
from raftsim.http.endpoints import status
from raftsim.http.http_server import HttpServer
from raftsim.http.request_response import HandlerResult, HttpRequest, Streamed
from raftsim.http.server_interface import ServerInfo
from raftsim.network import turn_budget
from raftsim.network.limits import HttpLimits
from tests.http.fakes import Client, FakeAgent, membership, ok
from tests.polling import eventually

GET = b"GET /made HTTP/1.1\r\nHost: x\r\n\r\n"
REGIONS = b"GET /v1/regions HTTP/1.1\r\nHost: x\r\n\r\n"
LIMITS = HttpLimits()
LARGE = b"x" * (64 << 10)


@dataclass
class Source:
    """Produces the body of GET /made. After `chunks`, it can raise an error or, if `endless`, stay open."""

    chunks: list[bytes] = field(default_factory=lambda: [b"one", b"", b"and two"])
    endless: bool = False
    error: Exception | None = None
    drawn: int = 0
    ends: int = 0

    def answer(self, _request: HttpRequest, _facts: ServerInfo) -> Streamed:
        headers = {"Content-Type": "text/plain"}
        return Streamed(self._make(), headers=headers, endless=self.endless)

    async def _make(self) -> AsyncGenerator[bytes]:
        try:
            for chunk in self.chunks:
                self.drawn += 1
                yield chunk
            if self.error is not None:
                raise self.error
            if self.endless:
                await asyncio.Event().wait()
        finally:
            self.ends += 1


@pytest.fixture
def source(monkeypatch: pytest.MonkeyPatch) -> Source:
    source = Source()
    monkeypatch.setitem(routes._GUARDED_EXACT, "/made", source.answer)
    return source


@pytest.fixture(autouse=True)
async def no_leaks() -> AsyncIterator[None]:
    """Check that no task outlives the server, which the test itself stops."""
    yield
    assert asyncio.all_tasks() == {asyncio.current_task()}


def congested(server: HttpServer) -> bool:
    """Return whether the server is sending faster than its only client can read."""
    (http,) = server._open
    return http.writing_paused


async def start_request(server: HttpServer) -> Client:
    client = await Client.connect(server.port)
    client.send(GET)
    return client


async def test_chunked_body_followed_by_another_request(server: HttpServer, source: Source) -> None:
    client = await start_request(server)
    client.send(REGIONS)
    reply = await client.reply()
    assert reply.status == "HTTP/1.1 200 OK"
    assert reply.headers["Transfer-Encoding"] == "chunked"
    assert reply.headers["Content-Type"] == "text/plain"
    assert not {"Content-Length", "Connection"} & reply.headers.keys()
    body = b"3\r\none\r\n7\r\nand two\r\n0\r\n\r\n"
    assert await client.reader.readexactly(len(body)) == body
    assert (await client.reply()).body == b'["global"]'
    assert source.ends == 1
    await client.close()


async def test_http_1_0_stream_is_close_delimited(server: HttpServer, source: Source) -> None:
    client = await Client.connect(server.port)
    client.send(b"GET /made HTTP/1.0\r\nConnection: keep-alive\r\n\r\n")
    reply = await client.reply()
    assert not {"Transfer-Encoding", "Content-Length", "Connection"} & reply.headers.keys()
    assert await client.closed() == b"oneand two"
    assert source.ends == 1


async def test_head_request_does_not_generate_a_body(server: HttpServer, source: Source) -> None:
    client = await Client.connect(server.port)
    client.send(b"HEAD /made HTTP/1.1\r\nHost: x\r\n\r\n" + REGIONS)
    assert (await client.reply(head=True)).headers["Content-Type"] == "text/plain"
    assert (await client.reply()).body == b'["global"]'
    assert source.drawn == 0
    await client.close()


async def test_error_truncates_the_body(server: HttpServer, source: Source, caplog: pytest.LogCaptureFixture) -> None:
    source.error = ValueError("broken")
    client = await start_request(server)
    assert not (await client.closed()).endswith(b"0\r\n\r\n")
    assert [record.levelname for record in caplog.records] == ["ERROR"]
    assert source.ends == 1


async def test_endless_stream_ends_cleanly_when_the_server_stops(server: HttpServer, source: Source) -> None:
    source.endless = True
    client = await start_request(server)
    await client.reader.readuntil(b"and two\r\n")
    await server.stop()
    assert await client.closed() == b"0\r\n\r\n"
    assert source.ends == 1


async def test_finite_stream_may_finish_when_the_server_stops(server: HttpServer, source: Source) -> None:
    source.chunks = [b"piece"] * 100
    client = await start_request(server)
    await client.reply()
    body, _ = await asyncio.gather(rest(client), server.stop())
    assert body == b"piece" * 100
    assert await client.closed() == b""


async def test_long_stream_is_truncated_when_the_server_stops(server: HttpServer, source: Source) -> None:
    source.chunks = [LARGE] * 1000
    client = await start_request(server)
    await eventually(lambda: source.drawn > 1)
    await server.stop()
    assert not (await client.closed()).endswith(b"0\r\n\r\n")
    assert source.ends == 1
    assert source.drawn < 1000


@pytest.mark.parametrize("half", [True, False])
async def test_stream_stops_when_the_client_disconnects(server: HttpServer, source: Source, half: bool) -> None:
    source.endless = True
    client = await start_request(server)
    await client.reader.readuntil(b"and two\r\n")
    if half:
        client.writer.write_eof()
        assert await client.closed() == b"0\r\n\r\n"
    else:
        await client.close()
    await eventually(lambda: source.ends == 1 and server.connections == 0)


async def test_half_closed_client_still_gets_a_finite_stream(server: HttpServer, source: Source) -> None:
    client = await start_request(server)
    client.writer.write_eof()
    assert (await client.closed()).endswith(b"7\r\nand two\r\n0\r\n\r\n")
    assert source.ends == 1


async def test_stalled_reader_times_out_without_delaying_others(server: HttpServer, source: Source) -> None:
    source.chunks, source.endless = [LARGE] * 1000, True
    client = await start_request(server)
    await eventually(lambda: congested(server))
    drawn = source.drawn
    assert drawn < 500  # of 64 MB, only as much is generated as the socket takes, and one chunk
    for _ in range(int(LIMITS.unread_s)):
        server.tick()
    assert source.ends == 0
    server.tick()
    server.tick()
    await eventually(lambda: source.ends == 1 and server.connections == 0)
    assert source.drawn == drawn
    await client.close()


async def test_client_that_resumes_reading_gets_the_rest(server: HttpServer, source: Source) -> None:
    source.chunks = [LARGE] * 200
    client = await start_request(server)
    await eventually(lambda: congested(server))
    await client.reply()
    assert await rest(client) == LARGE * 200
    await client.close()


async def test_idle_stream_does_not_time_out(server: HttpServer, source: Source) -> None:
    source.endless = True
    client = await start_request(server)
    await client.reader.readuntil(b"and two\r\n")
    for _ in range(10 * int(LIMITS.unread_s)):
        server.tick()
    assert source.ends == 0
    assert server.connections == 1
    await client.close()


async def rest(client: Client) -> bytes:
    """Read the rest of a chunked body."""
    body = b""
    while size := int(await client.reader.readuntil(b"\r\n"), 16):
        body += await client.reader.readexactly(size)
        await client.reader.readexactly(2)
    await client.reader.readexactly(2)
    return body


@pytest.mark.parametrize(("bursts", "expected"), [(True, [3, 3, 3]), (False, [1, 2, 3])])
async def test_burst_builds_all_responses_before_sending_any(
    agent: FakeAgent,
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
    bursts: bool,
    expected: list[int],
) -> None:
    made_when_sent = []
    send = web.Response.write_eof

    async def counting(response: web.Response) -> None:
        made_when_sent.append(caplog.text.count("answered:"))
        await send(response)

    monkeypatch.setattr(web.Response, "write_eof", counting)
    caplog.set_level("DEBUG", "raftsim.http")
    agent.outcome, agent.held = ok(membership()), True
    monkeypatch.setattr(turn_budget, "BUDGET_S", math.inf)
    server = HttpServer(agent, "127.0.0.1", 0, bursts=bursts)
    await server.start()
    clients = [await Client.connect(server.port) for _ in expected]
    for client in clients:
        client.send(b"GET /v1/status/leader HTTP/1.1\r\nHost: x\r\n\r\n")
    await eventually(lambda: len(agent.waiting) == len(clients))
    agent.release()
    for client in clients:
        assert (await client.reply()).status == "HTTP/1.1 200 OK"
        await client.close()
    await server.stop()
    assert made_when_sent == expected


@pytest.mark.parametrize(("bursts", "expected"), [(True, [0, 0, 0]), (False, [0, 1, 2])])
async def test_burst_runs_all_handlers_before_querying_the_node(
    agent: FakeAgent, monkeypatch: pytest.MonkeyPatch, bursts: bool, expected: list[int]
) -> None:
    asked_before = []

    def counting(request: HttpRequest, facts: ServerInfo) -> HandlerResult:
        asked_before.append(len(agent.asked))
        return status.leader(request, facts)

    monkeypatch.setitem(routes._GUARDED_EXACT, "/made", counting)
    agent.outcome = ok(membership())
    monkeypatch.setattr(turn_budget, "BUDGET_S", math.inf)
    server = HttpServer(agent, "127.0.0.1", 0, bursts=bursts)
    await server.start()
    clients = [await Client.connect(server.port) for _ in expected]
    await eventually(lambda: server.connections == len(clients))
    for connection in server._open.values():
        connection.data_received(GET)  # sockets do not promise that all arrive in one iteration
    for client in clients:
        assert (await client.reply()).status == "HTTP/1.1 200 OK"
        await client.close()
    await server.stop()
    assert asked_before == expected


async def test_other_tasks_run_between_slow_handlers(agent: FakeAgent, monkeypatch: pytest.MonkeyPatch) -> None:
    calls = []

    def slow(request: HttpRequest, info: ServerInfo) -> HandlerResult:
        calls.append("handler")
        asyncio.get_running_loop().call_soon(calls.append, "heartbeat")
        return status.regions(request, info)

    monkeypatch.setitem(routes._GUARDED_EXACT, "/made", slow)
    monkeypatch.setattr(turn_budget, "BUDGET_S", 1e-12)
    server = HttpServer(agent, "127.0.0.1", 0)
    await server.start()
    clients = [await Client.connect(server.port) for _ in range(3)]
    await eventually(lambda: server.connections == len(clients))
    for connection in server._open.values():
        connection.data_received(GET)
    for client in clients:
        assert (await client.reply()).status == "HTTP/1.1 200 OK"
        await client.close()
    await server.stop()
    assert calls == ["handler", "heartbeat"] * 3


async def test_client_may_disconnect_just_before_a_stream_starts(server, source, monkeypatch, caplog):
    def disconnect_and_answer(request, info):
        (connection,) = server._open.values()
        connection.transport.abort()
        return source.answer(request, info)

    monkeypatch.setitem(routes._GUARDED_EXACT, "/made", disconnect_and_answer)
    client = await start_request(server)
    assert await client.closed() == b""
    await server.stop()
    assert "failed to" not in caplog.text
