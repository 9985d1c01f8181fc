"""Check that slow clients time out and floods are throttled without affecting other clients.

Each call to `tick` simulates one second.
"""

import asyncio
import contextlib
import random
import resource
import socket
import struct
import time

import pytest

from raftsim.http.http_server import HttpServer
from raftsim.network.limits import HttpLimits
from tests.http.fakes import TOO_LARGE, Client, FakeAgent, exchange, membership, ok
from tests.polling import eventually

LIMITS = HttpLimits()
GET = b"GET /v1/regions HTTP/1.1\r\nHost: x\r\n\r\n"
LEADER = b"GET /v1/status/leader HTTP/1.1\r\nHost: x\r\n\r\n"
PUT = b"PUT /v1/var/a HTTP/1.1\r\nHost: x\r\n"
MANY = 2000


async def arrived(server: HttpServer) -> None:
    """Wait until the server has read everything sent so far."""
    await exchange(server.port, "GET /v1/regions")


def pass_time(server: HttpServer, seconds: float) -> None:
    for _ in range(int(seconds) + 1):
        server.tick()


def large(agent: FakeAgent) -> None:
    agent.outcome = ok({"leader": "", "servers": [{"address": "x" * (16 << 20)}]})


async def started(agent: FakeAgent, limits: HttpLimits) -> HttpServer:
    server = HttpServer(agent, "127.0.0.1", 0, limits)
    await server.start()
    return server


@pytest.mark.parametrize("sent", [b"GET /v1/reg", PUT])
async def test_incomplete_headers_time_out(server: HttpServer, sent: bytes) -> None:
    client = await Client.connect(server.port)
    client.send(sent)
    await arrived(server)
    pass_time(server, LIMITS.head_s)
    reply = await client.reply()
    assert reply.status == "HTTP/1.1 408 Request Timeout"
    assert await client.closed() == b""


@pytest.mark.parametrize("sent", [b"Content-Length: 3\r\n\r\nab", b"Transfer-Encoding: chunked\r\n\r\n3\r\nab"])
async def test_incomplete_body_times_out(agent: FakeAgent, sent: bytes) -> None:
    server = await started(agent, HttpLimits(body_s=0.1))
    client = await Client.connect(server.port)
    client.send(PUT + sent)
    reply = await client.reply()
    assert reply.status == "HTTP/1.1 408 Request Timeout"
    assert await client.closed() == b""
    assert not agent.asked
    await server.stop()


async def test_reset_as_the_body_times_out_releases_the_connection(agent, caplog):
    limits = HttpLimits(body_s=0.3)
    server = await started(agent, limits)
    with socket.create_connection(("127.0.0.1", server.port)) as client:
        client.sendall(PUT + b"Content-Length: 3\r\n\r\nab")
        await arrived(server)
        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    time.sleep(limits.body_s)  # noqa: ASYNC251 - a busy event loop notices the reset and the timeout together
    await eventually(lambda: server.connections == 0)
    assert not caplog.records
    await server.stop()


async def test_trickling_bytes_does_not_prevent_a_timeout(server: HttpServer) -> None:
    client = await Client.connect(server.port)
    for byte in GET[: int(LIMITS.head_s) // 2 + 1]:
        client.send(bytes([byte]))
        await arrived(server)
        pass_time(server, 1)
    assert (await client.reply()).status == "HTTP/1.1 408 Request Timeout"
    await client.close()


async def test_idle_connection_is_closed_silently(agent: FakeAgent) -> None:
    server = await started(agent, HttpLimits(idle_s=1))
    fresh, used = await Client.connect(server.port), await Client.connect(server.port)
    used.send(GET)
    await used.reply()
    assert await fresh.closed() == await used.closed() == b""
    await server.stop()


@pytest.mark.parametrize(
    ("head", "body"),
    [
        (b"Content-Length: 2\r\n\r\n", b"{}"),
        (b"Content-Length: 4\r\n\r\n{}", b"{}"),
        (b"Transfer-Encoding: chunked\r\n\r\n", b"2\r\n{}\r\n0\r\n\r\n"),
    ],
    ids=["after its head", "in two parts", "in chunks"],
)
async def test_late_body_is_not_mistaken_for_a_new_request(server: HttpServer, head: bytes, body: bytes) -> None:
    """Otherwise, the idle connection would get a 408 ten seconds later."""
    client = await Client.connect(server.port)
    client.send(PUT + head)
    await arrived(server)
    client.send(body)
    await client.reply()
    pass_time(server, 2 * LIMITS.head_s)
    client.send(GET)
    assert (await client.reply()).body == b'["global"]'
    client.send(GET[:9])
    await arrived(server)
    pass_time(server, LIMITS.head_s)
    assert (await client.reply()).status == "HTTP/1.1 408 Request Timeout"
    await client.close()


async def test_slow_response_does_not_time_out(server: HttpServer, agent: FakeAgent) -> None:
    agent.outcome, agent.held = ok(membership()), True
    client = await Client.connect(server.port)
    client.send(LEADER)
    await agent.was_asked()
    pass_time(server, 2 * LIMITS.idle_s)
    agent.release()
    assert (await client.reply()).body == b'"127.0.0.1:4647"'
    await client.close()


@pytest.mark.parametrize("last", [b"", b"Connection: close\r\n"])
async def test_client_that_does_not_read_is_disconnected(server: HttpServer, agent: FakeAgent, last: bytes) -> None:
    large(agent)
    client = await Client.connect(server.port)
    client.send(b"GET /v1/status/peers HTTP/1.1\r\nHost: x\r\n" + last + b"\r\n")
    await client.reader.readuntil(b"\r\n\r\n")
    await arrived(server)
    pass_time(server, 2 * LIMITS.unread_s)
    with pytest.raises(asyncio.IncompleteReadError):
        await client.reader.readexactly(16 << 20)
    await client.close()


async def test_slow_reader_receives_full_response(server: HttpServer, agent: FakeAgent) -> None:
    large(agent)
    with socket.socket() as sock:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 64 << 10)  # unread bytes stay in the server
        sock.connect(("127.0.0.1", server.port))
        client = Client(*await asyncio.open_connection(sock=sock.dup()))
    client.send(b"GET /v1/status/peers HTTP/1.1\r\nHost: x\r\n\r\n" + GET)
    await client.reader.readuntil(b"\r\n\r\n")
    await client.reader.readline()  # the size of the one chunk
    for _ in range(4):
        await client.reader.readexactly(4 << 20)
        await arrived(server)
        pass_time(server, LIMITS.unread_s - 5)
    await client.reader.readexactly(4)
    await client.reader.readuntil(b"\r\n0\r\n\r\n")
    assert (await client.reply()).body == b'["global"]'
    await client.close()


async def test_client_that_is_still_sending_receives_the_rejection(server: HttpServer) -> None:
    client = await Client.connect(server.port)
    client.send(PUT + b"Content-Length: %d\r\n\r\n" % (8 * LIMITS.max_body_bytes) + b" " * (8 * LIMITS.max_body_bytes))
    await client.writer.drain()
    assert (await client.reply()).status == TOO_LARGE
    await client.close()


async def test_pipelined_requests_over_the_limit_are_queued(server: HttpServer, agent: FakeAgent) -> None:
    """Pipelined requests over the limit have to wait, but they all get a response."""
    agent.outcome, agent.held = ok(membership()), True
    client = await Client.connect(server.port)
    client.send(LEADER)
    await agent.was_asked()
    flood = asyncio.create_task(_flood(client, 2000))
    for _ in range(20):
        await arrived(server)
    assert not flood.done()
    flood.cancel()
    agent.release()
    assert (await client.reply()).body == b'"127.0.0.1:4647"'
    for _ in range(1000):
        assert (await client.reply()).body == b'["global"]'
    await client.close()


async def _flood(client: Client, count: int) -> None:
    for _ in range(count):
        client.send(GET * 1000)
        await client.writer.drain()


async def test_many_connections(agent: FakeAgent) -> None:
    files, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    count = min(MANY, (files - 200) // 2)
    server = HttpServer(agent, "127.0.0.1", 0, HttpLimits(max_conns_per_client=0))
    await server.start()
    agent.outcome, agent.held = ok(membership()), True
    clients = [await Client.connect(server.port) for _ in range(count)]
    for client in clients:
        client.send(LEADER)
    await eventually(lambda: len(agent.waiting) == count)
    agent.release()
    bodies = {(await client.reply()).body for client in clients}
    assert bodies == {b'"127.0.0.1:4647"'}
    for client in clients:
        await client.close()
    await eventually(lambda: server.connections == 0)
    await server.stop()


async def test_garbage_input_is_never_logged(
    server: HttpServer, agent: FakeAgent, caplog: pytest.LogCaptureFixture
) -> None:
    rng = random.Random(8)
    words = [GET, PUT, b"\r\n", b"Content-Length: 5\r\n", b"Transfer-Encoding: chunked\r\n", b"5\r\n", b"hello", b"\n"]
    for _ in range(100):
        client = await Client.connect(server.port)
        for _ in range(rng.randint(1, 8)):
            client.send(rng.choice([*words, rng.randbytes(rng.randint(1, 30))]))
            if rng.random() < 0.3:
                await arrived(server)
        with contextlib.suppress(OSError):  # the server may have closed the connection
            end = rng.random()
            if end < 0.5:
                client.writer.write_eof()
                answers = await client.closed()
                assert answers == b"" or answers.startswith(b"HTTP/1.")
            elif end < 0.75:
                linger = b"\1\0\0\0\0\0\0\0"  # close with a reset
                client.writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, linger)
        await client.close()
    assert (await exchange(server.port, "GET /v1/regions")).body == b'["global"]'
    assert not agent.asked
    assert not [record for record in caplog.records if record.name.startswith("raftsim")]
