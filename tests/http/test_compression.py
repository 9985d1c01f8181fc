"""Compressed responses, and long bodies as a chunk."""

import gzip
import json
import zlib
from random import Random

import pytest

from raftsim.http.compression import MAX_CODED_BYTES, compressed
from raftsim.http.http_server import HttpServer
from raftsim.http.request_response import HttpResponse
from raftsim.http.responder import SIZED_BYTES
from raftsim.machine.base import run_to_completion
from raftsim.server.requests import NO_LEADER
from tests.http.fakes import Client, FakeAgent, Reply, exchange, membership, ok, refused

PEERS = "GET /v1/status/peers"
LEADER = b'"127.0.0.1:4647"'


async def request_encoded(server: HttpServer, request: str, accept: str, *more: str) -> Reply:
    return await exchange(server.port, request, headers=[f"Accept-Encoding: {accept}", *more])


@pytest.mark.parametrize("accept", ["gzip", "gzip, deflate", "br ,gzip", "deflate;q=1, gzip", "x,,gzip , deflate"])
async def test_first_supported_encoding_is_used(server: HttpServer, agent: FakeAgent, accept: str) -> None:
    agent.outcome = ok(membership())
    reply = await request_encoded(server, "GET /v1/status/leader", accept)
    assert (reply.headers["Content-Encoding"], reply.headers["Content-Type"]) == ("gzip", "application/json")
    assert reply.headers["Content-Length"] == str(len(reply.body))
    assert gzip.decompress(reply.body) == LEADER


@pytest.mark.parametrize(("coding", "wbits"), [("gzip", 31), ("deflate", -15)])
@pytest.mark.parametrize("half_bytes", [1, 124, 125, 1000, 16_000, 30_000])
def test_window_covers_the_body(coding: str, wbits: int, half_bytes: int) -> None:
    body = 2 * Random(0).randbytes(half_bytes)
    response = run_to_completion(compressed(HttpResponse(body=body), {"accept-encoding": coding}))
    assert zlib.decompress(response.body, wbits) == body
    assert len(response.body) <= 1.2 * len(zlib.compress(body, 1, wbits))


async def test_deflate_has_no_zlib_header(server: HttpServer, agent: FakeAgent) -> None:
    agent.outcome = ok(membership())
    reply = await request_encoded(server, "GET /v1/status/leader", "deflate, gzip")
    assert reply.headers["Content-Encoding"] == "deflate"
    assert zlib.decompress(reply.body, -15) == LEADER


@pytest.mark.parametrize("accept", ["gzip;q=1.0", "GZIP", "*", "identity", "", "gzip;q=0, deflate;q=1"])
async def test_unsupported_encodings_are_ignored(server: HttpServer, agent: FakeAgent, accept: str) -> None:
    agent.outcome = ok(membership())
    reply = await request_encoded(server, "GET /v1/status/leader", accept)
    assert "Content-Encoding" not in reply.headers
    assert reply.body == LEADER


async def test_upgrade_header_disables_compression(server: HttpServer, agent: FakeAgent) -> None:
    agent.outcome = ok(membership())
    assert (await request_encoded(server, "GET /v1/status/leader", "gzip", "Upgrade: any")).body == LEADER


async def test_empty_body_is_compressed(server: HttpServer) -> None:
    reply = await request_encoded(server, "PUT /v1/system/gc", "gzip")
    assert (reply.headers["Content-Encoding"], reply.headers["Content-Length"]) == ("gzip", "23")
    assert reply.headers["Content-Type"] == "application/octet-stream"
    assert gzip.decompress(reply.body) == b""
    reply = await request_encoded(server, "GET /v1/nope", "deflate")
    assert (reply.status, zlib.decompress(reply.body, -15)) == ("HTTP/1.1 404 Not Found", b"")


async def test_error_response_is_compressed(server: HttpServer) -> None:
    reply = await request_encoded(server, "GET /v1/operator/raft/x", "gzip")
    assert reply.status == "HTTP/1.1 404 Not Found"
    assert reply.headers["Content-Type"] == "text/plain; charset=utf-8"
    assert gzip.decompress(reply.body) == b"Invalid method"


async def test_no_content_response_has_no_body(server: HttpServer) -> None:
    reply = await request_encoded(server, "GET /v1/operator/license", "gzip")
    assert (reply.headers["Content-Encoding"], reply.body) == ("gzip", b"")
    assert "Content-Length" not in reply.headers


async def test_compression_keeps_the_content_type(server: HttpServer, agent: FakeAgent) -> None:
    agent.outcome = ok({"result": "conflict", "variable": None, "index": 0})
    plain = await exchange(server.port, "PUT /v1/var/a", b'{"Items":{"k":"v"}}')
    assert plain.headers["Content-Type"] == "text/plain; charset=utf-8"
    reply = await exchange(server.port, "PUT /v1/var/a", b'{"Items":{"k":"v"}}', ["Accept-Encoding: gzip"])
    assert reply.status == "HTTP/1.1 409 Conflict"
    assert reply.headers["Content-Type"] == plain.headers["Content-Type"]
    assert gzip.decompress(reply.body) == plain.body


@pytest.mark.parametrize("over", [0, 1])
async def test_very_long_body_is_not_compressed(server: HttpServer, agent: FakeAgent, over: int) -> None:
    agent.outcome = ok({"leader": "", "servers": [{"address": "x" * (MAX_CODED_BYTES - 4 + over)}]})
    assert ("Content-Encoding" in (await request_encoded(server, PEERS, "gzip")).headers) == (over == 0)


@pytest.mark.parametrize("over", [0, 1])
async def test_long_body_is_sent_as_a_chunk(server: HttpServer, agent: FakeAgent, over: int) -> None:
    address = "x" * (SIZED_BYTES - 4 + over)
    agent.outcome = ok({"leader": "", "servers": [{"address": address}]})
    reply = await exchange(server.port, PEERS)
    assert json.loads(reply.body) == [address]
    assert ("Transfer-Encoding" in reply.headers) == (over == 1)
    assert ("Content-Length" in reply.headers) == (over == 0)
    assert "Content-Length" in (await request_encoded(server, PEERS, "gzip")).headers  # short after compression


async def test_http_1_0_response_is_not_chunked(server: HttpServer, agent: FakeAgent) -> None:
    agent.outcome = ok({"leader": "", "servers": [{"address": "x" * 10_000}]})
    client = await Client.connect(server.port)
    client.send(f"{PEERS} HTTP/1.0\r\n\r\n".encode())
    reply = await client.reply()
    assert reply.headers["Content-Length"] == str(len(reply.body)) == "10004"
    assert await client.closed() == b""


async def test_deferred_error_is_compressed(server: HttpServer, agent: FakeAgent) -> None:
    agent.outcome = refused(NO_LEADER)
    reply = await request_encoded(server, "GET /v1/status/leader", "gzip")
    assert gzip.decompress(reply.body) == b"No cluster leader"
