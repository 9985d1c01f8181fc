"""Calls every operation of the API with every kind of token, at the leader and at a follower.

The operations come from the OpenAPI description. An operation without a row in ROWS fails.
"""

import json
import re
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from typing import Any

import pytest

from raftsim.http import routes
from raftsim.http.endpoints.nomad_stubs import absent_routes
from raftsim.http.endpoints.openapi import _document
from tests.http.acl.server import NOBODY
from tests.http.acl.simulated import SimulatedAclCluster

ANYBODY = "anybody"
MANAGEMENT = ""
PUT_POST = ("PUT", "POST")
ACCESSOR = "99999999-2222-3333-4444-555555555555"
RULES = {
    "operator:read": 'operator { policy = "read" }',
    "operator:write": 'operator { policy = "write" }',
    "operator:snapshot-save": 'operator { capabilities = ["snapshot-save"] }',
    "agent:read": 'agent { policy = "read" }',
    "agent:write": 'agent { policy = "write" }',
    "node:read": 'node { policy = "read" }',
    **{
        f"variables:{word}": f'namespace "default" {{ variables {{ path "app/*" {{ capabilities = ["{word}"] }} }} }}'
        for word in ("list", "read", "write", "destroy")
    },
}
# A token with the first permission also has the second.
IMPLIED = {
    "operator:write": {"operator:read", "operator:snapshot-save"},
    "agent:write": {"agent:read"},
    "variables:read": {"variables:list"},
}


@dataclass(frozen=True)
class Row:
    """A request, and its status for each kind of token.

    `needs` is a permission, MANAGEMENT, or ANYBODY. `allowed` is the status with that permission, and `none` is the
    status without a token. `invalid` applies to unknown and deleted tokens and to one-time secrets, and is the default
    for `malformed` and `expired`.
    """

    method: str
    path: str
    needs: str
    allowed: int = 200
    body: str = ""
    none: int = 403
    invalid: int = 403
    malformed: int = 0
    expired: int = 0

    @property
    def place(self) -> str:
        return self.path.partition("?")[0]

    def expected(self, kind: str) -> int:
        match kind:
            case "none":
                return self.none
            case "malformed" | "expired":
                return int(getattr(self, kind)) or self.invalid
            case "unknown" | "deleted" | "one-time":
                return self.invalid
            case "without":
                return self.allowed if self.needs == ANYBODY else 403
        return self.allowed


def open_to_all(method: str, path: str, status: int = 200, body: str = "") -> Row:
    """A request that ignores every token."""
    return Row(method, path, ANYBODY, status, body, none=status, invalid=status)


ITEMS = '{"Items":{"k":"v"}}'
ROWS = [
    Row("GET", "/v1/operator/raft/configuration", MANAGEMENT),
    Row("DELETE", "/v1/operator/raft/peer?id=nope", MANAGEMENT, 500),
    Row("PUT", "/v1/operator/raft/transfer-leadership?id=nope", MANAGEMENT, 400),
    Row("GET", "/v1/operator/autopilot/configuration", "operator:read"),
    Row("PUT", "/v1/operator/autopilot/configuration", "operator:write", body="{}"),
    Row("PUT", "/v1/operator/autopilot/configuration", "operator:write", body='{"LastContactThreshold":"9s"}'),
    Row("GET", "/v1/operator/autopilot/health?stale", "operator:read"),
    Row("GET", "/v1/operator/snapshot", "operator:snapshot-save"),
    Row("PUT", "/v1/operator/snapshot", MANAGEMENT),
    Row("GET", "/v1/operator/license", "operator:read", 204),
    Row("GET", "/v1/operator/scheduler/configuration", "operator:read"),
    Row("PUT", "/v1/operator/scheduler/configuration", "operator:write", body="{}"),
    Row("GET", "/v1/agent/self", "agent:read", malformed=500),
    Row("GET", "/v1/agent/monitor", "agent:read"),
    Row("PUT", "/v1/agent/force-leave?node=nope", "agent:write"),
    Row("PUT", "/v1/agent/force-leave", "agent:write", 400),
    Row("GET", "/v1/agent/servers", "agent:read"),
    Row("GET", "/v1/agent/members", "node:read"),
    Row("PUT", "/v1/agent/join?address=nope.invalid", "agent:write"),
    open_to_all("GET", "/v1/agent/health"),
    open_to_all("GET", "/v1/status/leader"),
    open_to_all("GET", "/v1/status/peers"),
    open_to_all("GET", "/v1/regions"),
    open_to_all("GET", "/v1/metrics"),
    open_to_all("GET", "/.well-known/jwks.json"),
    Row("GET", "/v1/nodes", "node:read"),
    Row("GET", "/v1/namespaces", ANYBODY, none=200),
    Row("PUT", "/v1/namespace", MANAGEMENT, body='{"Name":"team"}'),
    Row("GET", "/v1/namespace/nope", MANAGEMENT, 404),
    Row("DELETE", "/v1/namespace/nope", MANAGEMENT, 500),
    Row("GET", "/v1/operator/keyring/keys", "operator:read"),
    Row("PUT", "/v1/operator/keyring/rotate", "operator:write"),
    Row("DELETE", "/v1/operator/keyring/key/nope", "operator:write", 500),
    Row("PUT", "/v1/system/gc", MANAGEMENT),
    Row("PUT", "/v1/system/reconcile/summaries", MANAGEMENT),
    Row("GET", "/v1/event/stream", MANAGEMENT),
    Row("GET", "/v1/event/stream?topic=ACLToken", MANAGEMENT),
    Row("GET", "/v1/event/stream?topic=Operator", "operator:read"),
    Row("GET", "/v1/event/stream?topic=Node:x", "node:read"),
    Row("GET", "/v1/vars", ANYBODY, none=200),
    Row("GET", "/v1/var/app/a", "variables:read", 404),
    Row("PUT", "/v1/var/app/b", "variables:write", body=ITEMS),
    Row("PUT", "/v1/var/app/c?lock-renew", "variables:write", 404, body='{"Lock":{"ID":"x"}}'),
    Row("DELETE", "/v1/var/app/d", "variables:destroy", 204),
    Row("GET", "/v1/acl/tokens", MANAGEMENT),
    Row("PUT", "/v1/acl/token", MANAGEMENT, body='{"Type":"management"}'),
    Row("PUT", "/v1/acl/token", MANAGEMENT, 400, body='{"Type":"nothing"}'),
    Row("PUT", f"/v1/acl/token/{ACCESSOR}", MANAGEMENT, 400, body=f'{{"AccessorID":"{ACCESSOR}"}}', malformed=500),
    Row("GET", f"/v1/acl/token/{ACCESSOR}", MANAGEMENT, 404, malformed=500),
    Row("DELETE", f"/v1/acl/token/{ACCESSOR}", MANAGEMENT, 400, malformed=500),
    Row("GET", "/v1/acl/token/self", ANYBODY, none=200, malformed=500, expired=500),
    Row("PUT", "/v1/acl/token/onetime", ANYBODY),
    open_to_all("PUT", "/v1/acl/token/onetime/exchange", 403, '{"OneTimeSecretID":"x"}'),
    Row("GET", "/v1/acl/roles", ANYBODY, none=200),
    Row("PUT", "/v1/acl/role", MANAGEMENT, 400, body="{}"),
    Row("GET", f"/v1/acl/role/{ACCESSOR}", MANAGEMENT, 404),
    Row("PUT", f"/v1/acl/role/{ACCESSOR}", MANAGEMENT, 400, body=f'{{"ID":"{ACCESSOR}"}}'),
    Row("DELETE", f"/v1/acl/role/{ACCESSOR}", MANAGEMENT, 404),
    Row("GET", "/v1/acl/policies", ANYBODY, none=200),
    Row("GET", "/v1/acl/policy/nope", MANAGEMENT, 404),
    Row("PUT", "/v1/acl/policy/mine", MANAGEMENT, body='{"Name":"mine"}'),
    Row("DELETE", "/v1/acl/policy/nope", MANAGEMENT),
    open_to_all("PUT", "/v1/acl/bootstrap", 400),
    open_to_all("GET", "/v1/raftsim/openapi.json"),
    open_to_all("GET", "/v1/raftsim/status"),
    Row("GET", "/v1/raftsim/events", MANAGEMENT),
    Row("GET", "/v1/raftsim/members", MANAGEMENT),
    Row("PUT", "/v1/raftsim/members", MANAGEMENT, 400, body='{"changes":[{"op":"remove","id":"127.0.0.1:1"}]}'),
    Row("GET", "/v1/raftsim/compaction", "operator:read"),
    Row("PUT", "/v1/raftsim/compaction", "operator:write", body="{}"),
    Row("GET", "/v1/raftsim/fault", "operator:write"),
    Row("PUT", "/v1/raftsim/fault", "operator:write", body="{}"),
    Row("GET", "/v1/raftsim/fault/link", "operator:write"),
    Row("PUT", "/v1/raftsim/fault/link", "operator:write", body='{"block":[]}'),
]


DOCUMENT: dict[str, Any] = json.loads(_document())
OPERATIONS = [(method.upper(), path) for path, item in DOCUMENT["paths"].items() for method in item]


def template(place: str) -> str:
    """The path of the OpenAPI description that describes `place`."""
    fits = (path for path in DOCUMENT["paths"] if re.fullmatch(re.sub(r"{\w+}", ".+", path), place))
    return place if place in DOCUMENT["paths"] else next(fits, "")


def rows(method: str, path: str) -> list[Row]:
    """The rows of an operation. POST is everywhere the same as PUT."""
    found = [row for row in ROWS if template(row.place) == path]
    return [row for row in found if row.method == method] or [row for row in found if (row.method, method) == PUT_POST]


@pytest.fixture(scope="module")
def servers() -> SimulatedAclCluster:
    servers = SimulatedAclCluster()
    for permission, rules in RULES.items():
        servers.policy(permission.replace(":", "-"), rules)
    return servers


@pytest.fixture(scope="module")
def token(servers: SimulatedAclCluster) -> Callable[..., str]:
    """Return a cached function that returns the secret of a token with the given permissions."""
    return cache(lambda *permissions: new_token(servers, *permissions)["SecretID"])


def new_token(servers: SimulatedAclCluster, *permissions: str, **fields: Any) -> dict[str, Any]:
    return servers.token(*(permission.replace(":", "-") for permission in permissions), **fields)


def secrets(servers: SimulatedAclCluster, token: Callable[..., str], needs: str) -> dict[str, str]:
    """Return a secret of every kind. Tokens that a request could invalidate are recreated each time."""
    others = [permission for permission in RULES if needs not in {permission, *IMPLIED.get(permission, ())}]
    lasting = {"without": token(*others), **({"with": token(needs)} if needs in RULES else {})}
    servers.delete(deleted := new_token(servers, *RULES))
    one_time = servers.ask("PUT", "/v1/acl/token/onetime").json["OneTimeToken"]["OneTimeSecretID"]
    expired = new_token(servers, *RULES, ExpirationTTL="10ms")
    servers.pass_time(0.2)  # all servers know these tokens now
    return {
        "none": "",
        "malformed": "not-a-uuid",
        "unknown": NOBODY,
        "deleted": deleted["SecretID"],
        "expired": expired["SecretID"],
        "one-time": one_time,
        **lasting,
        "management": servers.management,
    }


@pytest.mark.parametrize("via", ["leader", "follower"])
@pytest.mark.parametrize(("method", "path"), OPERATIONS)
def test_operation_status_for_each_token_kind(
    servers: SimulatedAclCluster, token: Callable[..., str], method: str, path: str, via: str
) -> None:
    assert rows(method, path), "this operation has no row"
    for row in rows(method, path):
        found = {
            kind: servers.ask(method, row.path, row.body, token=secret, via=getattr(servers, via))
            for kind, secret in secrets(servers, token, row.needs).items()
        }
        assert {kind: reply.status for kind, reply in found.items()} == {kind: row.expected(kind) for kind in found}
        texts = {found[kind].text for kind in ("none", "unknown", "without") if found[kind].status == 403}
        assert texts <= {"Permission denied"}


def test_every_route_is_in_openapi_spec() -> None:
    places = set(routes.ROUTES)
    places -= {path for path, _ in absent_routes()} - {"/v1/nodes"}
    assert "/ui/" in places  # a page, not a part of the API
    places.remove("/ui/")
    assert not [place for place in places if not any(path.startswith(place) for path in DOCUMENT["paths"])]
    assert all(template(row.place) for row in ROWS)
