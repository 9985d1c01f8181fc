"""A token's permissions are checked again when a blocking query ends."""

from collections.abc import Callable
from typing import Any

import pytest

from tests.http.acl.simulated import Reply, SimulatedAclCluster

READER = 'namespace "default" { variables { path "*" { capabilities = ["read"] } } }'
DENIED = Reply(403, "Permission denied")
Token = dict[str, Any]


@pytest.fixture
def servers() -> SimulatedAclCluster:
    return SimulatedAclCluster()


def delete(servers: SimulatedAclCluster, token: Token) -> None:
    servers.delete(token)


def remove_policy(servers: SimulatedAclCluster, token: Token) -> None:
    assert servers.ask("DELETE", f"/v1/acl/policy/{token['Policies'][0]}").status == 200


def take_policy_away(servers: SimulatedAclCluster, token: Token) -> None:
    assert servers.ask("PUT", f"/v1/acl/token/{token['AccessorID']}", {**token, "Policies": ["other"]}).status == 200


def expire(servers: SimulatedAclCluster, _: Token) -> None:
    servers.pass_time(11)


@pytest.mark.parametrize("via", ["leader", "follower"])
@pytest.mark.parametrize("query", ["", "&stale"])
@pytest.mark.parametrize("loss", [delete, remove_policy, take_policy_away, expire])
def test_blocking_query_is_denied_after_permission_loss(
    servers: SimulatedAclCluster, loss: Callable[[SimulatedAclCluster, Token], None], via: str, query: str
) -> None:
    servers.policy("reader", READER)
    token = servers.token("reader", ExpirationTTL="10s")
    index = servers.ask("PUT", "/v1/var/a", {"Items": {"k": "old"}}).json["ModifyIndex"]
    target = f"/v1/var/a?index={index}{query}"
    waiting = servers.begin("GET", target, token=token["SecretID"], via=getattr(servers, via))
    allowed = servers.begin("GET", target, via=getattr(servers, via))
    loss(servers, token)
    assert waiting == allowed == []
    servers.ask("PUT", "/v1/var/a", {"Items": {"k": "new"}})
    servers.pass_time(1)
    assert waiting == [DENIED]
    assert allowed[0].json["Items"] == {"k": "new"}


def test_blocking_list_uses_current_permissions(servers: SimulatedAclCluster) -> None:
    servers.policy("reader", READER)
    token = servers.token("reader")
    index = servers.ask("PUT", "/v1/var/a", {"Items": {"k": "old"}}).json["ModifyIndex"]
    waiting = servers.begin("GET", f"/v1/vars?index={index}", token=token["SecretID"])
    servers.policy("reader", READER.replace('"*"', '"app/*"'))
    servers.pass_time(1)
    assert [reply.json for reply in waiting] == [[]]


@pytest.mark.parametrize("caller", ["client", "management"])
@pytest.mark.parametrize("target", ["/v1/vars?prefix=a", "/v1/namespaces?prefix="])
def test_blocking_list_outlasts_other_tokens_and_policies(
    servers: SimulatedAclCluster, caller: str, target: str
) -> None:
    servers.policy("reader", READER)
    secret = {"token": servers.token("reader")["SecretID"]} if caller == "client" else {}
    index = servers.ask("PUT", "/v1/var/a", {"Items": {"k": "old"}}).json["ModifyIndex"]
    waiting = servers.begin("GET", f"{target}&index={index}", **secret)
    servers.ask("PUT", "/v1/var/other", {"Items": {"k": "v"}})
    servers.delete(servers.token("reader"))
    if "vars" in target:  # Namespaces are stored with the policies.
        servers.policy("other", READER)
    servers.pass_time(1)
    assert waiting == []


@pytest.mark.parametrize("change", ["token", "role", "missing policy"])
def test_blocking_list_ends_when_its_token_may_see_more(servers: SimulatedAclCluster, change: str) -> None:
    servers.policy("reader", READER)
    servers.policy("narrow", READER.replace('"*"', '"app/*"'))
    role = servers.ask("POST", "/v1/acl/role", {"Name": "role", "Policies": [{"Name": "narrow"}]}).json
    token = servers.token("missing", Roles=[{"ID": role["ID"]}])
    index = servers.ask("PUT", "/v1/var/a", {"Items": {"k": "v"}}).json["ModifyIndex"]
    waiting = servers.begin("GET", f"/v1/vars?index={index}", token=token["SecretID"])
    match change:
        case "token":
            servers.ask("PUT", f"/v1/acl/token/{token['AccessorID']}", {**token, "Policies": ["reader"]})
        case "role":
            servers.ask("POST", f"/v1/acl/role/{role['ID']}", {**role, "Policies": [{"Name": "reader"}]})
        case _:
            servers.policy("missing", READER)
    servers.pass_time(1)
    assert [[row["Path"] for row in reply.json] for reply in waiting] == [["a"]]
