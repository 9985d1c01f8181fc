"""Test /v1/acl/ with ACLs disabled, and the node requests that authorization makes with ACLs enabled."""

import json
from types import SimpleNamespace
from typing import Any

import pytest

from raftsim.http.endpoints.acl_roles import create_role
from raftsim.http.errors import HttpError
from raftsim.http.http_server import HttpServer
from raftsim.http.request_response import NodeRequest, make_request
from raftsim.machine.acl_machine import FULL
from raftsim.machine.acl_permissions import GrantsCache
from raftsim.machine.acl_records import digest
from raftsim.server.requests import NO_LEADER, OK, TIMED_OUT, Outcome, Query
from tests.http.contract import JSON, TEXT, Case, check, names
from tests.http.fakes import FakeAgent, exchange, ok, refused

SECRET = "11111111-2222-3333-4444-555555555555"
OFF = "ACL support disabled"
NOBODY = (
    '{"ExpirationTTL":"","AccessorID":"acls-disabled","SecretID":"","Name":"ACLs disabled token","Type":"client",'
    '"Policies":null,"Roles":null,"Global":false,"Hash":null,"CreateTime":"0001-01-01T00:00:00Z",'
    '"ExpirationTime":null,"CreateIndex":0,"ModifyIndex":0}'
)
FRESH = {"X-Nomad-Index": "0", "X-Nomad-Knownleader": "true", "X-Nomad-Lastcontact": "0"}

CASES = [
    *(
        Case(request, 400, OFF, TEXT)
        for request in ("PUT /v1/acl/bootstrap", "GET /v1/acl/tokens", "GET /v1/acl/policies")
    ),
    *(Case(f"{method} /v1/acl/policy/p", 400, OFF, TEXT) for method in ("GET", "DELETE")),
    *(Case(f"{method} /v1/acl/token/t", 400, OFF, TEXT) for method in ("GET", "DELETE")),
    Case("PUT /v1/acl/policy/p", 400, OFF, TEXT, send='{"Name":"p"}'),
    Case("PUT /v1/acl/token/t", 400, OFF, TEXT, send='{"AccessorID":"t"}'),
    Case("POST /v1/acl/token", 400, OFF, TEXT, send="{}"),
    Case("GET /v1/acl/token/self", 200, NOBODY, JSON | FRESH),
    Case("GET /v1/acl/token/self?region=elsewhere", 500, "No path to region", TEXT),
    *(Case(f"GET {path}", 405, "Invalid method", TEXT) for path in ("/v1/acl/bootstrap", "/v1/acl/token")),
    *(
        Case(f"PUT {path}", 405, "Invalid method", TEXT)
        for path in ("/v1/acl/tokens", "/v1/acl/policies", "/v1/acl/token/self")
    ),
    *(Case(f"{method} /v1/acl/token/", 400, "Missing Token Accessor", TEXT) for method in ("GET", "DELETE")),
    Case("GET /v1/acl/policy/", 400, "Missing Policy Name", TEXT),
    Case("PATCH /v1/acl/policy/p", 405, "Invalid method", TEXT),
    Case("PUT /v1/acl/token/t", 400, "ACL token accessor does not match request path", TEXT, send="{}"),
    Case("PUT /v1/acl/policy/p", 400, "ACL policy name does not match request path", TEXT, send='{"Name":"q"}'),
    Case("GET /v1/acl/tokens?index=x", 400, "Invalid index", TEXT),
]


class FakeAcl:
    owner = digest("the owner's")
    min_ttl_ns = 60_000_000_000
    max_ttl_ns = 86_400_000_000_000

    def __init__(self) -> None:
        self.grants_cache: GrantsCache = {}

    def reset_index(self) -> int:
        return 0


@pytest.mark.parametrize("case", CASES, ids=names)
async def test_acls_disabled(server: HttpServer, agent: FakeAgent, case: Case) -> None:
    await check(server, agent, case)


def nobody(**policies: Any) -> Outcome:
    return ok({"token": None, "policies": policies, "texts": [], "missing": [], "changed": 1, "index": 1})


@pytest.mark.parametrize(
    ("request_line", "stale", "outcome", "status", "text"),
    [
        ("GET /v1/operator/raft/configuration", False, nobody(), "403", "Permission denied"),
        ("GET /v1/operator/raft/configuration?stale", True, nobody(), "403", "Permission denied"),
        ("GET /v1/operator/raft/configuration", False, refused(NO_LEADER), "500", "No cluster leader"),
        ("GET /v1/agent/self", True, nobody(), "403", "Permission denied"),
        ("GET /v1/operator/autopilot/health", False, nobody(), "403", "Permission denied"),
        ("PUT /v1/raftsim/compaction", True, nobody(), "403", "Permission denied"),
        ("PUT /v1/raftsim/fault/link", True, nobody(), "403", "Permission denied"),
        (
            "DELETE /v1/var/a",
            False,
            refused(TIMED_OUT, forwarded=True),
            "500",
            "rpc error: timed out waiting for the leader to respond; nothing was changed",
        ),
    ],
)
async def test_token_lookup_uses_request_consistency_mode(
    server: HttpServer, agent: FakeAgent, request_line: str, stale: bool, outcome: Outcome, status: str, text: str
) -> None:
    agent.acl, agent.outcome = FakeAcl(), outcome
    body = b"{}" if request_line.startswith("PUT") else b""
    reply = await exchange(server.port, request_line, body, [f"X-Nomad-Token: {SECRET}"])
    assert (reply.status.split()[1], reply.body.decode()) == (status, text)
    assert agent.asked == [Query(("acl", digest(SECRET)), stale)]
    assert SECRET not in str(agent.asked)


async def test_owner_token_is_verified_locally(server: HttpServer, agent: FakeAgent) -> None:
    agent.acl = FakeAcl()
    reply = await exchange(server.port, "GET /v1/raftsim/fault/link", headers=["X-Nomad-Token: the owner's"])
    assert b"without -faults" in reply.body
    assert agent.asked == []


async def test_public_endpoints_skip_token_lookup(server: HttpServer, agent: FakeAgent) -> None:
    agent.acl = FakeAcl()
    assert (await exchange(server.port, "GET /v1/regions")).body == b'["global"]'
    assert agent.asked == []


# A role is stored as a policy, so it counts toward the policy limit.


def test_role_limit_error_mentions_policies_and_roles() -> None:
    body = json.dumps({"Name": "viewer", "Policies": [{"Name": "members"}]}).encode()
    facts = FakeAgent(acl=SimpleNamespace())
    answer = create_role(make_request("PUT", "/v1/acl/role", body=body), facts)
    assert isinstance(answer, NodeRequest)
    answer = answer.render(Outcome(OK, {"policies": [{"name": "members"}], "index": 1}))
    assert isinstance(answer, NodeRequest)
    with pytest.raises(HttpError, match="1024 policies and roles"):
        answer.render(Outcome(OK, {"result": FULL, "index": 2}))
