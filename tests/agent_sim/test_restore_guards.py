"""Restores that would open a cluster to anyone, or replace its values with placeholders."""

import json

import pytest

from raftsim.agent_sim.world import AgentWorld
from raftsim.machine.acl_records import digest
from raftsim.ops.snapshot_files import redact_file
from tests.agent_sim.steps import exchange, get, put, request, settle

SNAPSHOT = "/v1/operator/snapshot"
SECURED = {"acl.enabled": True, "server.encrypt": "c3dhcm0gZ29zc2lwIGtleQ=="}
READER = json.dumps({"Name": "reader", "Rules": 'namespace "*" { variables { path "*" { capabilities = ["read"] } } }'})


@pytest.fixture(scope="module")
def archive():
    with AgentWorld() as world:
        settle(world)
        request(world, "n1", "/v1/namespace/archived", "PUT", json.dumps({"Name": "archived"}))
        return request(world, "n1", SNAPSHOT)


@pytest.fixture
def redacted(archive, tmp_path):
    return redacted_copy(archive, tmp_path)


def test_archive_without_tokens_keeps_the_tokens_policies_and_roles(archive):
    with AgentWorld(config=SECURED) as world:
        root = request(world, "n1", "/v1/acl/bootstrap", "PUT")["SecretID"]

        def send(path, body):
            return request(world, "n1", path, "PUT", body, token=root)

        send("/v1/acl/policy/reader", READER)
        send("/v1/namespace/newer", json.dumps({"Name": "newer"}))
        role = send("/v1/acl/role", json.dumps({"Name": "readers", "Policies": [{"Name": "reader"}]}))
        reader = send("/v1/acl/token", json.dumps({"Type": "client", "Roles": [{"ID": role["ID"]}]}))["SecretID"]
        send(SNAPSHOT, archive)

        for name in world.names:
            assert exchange(world, name, "/v1/acl/bootstrap", "PUT")[0] == 400
            assert exchange(world, name, "/v1/var/key")[0] == 403
            assert request(world, name, "/v1/var/key", token=reader)["Items"] == {"value": "first"}
        namespaces = request(world, "n1", "/v1/namespaces", token=root)
        assert [namespace["Name"] for namespace in namespaces] == ["archived", "default"]


def test_redacted_archive_isnt_restored_over_real_values(redacted):
    with AgentWorld() as world:
        put(world, "real", "other")
        status, text = exchange(world, "n1", SNAPSHOT, "PUT", redacted)
        assert (status, "redacted" in text) == (500, True)
        assert get(world, "n1", "other") == "real"


def test_redacted_archive_is_restored_into_a_cluster_without_real_values(redacted, archive):
    with AgentWorld() as world:
        for _ in range(2):
            request(world, "n1", SNAPSHOT, "PUT", redacted)
            assert get(world, "n1") == "[REDACTED]"
        request(world, "n1", SNAPSHOT, "PUT", archive)
        assert get(world, "n1") == "first"


def redacted_copy(archive, tmp_path):
    path = tmp_path / "shared.snap"
    path.write_bytes(archive)
    redact_file(path)
    return path.read_bytes()


def test_redacted_archive_without_values_is_recognized_and_never_locks_the_operator_out(tmp_path):
    with AgentWorld(config=SECURED) as world:
        root = request(world, "n1", "/v1/acl/bootstrap", "PUT")["SecretID"]
        request(world, "n1", "/v1/var/key", "DELETE", token=root)
        redacted = redacted_copy(request(world, "n1", SNAPSHOT, token=root), tmp_path)
        request(world, "n1", SNAPSHOT, "PUT", redacted, token=root)
        request(world, "n1", "/v1/var/key", "PUT", json.dumps({"Items": {"value": "real"}}), token=root)
        status, text = exchange(world, "n1", SNAPSHOT, "PUT", redacted, token=root)
        assert (status, "redacted" in text) == (500, True)


def test_archive_with_tokens_from_before_a_bootstrap_doesnt_reopen_it():
    owner = "8f1c2b9e-5d4a-4c3b-9a21-7e6f5d4c3b2a"
    with AgentWorld(config=SECURED | {"raftsim.owner": digest(owner)}) as world:
        early = request(world, "n1", "/v1/acl/token", "PUT", json.dumps({"Type": "management"}), token=owner)
        archive = request(world, "n1", SNAPSHOT, token=owner)
        request(world, "n1", "/v1/acl/bootstrap", "PUT")
        request(world, "n1", SNAPSHOT, "PUT", archive, token=owner)
        assert exchange(world, "n1", "/v1/acl/bootstrap", "PUT")[0] == 400
        assert exchange(world, "n1", "/v1/acl/tokens", token=early["SecretID"])[0] == 200
