"""Test concurrent changes to tokens and roles through different servers, whose clocks may be wrong."""

from itertools import product
from typing import Any

import pytest

from raftsim.machine import acl_machine
from tests.http.acl.simulated import Reply, SimulatedAclCluster

VIEWER = {"Name": "viewer", "Policies": [{"Name": "p"}]}
HOUR_S = 3600
Way = tuple[str, str]
WAYS = list(product(("leader", "follower"), repeat=2))


@pytest.fixture
def servers() -> SimulatedAclCluster:
    return SimulatedAclCluster()


def both(servers: SimulatedAclCluster, via: Way, *requests: tuple[Any, ...]) -> list[int]:
    """Send two requests concurrently through the servers in `via`, and return their statuses."""
    waited: list[list[Reply]] = [
        servers.begin(*request, via=getattr(servers, role)) for request, role in zip(requests, via, strict=True)
    ]
    assert servers.target.wait(lambda: all(waited), 60)
    return [replies[0].status for replies in waited]


def test_roles_are_created_changed_and_deleted_in_every_version(servers: SimulatedAclCluster) -> None:
    servers.policy("p", "")
    made = servers.ask("PUT", "/v1/acl/role", VIEWER, via=servers.follower).json
    path = f"/v1/acl/role/{made['ID']}"
    assert servers.ask("PUT", path, {**made, "Name": "other"}).json["Name"] == "other"
    assert servers.token(Roles=[{"Name": "other"}])["Roles"] == [{"ID": made["ID"], "Name": "other"}]
    assert [servers.ask("DELETE", path).status for _ in range(2)] == [200, 404]


@pytest.mark.parametrize("via", WAYS)
def test_concurrent_update_does_not_recreate_deleted_role(via: Way) -> None:
    servers = SimulatedAclCluster()
    servers.policy("p", "")
    made = servers.ask("PUT", "/v1/acl/role", VIEWER).json
    path = f"/v1/acl/role/{made['ID']}"
    assert both(servers, via, ("PUT", path, made), ("DELETE", path)) in ([200, 200], [400, 200])
    assert servers.ask("GET", path).status == 404


@pytest.mark.parametrize("via", WAYS)
def test_concurrent_role_creation_keeps_names_unique(via: Way) -> None:
    servers = SimulatedAclCluster()
    servers.policy("p", "")
    creation = ("PUT", "/v1/acl/role", VIEWER)
    assert sorted(both(servers, via, creation, creation)) == [200, 400]
    assert len(servers.ask("GET", "/v1/acl/roles").json) == 1


def test_clock_skew_does_not_purge_valid_tokens() -> None:
    servers = SimulatedAclCluster()
    servers.policy("p", "")
    token = servers.token("p", ExpirationTTL="8h")
    servers.ahead_s[servers.follower] = 9 * HOUR_S
    for path, body in (("/v1/acl/token/onetime", ""), ("/v1/acl/token", {"Type": "client", "Policies": ["p"]})):
        assert servers.ask("PUT", path, body, via=servers.follower).status == 200
    assert servers.ask("GET", "/v1/acl/token/self", token=token["SecretID"]).status == 200


def test_expired_tokens_do_not_block_new_ones(servers: SimulatedAclCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    """The leader removes expired tokens only after an hour, or never if the tokens outlast every leader."""
    monkeypatch.setattr(acl_machine, "MAX_TOKENS", 3)
    servers.policy("p", "")
    valid, _ = servers.token("p"), servers.token("p", ExpirationTTL="1s")
    servers.pass_time(2)
    assert servers.token("p")["Policies"] == ["p"]
    assert servers.ask("GET", "/v1/acl/token/self", token=valid["SecretID"]).status == 200
    assert "limit of 3 tokens" in servers.ask("PUT", "/v1/acl/token", {"Type": "client", "Policies": ["p"]}).text


@pytest.mark.parametrize(
    ("method", "path", "body"),
    [
        ("DELETE", "/v1/namespace/team", ""),
        ("DELETE", "/v1/acl/policy/p", ""),
        ("PUT", "/v1/acl/role", VIEWER),
        ("PUT", "/v1/operator/keyring/rotate", ""),
        ("PUT", "/v1/var/a", {"Items": {"k": "v"}}),
    ],
)
def test_revoked_token_cannot_write_through_lagging_server(method: str, path: str, body: object) -> None:
    servers = SimulatedAclCluster()
    servers.policy("p", "")
    assert servers.ask("PUT", "/v1/namespace/team", {"Name": "team"}).status == 200
    revoked = servers.ask("PUT", "/v1/acl/token", {"Type": "management"}).json
    servers.pass_time(1)
    world = servers.target._world
    world.cut(servers.leader, servers.follower)
    servers.delete(revoked)
    last_index = (world.status(servers.leader) or {})["last_log_index"]
    replies = servers.begin(method, f"{path}?stale", body, token=revoked["SecretID"], via=servers.follower)
    assert servers.target.wait(lambda: bool(replies), 60)
    assert (world.status(servers.leader) or {})["last_log_index"] == last_index
