"""A restarted server doesn't blame a token that's in the part of its log that it hasn't applied."""

from __future__ import annotations

from tests.http.acl.simulated import SimulatedAclCluster


def test_stale_requests_report_that_the_server_is_behind() -> None:
    cluster = SimulatedAclCluster()
    assert cluster.ask("PUT", "/v1/var/app", {"Items": {"a": "b"}}).status == 200
    world = cluster.target._world
    for name in world.names:
        world.crash(name)
    world.restart(cluster.leader)
    for path in ("/v1/var/app?stale", "/v1/operator/snapshot?stale"):
        reply = cluster.ask("GET", path)
        assert reply.status == 500
        assert "copy its data directory" in reply.text

    waiting = cluster.begin("GET", "/v1/var/app?stale")
    world.restart(cluster.follower)
    cluster.pass_time(4)
    assert [reply.status for reply in waiting] == [200]
    assert cluster.ask("GET", "/v1/var/app?stale", token="").status == 403
