"""Check that token and policy events contain no secrets, and that streams end when a token's permissions change."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from http.client import HTTPConnection, HTTPResponse
from typing import Any

import pytest

from raftsim.http.endpoints.stream_common import PermissionWatcher
from raftsim.machine.acl_permissions import Access
from raftsim.machine.base import Change
from tests.http.acl.server import AclServer
from tests.http.fakes import FakeAgent

pytestmark = pytest.mark.live
TIMEOUT_S = 60
RULES = 'namespace "default" { variables { path "app/*" { capabilities = ["read"] } } }'


@contextmanager
def followed(server: AclServer, query: str, secret: str) -> Iterator[HTTPResponse]:
    """Open an event stream and wait for its first heartbeat."""
    connection = HTTPConnection(server.address, timeout=TIMEOUT_S)
    try:
        connection.request("GET", f"/v1/event/stream?{query}", headers={"X-Nomad-Token": secret})
        answer = connection.getresponse()
        assert answer.readline() == b"{}\n"
        yield answer
    finally:
        connection.close()


def events(answer: HTTPResponse, count: int) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = []
    while len(found) < count:
        found += json.loads(answer.readline()).get("Events", [])
    return found


def test_token_and_policy_events_omit_secrets(server: AclServer) -> None:
    server.policy("told", RULES)
    token = server.token("told")
    accessor = token["AccessorID"]
    assert server.ask("DELETE", f"/v1/acl/token/{accessor}").status == 200
    assert server.ask("DELETE", "/v1/acl/policy/told").status == 200
    with followed(server, f"topic=ACLToken:{accessor}&topic=ACLPolicy:told&index=0", server.management) as answer:
        made, given, taken, gone = events(answer, 4)
    assert [event["Type"] for event in (made, given, taken, gone)] == [
        "ACLPolicyUpserted",
        "ACLTokenUpserted",
        "ACLTokenDeleted",
        "ACLPolicyDeleted",
    ]
    assert made["Payload"]["ACLPolicy"]["Rules"] == RULES
    assert (given["Key"], given["Namespace"], given["FilterKeys"]) == (accessor, "", None)
    assert given["Payload"]["ACLToken"] == {**token, "SecretID": ""}
    assert token["SecretID"] not in json.dumps([given, taken])


@pytest.mark.parametrize("change", ["token", "policy"])
def test_stream_ends_when_token_permissions_change(server: AclServer, change: str) -> None:
    server.policy("follower", RULES)
    token = server.token("follower")
    with followed(server, "topic=Variable", token["SecretID"]) as answer:
        server.token("follower")  # another token
        path = f"/v1/acl/token/{token['AccessorID']}" if change == "token" else "/v1/acl/policy/follower"
        assert server.ask("DELETE", path).status == 200
        while line := answer.readline():
            assert "ACL" not in line.decode()


def test_stream_ends_when_a_missing_policy_is_created(server: AclServer) -> None:
    server.policy("wide", RULES)
    token = server.token("wide", "closed")
    with followed(server, "topic=Variable", token["SecretID"]) as answer:
        server.policy("closed", RULES.replace("app/*", "app/secret/*").replace("read", "deny"))
        assert server.ask("PUT", "/v1/var/app/secret/new", {"Items": {"k": "v"}}).status == 200
        while line := answer.readline():
            assert "secret" not in line.decode()


@pytest.mark.parametrize(("as_of", "has_changed"), [(4, True), (5, False)])
async def test_change_before_the_stream_starts_is_detected(as_of: int, has_changed: bool) -> None:
    facts = FakeAgent()
    facts.events.changed(Change(5, "ACLPolicy", "ACLPolicyUpserted", "p", "", {}))
    rights = PermissionWatcher(facts, Access(missing=["p"], as_of=as_of), lambda: None)
    assert rights.changed() == has_changed


def test_log_stream_ends_when_its_token_is_deleted(server: AclServer) -> None:
    server.policy("log-reader", 'agent { policy = "read" }')
    token = server.token("log-reader")
    connection = HTTPConnection(server.address, timeout=TIMEOUT_S)
    try:
        connection.request("GET", "/v1/agent/monitor", headers={"X-Nomad-Token": token["SecretID"]})
        answer = connection.getresponse()
        assert answer.read(2) == b"{}"
        assert server.ask("DELETE", f"/v1/acl/token/{token['AccessorID']}").status == 200
        answer.read()
        assert answer.isclosed()
    finally:
        connection.close()
