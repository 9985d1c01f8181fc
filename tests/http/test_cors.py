"""Check that only the variable endpoints allow cross-origin reads."""

from dataclasses import replace

import pytest

from raftsim.http.http_server import HttpServer
from tests.http.fakes import SETTINGS, FakeAgent, Reply, exchange, ok

ORIGIN = "Origin: http://pages.test"
ALLOWED = {"Access-Control-Allow-Origin": "*", "Access-Control-Allow-Credentials": "true"}
PREFLIGHT_VARY = "Accept-Encoding, Origin, Access-Control-Request-Method, Access-Control-Request-Headers"


@pytest.fixture
def agent() -> FakeAgent:
    return FakeAgent(api_settings=replace(SETTINGS, allowed_origin="*"))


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


@pytest.mark.parametrize(("allowed", "origin"), [("http://pages.test", "http://pages.test"), ("", "http://x")])
@pytest.mark.parametrize("preflight", [False, True])
async def test_only_the_allowed_origin_is_named(
    server: HttpServer, agent: FakeAgent, allowed: str, origin: str, preflight: bool
) -> None:
    agent.api_settings = replace(SETTINGS, allowed_origin=allowed)
    agent.outcome = ok({"variables": (), "index": 9})
    headers = [f"Origin: {origin}", "Access-Control-Request-Method: GET"]
    reply = await exchange(server.port, f"{'OPTIONS' if preflight else 'GET'} /v1/vars", headers=headers)
    assert reply.status.split()[1] == ("204" if preflight else "200")
    assert reply.headers.get("Access-Control-Allow-Origin", "") == allowed
