"""A restarted server accounts for the token changes in the part of its log that it hasn't applied."""

import pytest

from tests.http.acl.simulated import SimulatedAclCluster


def test_stale_requests_report_that_the_server_is_behind() -> None:
    cluster = SimulatedAclCluster()
    assert cluster.ask("PUT", "/v1/var/app", {"Items": {"a": "b"}}).status == 200
    world = cluster.target._world
    for name in world.names:
        world.crash(name)
    world.restart(cluster.leader)
    for path in ("/v1/var/app?stale", "/v1/operator/snapshot?stale", "/v1/acl/tokens?stale"):
        reply = cluster.ask("GET", path)
        assert reply.status == 500
        assert "copy its data directory" in reply.text
    assert cluster.ask("PUT", "/v1/agent/join?address=n2").status == 200
    assert cluster.ask("PUT", "/v1/agent/join?address=n2", token="").status == 500  # The log has no verdict.

    waiting = cluster.begin("GET", "/v1/var/app?stale")
    world.restart(cluster.follower)
    cluster.pass_time(4)
    assert [reply.status for reply in waiting] == [200]
    assert cluster.ask("GET", "/v1/var/app?stale", token="").status == 403


@pytest.mark.parametrize("path", ["/v1/var/app?stale", "/v1/acl/tokens?stale", "/v1/namespace/default?stale&index=1"])
def test_deleted_token_in_the_snapshot_does_not_read_newer_data(path: str) -> None:
    cluster = SimulatedAclCluster()
    world = cluster.target._world
    cluster.policy("any", 'namespace "default" { policy = "read" }')
    token = cluster.ask("PUT", "/v1/acl/token", {"Type": "management"}).json
    node = world.hosts[cluster.leader].node
    assert node is not None
    node.compaction.begin(node.applied_index)
    cluster.pass_time(2)
    cluster.delete(token)
    assert cluster.ask("PUT", "/v1/var/app", {"Items": {"a": "b"}}).status == 200
    cluster.pass_time(1)
    for name in world.names:
        world.crash(name)
    world.restart(cluster.leader)
    cluster.pass_time(0.2)

    waiting = cluster.begin("GET", path, token=token["SecretID"])
    world.restart(cluster.follower)
    cluster.pass_time(4)
    assert [reply.status for reply in waiting] == [403]


@pytest.mark.parametrize(
    ("exits", "statuses"),
    [
        (["stop"], [200, 403]),
        (["stop", "stop"], [200, 403]),
        (["crash"], [500, 500]),
        (["crash", "stop"], [500, 500]),
        (["stop", "crash"], [500, 500]),
    ],
)
def test_survivor_never_checks_tokens_against_its_snapshot(exits: list[str], statuses: list[int]) -> None:
    cluster = SimulatedAclCluster()
    world = cluster.target._world
    deleted = cluster.ask("PUT", "/v1/acl/token", {"Type": "management"}).json
    node = world.hosts[cluster.leader].node
    assert node is not None
    node.compaction.begin(node.applied_index)
    cluster.pass_time(0.5)
    cluster.delete(deleted)
    valid = cluster.ask("PUT", "/v1/acl/token", {"Type": "management"}).json
    for name in world.names:
        if name != cluster.leader:
            world.crash(name)
    for how in exits:
        getattr(world, how)(cluster.leader)
        world.restart(cluster.leader)

    for path in ("/v1/acl/token/self?stale", "/v1/vars?stale"):
        assert [cluster.ask("GET", path, token=token["SecretID"]).status for token in (valid, deleted)] == statuses
    configuration = "/v1/operator/raft/configuration?stale"
    assert cluster.ask("GET", configuration, token=valid["SecretID"]).status == 200
    assert cluster.ask("GET", configuration, token=deleted["SecretID"]).status == statuses[1]
