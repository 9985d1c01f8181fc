"""The requests and assertions of the tests of Nomad's Go package `api` for tokens, policies and roles."""

from collections.abc import Iterator
from uuid import UUID, uuid4

import pytest
from nomadpy import ACLPolicy, ACLToken, Client
from nomadpy.acl import ACLRole, ACLRolePolicyLink, ACLTokenRoleLink
from nomadpy.error_unexpected_response import UnexpectedResponseError

from tests.acceptance.shim_server import ShimServer, shim_server

pytestmark = pytest.mark.live

RULES = 'namespace "default" { policy = "read" }'
SECRET = "2b778dd9-f5f1-6f29-b4b4-9a5fa948757a"
MINUTE_NS = 60 * 10**9


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ShimServer]:
    with shim_server(tmp_path_factory.mktemp("nomad"), acl=True) as server:
        yield server


@pytest.fixture(scope="module")
def secret(server: ShimServer) -> str:
    """The secret of the first token. The server has no policies and roles yet."""
    client = server.client()
    with pytest.raises(UnexpectedResponseError, match=r"^Unexpected response code: 400 \(invalid acl token\)$"):
        client.acl_tokens.bootstrap(bootstrap_secret="badtoken")
    token, meta = client.acl_tokens.bootstrap(bootstrap_secret=SECRET)
    assert token.secret_id == SECRET
    assert meta.last_index
    client.set_secret_id(SECRET)
    policies, meta = client.acl_policies.list()
    assert (policies, meta.last_index, meta.known_leader) == ([], 1, True)
    assert client.acl_roles.list()[0] == []
    assert [token.type for token in client.acl_tokens.list()[0]] == ["management"]
    return SECRET


@pytest.fixture
def client(server: ShimServer, secret: str) -> Client:
    return server.client(secret)


def role_with_policy(client: Client, name: str) -> ACLRole:
    client.acl_policies.upsert(ACLPolicy(name=name, rules=RULES))
    return client.acl_roles.create(ACLRole(name=name, policies=[ACLRolePolicyLink(name)]))[0]


def test_policies(client: Client) -> None:
    policies = client.acl_policies
    assert policies.upsert(ACLPolicy(name="test", description="test", rules=RULES)).last_index
    listed, meta = policies.list()
    assert "test" in [policy.name for policy in listed]
    assert (meta.last_index > 1, meta.known_leader) == (True, True)
    assert policies.info("test")[0].rules == RULES
    assert policies.delete("test").last_index
    assert "test" not in [policy.name for policy in policies.list()[0]]


def test_token_list_includes_expiration_time(client: Client) -> None:
    created, _ = client.acl_tokens.create(
        ACLToken(name="expires", type="client", policies=["foo1"], expiration_ttl=60 * MINUTE_NS)
    )
    listed = {token.accessor_id: token for token in client.acl_tokens.list()[0]}
    assert listed[created.accessor_id].expiration_time == created.expiration_time is not None
    assert {token.expiration_time for token in listed.values() if token.type == "management"} == {None}


def test_token_create_and_update(client: Client) -> None:
    tokens = client.acl_tokens
    created, meta = tokens.create(ACLToken(name="foo", type="client", policies=["foo1"]))
    assert meta.last_index
    created.name = "other"
    updated, _ = tokens.update(created)
    assert updated.name == "other"
    updated.expiration_ttl = 10 * MINUTE_NS
    with pytest.raises(UnexpectedResponseError, match="400"):
        tokens.update(updated)
    updated.expiration_ttl = 0
    role = role_with_policy(client, "updated")
    updated.roles = [ACLTokenRoleLink(name=role.name)]
    linked, _ = tokens.update(updated)
    assert linked.policies == ["foo1"]
    assert linked.roles == [ACLTokenRoleLink(role.id, role.name)]


@pytest.mark.parametrize(
    ("name", "policies", "linked", "ttl"),
    [
        ("plain", ["foo1"], False, 0),
        ("expiring", ["foo1"], False, 10 * MINUTE_NS),
        ("by-role", None, True, 0),
        ("by-role-and-policy", ["foo1"], True, 0),
    ],
)
def test_token_info_and_self(client: Client, name: str, policies: list[str] | None, linked: bool, ttl: int) -> None:
    roles = [ACLTokenRoleLink(name=role_with_policy(client, name).name)] if linked else None
    wanted = ACLToken(name=name, type="client", policies=policies, roles=roles, expiration_ttl=ttl)
    created, _ = client.acl_tokens.create(wanted)
    assert [role.name for role in created.roles or []] == [role.name for role in roles or []]
    assert (created.expiration_time is not None) == bool(ttl)
    found, meta = client.acl_tokens.info(created.accessor_id)
    assert found == created
    assert (meta.last_index > 0, meta.known_leader) == (True, True)
    client.set_secret_id(created.secret_id)
    assert client.acl_tokens.self()[0] == created


def test_token_upload_and_delete(client: Client) -> None:
    wanted = ACLToken(str(uuid4()), str(uuid4()), name="mine", type="client", policies=["foo1"])
    uploaded, meta = client.acl_tokens.upload(wanted)
    assert meta.last_index
    assert (uploaded.accessor_id, uploaded.secret_id) == (wanted.accessor_id, wanted.secret_id)
    assert client.acl_tokens.delete(wanted.accessor_id).last_index
    with pytest.raises(UnexpectedResponseError, match="404"):
        client.acl_tokens.info(wanted.accessor_id)


def test_one_time_token(client: Client) -> None:
    created, _ = client.acl_tokens.create(ACLToken(name="foo", type="client", policies=["foo1"]))
    client.set_secret_id(created.secret_id)
    once, meta = client.acl_tokens.upsert_one_time_token()
    assert meta.last_index
    exchanged, meta = client.acl_tokens.exchange_one_time_token(once.one_time_secret_id)
    assert meta.last_index
    assert exchanged.accessor_id == created.accessor_id


def test_roles(client: Client) -> None:
    roles = client.acl_roles
    created = role_with_policy(client, "role")
    assert UUID(created.id).version == 4
    assert created.id in [role.id for role in roles.list()[0]]
    assert created == roles.get(created.id)[0] == roles.get_by_name("role")[0]
    renamed = ACLRole(created.id, "badger", policies=created.policies)
    assert roles.update(renamed)[0].name == "badger"
    assert roles.delete(created.id).last_index
    assert created.id not in [role.id for role in roles.list()[0]]


def test_autopilot_health_requires_token(server: ShimServer) -> None:
    with pytest.raises(UnexpectedResponseError, match="403"):
        server.client().operator.autopilot_server_health()
