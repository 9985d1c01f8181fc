"""Blocking queries: the request that the node gets for each `index` and `wait`."""

import pytest

from raftsim.http.http_server import HttpServer
from raftsim.server.requests import BUSY, Query
from tests.http.fakes import FakeAgent, exchange, ok, refused

FOUND = ok({"variable": {"Path": "a", "Items": {"k": "v"}}, "index": 9})


async def asked(server: HttpServer, agent: FakeAgent, target: str) -> Query:
    agent.outcome = FOUND if "/v1/var/" in target else ok({"variables": (), "index": 9})
    reply = await exchange(server.port, f"GET {target}")
    assert reply.status == "HTTP/1.1 200 OK"
    (query,) = agent.asked
    assert isinstance(query, Query)
    return query


@pytest.mark.parametrize("target", ["/v1/vars?", "/v1/var/a?"])
@pytest.mark.parametrize(
    ("wait", "least_s"),
    [("", 300), ("&wait=0", 300), ("&wait=-5s", 300), ("&wait=2h", 300), ("&wait=1600ms", 1.6), ("&wait=1m", 60)],
)
async def test_wait_is_capped_and_jitter_is_bounded(
    server: HttpServer, agent: FakeAgent, target: str, wait: str, least_s: float
) -> None:
    query = await asked(server, agent, f"{target}index=18446744073709551615{wait}")
    assert (query.after, query.data_only) == (18446744073709551615, True)
    assert least_s <= query.wait_s <= least_s * 17 / 16


async def test_wait_has_jitter(server: HttpServer, agent: FakeAgent) -> None:
    waits = set()
    for _ in range(8):
        waits.add((await asked(server, agent, "/v1/var/a?index=3&wait=1m&stale")).wait_s)
        agent.asked.clear()
    assert len(waits) > 1


@pytest.mark.parametrize("query", ["", "index=0", "wait=1m", "index=0&wait=1m"])
async def test_query_without_index_does_not_block(server: HttpServer, agent: FakeAgent, query: str) -> None:
    assert (await asked(server, agent, f"/v1/vars?{query}")).after is None


async def test_blocking_query_limit_returns_429(server: HttpServer, agent: FakeAgent) -> None:
    agent.outcome = refused(BUSY, "max_blocking_queries")
    reply = await exchange(server.port, "GET /v1/vars?index=1")
    assert reply.status == "HTTP/1.1 429 Too Many Requests"
    assert b"max_blocking_queries" in reply.body
