"""Check that oversized and malformed requests get a clear error, never reach the agent, and aren't logged."""

import asyncio
from unittest.mock import Mock

import pytest

from raftsim.agent.free_ports import free_ports
from raftsim.http import client_connection
from raftsim.http.client_connection import TOO_MANY, TOO_MANY_FROM_CLIENT
from raftsim.http.http_server import HttpServer
from raftsim.network.limits import HttpLimits
from tests.http.fakes import TOO_LARGE, Client, FakeAgent, exchange, membership, ok
from tests.polling import eventually

LIMITS = HttpLimits()
GET = b"GET /v1/regions HTTP/1.1\r\nHost: x\r\n\r\n"
PUT = b"PUT /v1/var/a HTTP/1.1\r\nHost: x\r\n"
ITEMS = b'{"Items":{"k":"v"}}'
STORED = {"result": "ok", "variable": {"Path": "a"}, "index": 5}


@pytest.mark.parametrize(
    "sent",
    [
        b"nonsense\r\n\r\n",
        b"GET /v1/regions HTTP/9.9\r\n\r\n",
        b"G@T /v1/regions HTTP/1.1\r\nHost: x\r\n\r\n",
        b"GET /v1 /regions HTTP/1.1\r\nHost: x\r\n\r\n",
        b"GET regions HTTP/1.1\r\nHost: x\r\n\r\n",
        b"GET http:///x HTTP/1.1\r\nHost: x\r\n\r\n",
        b"GET /\xff HTTP/1.1\r\nHost: x\r\n\r\n",
        b"GET /v1/regions HTTP/1.1\r\nbad header\r\n\r\n",
        b"GET /v1/regions HTTP/1.1\r\nHost: x\r\nContent-Length: x\r\n\r\n",
        b"GET /v1/regions HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n",
        b"GET /v1/regions?" + b"a" * 20_000 + b" HTTP/1.1\r\nHost: x\r\n\r\n",
        b"GET /v1/regions HTTP/1.1\r\nHost: x\r\nX: " + b"a" * 20_000 + b"\r\n\r\n",
        b"GET /v1/regions HTTP/1.1\r\n" + b"X: a\r\n" * 1000 + b"\r\n",
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
        b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
        PUT + b"Transfer-Encoding: chunked\r\n\r\nzz\r\n",
    ],
    ids=lambda sent: repr(sent[:60]),
)
async def test_malformed_request_gets_400(
    server: HttpServer, agent: FakeAgent, caplog: pytest.LogCaptureFixture, sent: bytes
) -> None:
    client = await Client.connect(server.port)
    client.send(sent)
    reply = await client.reply()
    assert reply.status.endswith(" 400 Bad Request")
    assert reply.headers["Content-Type"] == "text/plain; charset=utf-8"
    assert await client.closed() == b""
    assert not agent.asked
    assert not caplog.records


async def test_connect_is_rejected(server: HttpServer) -> None:
    client = await Client.connect(server.port)
    client.send(b"CONNECT example.org:443 HTTP/1.1\r\nHost: example.org\r\n\r\n")
    assert (await client.reply()).status == "HTTP/1.1 404 Not Found"
    await client.close()


async def test_upgrade_is_not_accepted(server: HttpServer) -> None:
    client = await Client.connect(server.port)
    client.send(GET[:-2] + b"Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n" + GET)
    assert [(await client.reply()).status for _ in range(2)] == ["HTTP/1.1 200 OK"] * 2
    await client.close()


async def test_largest_body_is_read(server: HttpServer) -> None:
    reply = await exchange(server.port, "PUT /v1/var/a", b" " * LIMITS.max_body_bytes)
    assert (reply.status, reply.body) == ("HTTP/1.1 400 Bad Request", b"EOF")


async def test_oversized_body_is_rejected_before_it_is_read(server: HttpServer, agent: FakeAgent) -> None:
    client = await Client.connect(server.port)
    client.send(PUT + b"Content-Length: %d\r\n\r\n" % (LIMITS.max_body_bytes + 1))
    reply = await client.reply()
    assert reply.status == TOO_LARGE
    assert b"1048576 bytes" in reply.body
    assert not agent.asked
    assert await client.closed() == b""  # The server doesn't wait for the body indefinitely.


async def test_oversized_chunked_body_is_rejected(server: HttpServer, agent: FakeAgent) -> None:
    client = await Client.connect(server.port)
    chunk = b"10000\r\n" + b" " * 0x10000 + b"\r\n"
    client.send(PUT + b"Transfer-Encoding: chunked\r\n\r\n" + chunk * 17 + b"0\r\n\r\n")
    assert (await client.reply()).status == TOO_LARGE
    assert not agent.asked
    await client.close()


async def test_rejected_body_closes_the_connection_even_if_fully_received(server: HttpServer) -> None:
    client = await Client.connect(server.port)
    size = LIMITS.max_body_bytes + 1
    client.send(PUT + b"Content-Length: %d\r\n\r\n" % size + b" " * size)
    reply = await client.reply()
    assert (reply.status, reply.headers["Connection"]) == (TOO_LARGE, "close")
    assert await client.closed() == b""


async def test_header_limit_applies_to_all_headers_combined(server: HttpServer) -> None:
    """Otherwise, each of 128 headers could be as large as the entire limit."""
    head = GET[:-2] + b"A: %b\r\nB: %b\r\n\r\n"
    rest = LIMITS.max_head_bytes - len(head % (b"", b""))
    client = await Client.connect(server.port)
    client.send(head % (b"a" * (rest // 2), b"b" * (rest - rest // 2)))
    assert (await client.reply()).status == "HTTP/1.1 200 OK"
    client.send(head % (b"a" * (rest // 2), b"b" * (rest - rest // 2 + 1)))
    reply = await client.reply()
    assert reply.status == "HTTP/1.1 400 Bad Request"
    assert b"16384 bytes" in reply.body
    assert await client.closed() == b""


async def test_expect_100_continue(server: HttpServer, agent: FakeAgent) -> None:
    agent.outcome = ok(STORED)
    client = await Client.connect(server.port)
    client.send(PUT + b"Expect: 100-continue\r\nContent-Length: %d\r\n\r\n" % len(ITEMS))
    assert (await client.reply()).status == "HTTP/1.1 100 Continue"
    client.send(ITEMS)
    reply = await client.reply()
    assert (reply.status, reply.body) == ("HTTP/1.1 200 OK", b'{"Path":"a"}')
    await client.close()


async def test_chunked_bodies(server: HttpServer, agent: FakeAgent) -> None:
    agent.outcome = ok(STORED)
    client = await Client.connect(server.port)
    client.send(PUT + b"Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n" % (len(ITEMS), ITEMS))
    assert (await client.reply()).status == "HTTP/1.1 200 OK"
    client.send(PUT + b"Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n")
    assert (await client.reply()).body == b"EOF"
    await client.close()


async def test_compressed_body_is_not_decompressed(server: HttpServer) -> None:
    reply = await exchange(server.port, "PUT /v1/var/a", ITEMS[:-1], ["Content-Encoding: gzip"])
    assert reply.body == b"unexpected EOF"


async def test_too_many_connections_from_one_client(agent: FakeAgent) -> None:
    server = HttpServer(agent, "127.0.0.1", 0, HttpLimits(max_conns_per_client=2))
    await server.start()
    clients = [await Client.connect(server.port) for _ in range(2)]
    for client in clients:
        client.send(GET)
        await client.reply()
    refused = await Client.connect(server.port)
    assert await refused.closed() == (
        b"HTTP/1.1 429 Too Many Requests\r\nContent-Type: text/plain\r\nContent-Length: 81\r\n"
        b"Connection: close\r\n\r\n"
        b"Your IP is issuing too many concurrent connections, please rate limit your calls\n"
    )
    await refused.close()
    clients[0].send(b"nonsense\r\n\r\n")  # the server closes this connection, which frees a slot
    await clients[0].closed()
    assert (await exchange(server.port, "GET /v1/regions")).status == "HTTP/1.1 200 OK"
    await clients[1].close()
    await server.stop()


@pytest.mark.parametrize("limits", [HttpLimits(max_conns_per_client=2), HttpLimits(max_conns=2)])
async def test_closed_connections_do_not_count_against_the_limits(agent: FakeAgent, limits: HttpLimits) -> None:
    server = HttpServer(agent, "127.0.0.1", 0, limits)
    await server.start()
    for _ in range(20):
        client = await Client.connect(server.port)
        client.send(GET)
        assert (await client.reply()).status == "HTTP/1.1 200 OK"
        await client.close()
    await server.stop()


@pytest.mark.parametrize("limits", [HttpLimits(max_conns_per_client=1), HttpLimits(max_conns=1)])
async def test_connection_that_is_being_closed_makes_room_for_one_more(agent, limits, monkeypatch) -> None:
    """The event loop reports a closed connection one iteration later, and new ones can arrive in between."""
    monkeypatch.setattr(client_connection, "_HALF_CLOSED_GRACE_S", 3600)
    server = HttpServer(agent, "127.0.0.1", 0, limits)
    await server.start()
    try:
        await (await Client.connect(server.port)).close()
        (old,) = await eventually(lambda: [other for other in server._open.values() if other.is_lingering])
        old._end_grace_period()
        new = [Mock(address=old.address, is_lingering=False, is_finished=False, idle_s=0) for _ in range(2)]
        rejections = [server._admit(connection) for connection in new]
        assert rejections in ([None, TOO_MANY_FROM_CLIENT], [None, TOO_MANY])
    finally:
        await server.stop()


async def refused_by(server: HttpServer) -> bytes:
    client = await Client.connect(server.port)
    return await client.closed()


async def test_too_many_connections_in_total(agent: FakeAgent) -> None:
    agent.outcome, agent.held = ok(membership()), True
    server = HttpServer(agent, "127.0.0.1", 0, HttpLimits(max_conns=1))
    await server.start()
    busy = await Client.connect(server.port)
    busy.send(b"GET /v1/status/leader HTTP/1.1\r\nHost: x\r\n\r\n")
    await agent.was_asked()
    assert await refused_by(server) == TOO_MANY
    assert len(TOO_MANY.partition(b"\r\n\r\n")[2]) == 42
    agent.release()
    assert (await busy.reply()).status == "HTTP/1.1 200 OK"
    await busy.close()
    await server.stop()


async def test_new_connection_replaces_the_longest_idle_one(agent: FakeAgent) -> None:
    server = HttpServer(agent, "127.0.0.1", 0, HttpLimits(max_conns=2))
    await server.start()
    clients = []
    for _ in range(2):
        clients.append(await Client.connect(server.port))
        clients[-1].send(GET)
        await clients[-1].reply()
        server.tick()
    assert (await exchange(server.port, "GET /v1/regions")).status == "HTTP/1.1 200 OK"
    assert await clients[0].closed() == b""
    clients[1].send(GET)
    assert (await clients[1].reply()).status == "HTTP/1.1 200 OK"
    await clients[1].close()
    await server.stop()


async def test_custom_limits_are_enforced(agent: FakeAgent) -> None:
    server = HttpServer(agent, "127.0.0.1", 0, HttpLimits(max_head_bytes=200, max_headers=3, max_body_bytes=10))
    await server.start()
    assert (await exchange(server.port, "GET /v1/regions")).status == "HTTP/1.1 200 OK"
    assert (await exchange(server.port, "GET /v1/regions?" + "a" * 200)).status.endswith(" 400 Bad Request")
    assert (await exchange(server.port, "GET /v1/regions", headers=["A: b"] * 3)).status.endswith(" 400 Bad Request")
    large = await exchange(server.port, "PUT /v1/var/a", ITEMS)
    assert large.status == TOO_LARGE
    assert b" 10 bytes" in large.body
    server.reload(HttpLimits(), {})
    assert (await exchange(server.port, "PUT /v1/var/a", ITEMS)).status == "HTTP/1.1 500 Internal Server Error"
    await server.stop()


async def test_configured_response_headers(agent: FakeAgent) -> None:
    extra = {"X-Frame-Options": "DENY", "content-type": "never"}
    server = HttpServer(agent, "127.0.0.1", 0, extra_headers=extra)
    await server.start()
    reply = await exchange(server.port, "GET /v1/regions")
    assert reply.headers["X-Frame-Options"] == "DENY"
    assert reply.headers["Content-Type"] == "application/json"  # the endpoint's own header takes precedence
    assert "content-type" not in reply.headers
    assert "X-Frame-Options" not in (await exchange(server.port, "GET /")).headers
    await server.stop()


@pytest.mark.linux
async def test_several_addresses_one_port(agent: FakeAgent) -> None:
    (port,) = free_ports("127.0.0.1", 1)
    server = HttpServer(agent, ["127.0.0.1", "127.0.0.2"], port)
    await server.start()
    for host in ("127.0.0.1", "127.0.0.2"):
        client = Client(*await asyncio.open_connection(host, port))
        client.send(GET)
        assert (await client.reply()).status == "HTTP/1.1 200 OK"
        await client.close()
    await server.stop()
