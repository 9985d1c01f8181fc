"""Test a root key rehearsal on a simulated cluster. The states and errors are the ones that Nomad 1.11.3 returns."""

from typing import Any

import pytest

from raftsim.http.endpoints import keyring
from raftsim.http.endpoints.acl_common import object_id
from raftsim.machine import root_keys
from raftsim.machine.acl_machine import WithAcl
from raftsim.machine.acl_roles import objects, put_object_command
from raftsim.machine.root_keys import ACTIVE, Keyring, RootKey, is_in_use
from raftsim.machine.variables import Variables
from tests.http.acl.simulated import SimulatedAclCluster

KEYRING = "/v1/operator/keyring"


@pytest.fixture
def servers() -> SimulatedAclCluster:
    return SimulatedAclCluster()


def states(servers: SimulatedAclCluster) -> dict[str, str]:
    return {key["KeyID"]: key["State"] for key in servers.ask("GET", f"{KEYRING}/keys", via=servers.follower).json}


def rotate(servers: SimulatedAclCluster, query: str = "") -> str:
    reply = servers.ask("PUT", f"{KEYRING}/rotate?{query}")
    assert reply.status == 200, reply.text
    return str(reply.json["Key"]["KeyID"])


def remove(servers: SimulatedAclCluster, id: str) -> str:
    """Return the error, or "" if the key was removed."""
    reply = servers.ask("DELETE", f"{KEYRING}/key/{id}")
    return "" if reply.status == 200 else reply.text


def write(servers: SimulatedAclCluster, path: str) -> dict[str, Any]:
    variable: dict[str, Any] = servers.ask("PUT", f"/v1/var/{path}", {"Items": {"k": "v"}}).json
    return variable


def test_old_key_is_listed_and_published_until_it_is_removed(servers: SimulatedAclCluster) -> None:
    [old] = states(servers)
    new = rotate(servers)
    assert states(servers) == {old: "inactive", new: "active"}
    published = servers.ask("GET", "/.well-known/jwks.json").json["keys"]
    assert [key["kid"] for key in published] == sorted([old, new])
    assert published[0]["n"] != published[1]["n"]
    assert remove(servers, f"{new}?force=true") == "active root key cannot be deleted - call rotate first"
    assert remove(servers, old[:8]) == "root key not found"
    assert remove(servers, "") == "root key ID is required"
    assert remove(servers, old) == ""
    assert states(servers) == {new: "active"}


@pytest.mark.parametrize("release", ["full", "rewrite", "delete", "force"])
def test_key_in_use_is_kept(servers: SimulatedAclCluster, release: str) -> None:
    [unused] = states(servers)
    used = rotate(servers)
    write(servers, "a")
    rotate(servers)
    assert remove(servers, used) == "root key in use, cannot delete"
    assert remove(servers, unused) == ""
    if release == "full":
        rotate(servers, "full=true")
    elif release == "rewrite":
        write(servers, "a")
    elif release == "delete":
        servers.ask("DELETE", "/v1/var/a")
    assert remove(servers, f"{used}?force={release == 'force'}") == ""


def test_full_rotation_moves_variables_to_the_new_key(servers: SimulatedAclCluster) -> None:
    write(servers, "a")
    full = rotate(servers, "full=true")
    rotate(servers, "full=false")
    assert remove(servers, full) == "root key in use, cannot delete"


def test_prepublished_keys_become_active_in_order() -> None:
    servers = SimulatedAclCluster()
    [old] = states(servers)
    now_ns = write(servers, "a")["ModifyTime"]
    later, sooner = (rotate(servers, f"publish_time={now_ns + seconds * 10**9}") for seconds in (10, 4))
    assert states(servers) == {old: "active", sooner: "prepublished", later: "prepublished"}
    servers.pass_time(7)
    assert states(servers) == {old: "inactive", sooner: "active", later: "prepublished"}
    servers.pass_time(6)
    assert states(servers) == {old: "inactive", sooner: "inactive", later: "active"}
    assert "prepublished and full rotated" in servers.ask("PUT", f"{KEYRING}/rotate?full=true&publish_time=1").text


def test_concurrent_rotations_keep_both_keys(servers: SimulatedAclCluster) -> None:
    replies = [servers.begin("PUT", f"{KEYRING}/rotate", via=name) for name in (servers.leader, servers.follower)]
    assert servers.target.wait(lambda: all(replies), 60)
    assert sorted(states(servers).values()) == ["active", "inactive", "inactive"]


@pytest.mark.parametrize("delay_ms", [0, 1, 2, 4, 8, 50])
def test_failover_during_a_rotation_leaves_one_active_key(servers: SimulatedAclCluster, delay_ms: int) -> None:
    [old] = states(servers)
    replies = servers.begin("PUT", f"{KEYRING}/rotate", via=servers.follower)
    servers.pass_time(delay_ms / 1000)
    servers.target.fault_table.world.crash(servers.leader)
    servers.pass_time(15)
    [reply] = replies
    keys = states(servers)
    if reply.status == 200:
        assert keys == {old: "inactive", reply.json["Key"]["KeyID"]: "active"}
    else:
        assert sorted(keys.values()) in (["active"], ["active", "inactive"])


def test_new_leader_activates_a_prepublished_key(servers: SimulatedAclCluster) -> None:
    [old] = states(servers)
    new = rotate(servers, f"publish_time={write(servers, 'a')['ModifyTime'] + 4 * 10**9}")
    servers.target.fault_table.world.crash(servers.leader)
    servers.pass_time(15)
    assert states(servers) == {old: "inactive", new: "active"}


def test_limit_drops_only_unused_keys(servers: SimulatedAclCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(keyring, "MAX_ROOT_KEYS", 2)
    [first] = states(servers)
    write(servers, "a")
    rotate(servers)
    third = rotate(servers)
    assert states(servers) == {first: "inactive", third: "active"}
    write(servers, "b")
    assert "Do a full rotation" in servers.ask("PUT", f"{KEYRING}/rotate").text
    assert states(servers).keys() & {first, third} == {first, third}
    fourth = rotate(servers, "full=true")
    assert states(servers) == {third: "inactive", fourth: "active"}


@pytest.mark.parametrize(
    ("rule", "statuses"),
    [
        ('policy = "read"', [200, 403, 403]),
        ('policy = "write"', [200, 200, 500]),
        ('capabilities = ["keyring-read"]', [200, 403, 403]),
        ('capabilities = ["keyring-rotate"]', [403, 200, 403]),
        ('capabilities = ["keyring-delete"]', [403, 403, 500]),
        ('capabilities = ["keyring-read", "deny"]', [403, 403, 403]),
    ],
)
def test_permissions(servers: SimulatedAclCluster, rule: str, statuses: list[int]) -> None:
    servers.policy("p", f"operator {{ {rule} }}")
    secret = servers.token("p")["SecretID"]
    requests = (("GET", "keys"), ("PUT", "rotate"), ("DELETE", "key/unknown"))
    assert [servers.ask(method, f"{KEYRING}/{path}", token=secret).status for method, path in requests] == statuses


def test_key_format_is_compatible_with_earlier_releases() -> None:
    machine = WithAcl(Variables())
    machine.apply(5, put_object_command(object_id("RootKey"), "", {"RootKey": "old", "CreateTime": 70}))
    stored = Keyring.stored(machine.query(root_keys.QUERY)["policy"])
    assert stored.keys == (RootKey("old", ACTIVE, 70, create_index=5, modify_index=5),)
    machine.apply(9, stored.with_key(RootKey("new", ACTIVE, 90)).activated("new", 90).command())
    [key] = objects(machine.query(("acl-policies",))["policies"], "RootKey")
    assert (key["RootKey"], key["CreateTime"]) == ("new", 90)


def test_keys_survive_restore_at_lower_index() -> None:
    machine, restored = WithAcl(Variables()), WithAcl(Variables())
    initial = Keyring((RootKey("old", ACTIVE, 0, create_index=400, modify_index=400),))
    machine.apply(500, initial.with_key(RootKey("new", ACTIVE, 90)).activated("new", 90).command())
    list(restored.replace(7, machine.snapshot()))
    old, new = Keyring.stored(restored.query(root_keys.QUERY)["policy"]).keys
    assert (old.state, old.create_index, new.state, new.modify_index) == ("inactive", 7, "active", 7)
    assert is_in_use(old, [89])
    assert not is_in_use(old, [90])
