"""A request for another region is handled by a server in that region."""

import asyncio
import json
from collections.abc import AsyncIterator
from dataclasses import replace
from typing import Any

import aiohttp
import pytest

from raftsim.agent.free_ports import free_ports
from raftsim.http.http_server import HttpServer
from raftsim.http.server_interface import OtherRegion
from raftsim.network.file_budget import FileBudget
from raftsim.network.resolver import Resolver
from raftsim.network.tls.contexts import client_context
from raftsim.server.requests import NO_LEADER, OK, REFUSED, Command, Outcome
from tests.http.fakes import SETTINGS, FakeAgent
from tests.network.fake_dns import FakeDns

HOST = "127.0.0.1"


@pytest.fixture
async def there() -> AsyncIterator[tuple[FakeAgent, str]]:
    """An agent of region `b`, and its URL."""
    agent = FakeAgent(region="b")
    server = HttpServer(agent, HOST, 0)
    await server.start()
    yield agent, f"http://{HOST}:{server.port}"
    await server.stop()


async def send(here: FakeAgent, path: str, method: str = "GET", **options: Any) -> tuple[int, str, Any]:
    server = HttpServer(here, HOST, 0)
    await server.start()
    try:
        async with (
            aiohttp.ClientSession() as session,
            session.request(method, f"http://{HOST}:{server.port}{path}", **options) as response,
        ):
            return response.status, await response.text(), response.headers
    finally:
        await server.stop()


def closed() -> str:
    """A URL where nothing listens."""
    return f"http://{HOST}:{free_ports(HOST, 1)[0]}"


def region(name: str, urls: tuple[str, ...]) -> OtherRegion:
    resolver = Resolver(FakeDns(remote=[HOST]).lookup)
    return OtherRegion(urls, f"server.{name}.nomad", client_context, resolver, FileBudget().forwarding)


def agent_with_region_b(*urls: str) -> FakeAgent:
    return FakeAgent(region="a", regions={"b": region("b", urls)})


@pytest.mark.parametrize("path", ["/v1/namespaces", "/v1/namespace/prod"])
async def test_namespace_requests_are_forwarded(there, path):
    agent, url = there
    agent.outcome = Outcome(REFUSED, reason=NO_LEADER)
    await send(agent_with_region_b(url), f"{path}?region=b")
    assert agent.asked


async def test_request_is_forwarded_to_remote_region(there: tuple[FakeAgent, str]) -> None:
    agent, url = there
    here = agent_with_region_b(closed(), url)  # the first server is gone
    agent.outcome = Outcome(OK, {"leader": "x:1", "servers": []})
    assert (await send(here, "/v1/status/leader?region=b"))[:2] == (200, '"x:1"')
    body = json.dumps({"Path": "p/q", "Items": {"k": "é"}})
    await send(here, "/v1/var/p%2Fq?region=b&cas=0", "PUT", data=body)
    assert isinstance(agent.asked[-1], Command)
    assert here.asked == []


@pytest.mark.parametrize("method", ["GET", "OPTIONS"])
async def test_contacted_server_decides_which_site_is_allowed(there: tuple[FakeAgent, str], method: str) -> None:
    agent, url = there
    agent.outcome = Outcome(OK, {"variables": (), "index": 9})
    here = agent_with_region_b(url)
    site = "https://board.example"
    page = {"Origin": site, "Sec-Fetch-Site": "cross-site", "Access-Control-Request-Method": "GET"}
    assert (await send(here, "/v1/vars?region=b", method, headers=page))[0] == 403
    here.api_settings = replace(SETTINGS, allowed_origin=site)
    status, _, headers = await send(here, "/v1/vars?region=b", method, headers=page)
    assert (status, len(agent.asked)) == ((200, 1) if method == "GET" else (204, 0))
    assert headers.getall("Access-Control-Allow-Origin") == [site]


async def test_remote_errors_and_headers_are_passed_through(there: tuple[FakeAgent, str]) -> None:
    status, text, headers = await send(agent_with_region_b(there[1]), "/v1/status/leader?region=b&stale=x")
    assert (status, text) == (400, "Expect `true` or `false` for `stale` query string parameter")
    assert len(headers.getall("X-Raft-Term")) == 1


async def test_forwarded_stream_is_not_buffered(there: tuple[FakeAgent, str]) -> None:
    here = HttpServer(agent_with_region_b(there[1]), HOST, 0)
    await here.start()
    url = f"http://{HOST}:{here.port}/v1/event/stream?region=b"
    async with aiohttp.ClientSession() as session, session.get(url) as response:
        assert await response.content.readline() == b"{}\n"
    await here.stop()


async def test_agent_local_endpoints_are_not_forwarded(there: tuple[FakeAgent, str]) -> None:
    here = agent_with_region_b(there[1])
    assert (await send(here, "/v1/raftsim/status?region=nowhere"))[:2] == (500, "No path to region")
    assert (await send(here, "/v1/regions?region=b"))[:2] == (200, '["a","b"]')
    assert json.loads((await send(here, "/v1/agent/members?region=b"))[1])["ServerRegion"] == "a"


async def test_forwarding_uses_the_servers_resolver_and_file_budget(there: tuple[FakeAgent, str]) -> None:
    agent, url = there
    agent.outcome = Outcome(OK, {"leader": "x:1", "servers": []})
    here = agent_with_region_b(url.replace(HOST, "typo"), url.replace(HOST, "remote"))
    assert (await send(here, "/v1/status/leader?region=b"))[0] == 200
    files = here.regions["b"].files
    assert files.open == 0
    files.open = files.limit
    status, text, _ = await send(here, "/v1/status/leader?region=b")
    assert status == 500
    assert "too many open connections" in text


async def test_unreachable_region() -> None:
    here = agent_with_region_b(closed())
    assert (await send(here, "/v1/status/leader?region=c"))[:2] == (500, "No path to region")
    status, text, _ = await send(here, "/v1/status/leader?region=b")
    assert status == 500
    assert text.startswith("rpc error: failed to get conn: ")


async def test_forwarded_request_is_not_forwarded_again(there: tuple[FakeAgent, str]) -> None:
    """The two servers disagree on their regions: each knows the other one as a server of region c."""
    agent, url = there
    here = FakeAgent(region="a", regions={"c": region("c", (url,))})
    server = HttpServer(here, HOST, 0)
    await server.start()
    agent.regions = {"c": region("c", (f"http://{HOST}:{server.port}",))}
    target = f"http://{HOST}:{server.port}/v1/status/leader?region=c"
    async with aiohttp.ClientSession() as session, session.get(target, headers={"Via": "1.1 proxy"}) as response:
        assert (response.status, await response.text()) == (500, "No path to region")
    await server.stop()


async def test_lost_write_response_has_unknown_outcome() -> None:
    async def lose(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        writer.close()

    async with await asyncio.start_server(lose, HOST, 0) as other:
        here = agent_with_region_b(f"http://{HOST}:{other.sockets[0].getsockname()[1]}")
        for method, outcome in (("PUT", "unknown"), ("GET", "refused")):
            status, text, headers = await send(here, "/v1/var/p?region=b", method)
            assert (status, text, headers["X-Raft-Outcome"]) == (500, "rpc error: EOF", outcome)


@pytest.mark.parametrize("method", ["PUT", "POST", "DELETE"])
@pytest.mark.parametrize("server_exits", [False, True])
async def test_write_is_sent_once_if_its_response_is_lost(
    there: tuple[FakeAgent, str], method: str, server_exits: bool
) -> None:
    """A retry that failed to connect would look like a write that was never sent, and go to the next server."""
    received = []

    async def lose(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        received.append(await reader.readuntil(b"}}"))
        if server_exits:
            first.close()
        writer.close()

    second, second_url = there
    async with await asyncio.start_server(lose, HOST, 0) as first:
        here = agent_with_region_b(f"http://{HOST}:{first.sockets[0].getsockname()[1]}", second_url)
        _, _, headers = await send(here, "/v1/var/p?region=b", method, json={"Items": {"k": "v"}})
    assert (len(received), second.asked) == (1, [])
    assert headers["X-Raft-Outcome"] == "unknown"
