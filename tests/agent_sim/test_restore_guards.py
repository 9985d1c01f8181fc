"""Restores that would open a cluster to anyone, or replace its values with placeholders."""

import json

import pytest

from raftsim.agent_sim.world import AgentWorld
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
    path = tmp_path / "shared.snap"
    path.write_bytes(archive)
    redact_file(path)
    return path.read_bytes()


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
