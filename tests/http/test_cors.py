"""Check that only the variable endpoints allow cross-origin reads."""

from __future__ import annotations

import pytest

from raftsim.http.http_server import HttpServer
from raftsim.network.limits import HttpLimits
from tests.http.fakes import FakeAgent, Reply, exchange, ok

ORIGIN = "Origin: http://pages.test"
ALLOWED = {"Access-Control-Allow-Origin": "*", "Access-Control-Allow-Credentials": "true"}
PREFLIGHT_VARY = "Accept-Encoding, Origin, Access-Control-Request-Method, Access-Control-Request-Headers"


def shown(reply: Reply) -> dict[str, str]:
    return {name: value for name, value in reply.headers.items() if name.startswith("Access-Control-")}


@pytest.mark.parametrize(
    ("request_line", "status", "headers"),
    [
        ("GET /v1/vars", 200, ALLOWED),
        ("HEAD /v1/vars", 405, ALLOWED),
        ("PUT /v1/vars", 405, {}),
        ("GET /v1/vars?index=x", 400, ALLOWED),
        ("DELETE /v1/var/a?cas=x", 400, ALLOWED),
        ("PUT /v1/var/a", 400, ALLOWED),
        ("POST /v1/var/a", 400, {}),
        ("OPTIONS /v1/var/a", 400, {}),
    ],
)
async def test_cors_headers(
    server: HttpServer, agent: FakeAgent, request_line: str, status: int, headers: dict[str, str]
) -> None:
    agent.outcome = ok({"variables": (), "index": 9})
    reply = await exchange(server.port, request_line, headers=[ORIGIN])
    assert f" {status} " in reply.status
    assert reply.headers["Vary"] == "Accept-Encoding, Origin"
    assert shown(reply) == headers


async def test_request_without_an_origin_gets_only_vary(server: HttpServer, agent: FakeAgent) -> None:
    agent.outcome = ok({"variables": (), "index": 9})
    reply = await exchange(server.port, "GET /v1/vars")
    assert reply.headers["Vary"] == "Accept-Encoding, Origin"
    assert shown(reply) == {}


@pytest.mark.parametrize(
    ("target", "sent", "headers"),
    [
        (
            "/v1/var/a",
            [ORIGIN, "Access-Control-Request-Method: PUT"],
            ALLOWED | {"Access-Control-Allow-Methods": "PUT"},
        ),
        (
            "/v1/vars",
            [ORIGIN, "Access-Control-Request-Method: GET", "Access-Control-Request-Headers: x-nomad-token"],
            ALLOWED | {"Access-Control-Allow-Methods": "GET", "Access-Control-Allow-Headers": "x-nomad-token"},
        ),
        ("/v1/vars", [ORIGIN, "Access-Control-Request-Method: PUT"], {}),
        ("/v1/var/", ["Access-Control-Request-Method: GET"], {}),
    ],
)
async def test_preflight(
    server: HttpServer, agent: FakeAgent, target: str, sent: list[str], headers: dict[str, str]
) -> None:
    reply = await exchange(server.port, f"OPTIONS {target}", headers=sent)
    assert reply.status == "HTTP/1.1 204 No Content"
    assert reply.headers["Vary"] == PREFLIGHT_VARY
    assert shown(reply) == headers
    assert agent.asked == []


async def test_other_endpoints_have_no_cors_headers(server: HttpServer) -> None:
    reply = await exchange(server.port, "GET /v1/regions", headers=[ORIGIN])
    assert reply.headers["Vary"] == "Accept-Encoding"
    assert shown(reply) == {}


OTHER_SITES = [
    ("PUT /v1/acl/bootstrap", "Origin: http://evil.example"),
    ("GET /v1/vars", "Origin: http://evil.example"),
    ("OPTIONS /v1/var/a", "Origin: null"),
    ("DELETE /v1/operator/raft/peer?id=a", "Host: evil.example"),
]


@pytest.mark.parametrize(("request_line", "header"), OTHER_SITES)
async def test_server_can_reject_cross_origin_requests(agent: FakeAgent, request_line: str, header: str) -> None:
    server = HttpServer(agent, "127.0.0.1", 0, names=())
    await server.start()
    try:
        reply = await exchange(server.port, request_line, headers=[header])
        assert (reply.status, shown(reply)) == ("HTTP/1.1 403 Forbidden", {})
        assert reply.body.decode().startswith(f"cross-origin request rejected ({header})")
        assert agent.asked == []
        server.reload(HttpLimits(), {"access-control-allow-origin": "*"})
        assert b"cross-origin request" not in (await exchange(server.port, request_line, headers=[header])).body
    finally:
        await server.stop()


@pytest.mark.parametrize(("request_line", "header"), OTHER_SITES)
async def test_cross_origin_requests_are_accepted_by_default(
    server: HttpServer, request_line: str, header: str
) -> None:
    assert b"cross-origin request" not in (await exchange(server.port, request_line, headers=[header])).body
