"""Tests of the reasons that the leader gives for why a member couldn't currently be elected."""

from __future__ import annotations

from raftsim.server.raft_status import reasons
from tests.raft.harness import Cluster


def cannot_lead(cluster: Cluster, leader: str) -> dict[str, str]:
    return reasons(cluster.hosts[leader].raft, cluster.time.now)["cannot_lead"]


def test_cannot_lead_reason_for_server_that_never_responded() -> None:
    """The leader doesn't know the server's log, so the reason doesn't mention it."""
    cluster = Cluster(*"abc")
    cluster.down = {"c"}
    cluster.elect("a")
    cluster.run()
    assert cannot_lead(cluster, "a") == {"c": "it hasn't responded to this leader yet"}


def test_cannot_lead_reason_for_lagging_server() -> None:
    cluster = Cluster(*"abc")
    leader = cluster.elect("a")
    cluster.run()
    cluster.down = {"c"}
    leader.propose(b"x", b"y")
    cluster.run()
    assert cannot_lead(cluster, "a") == {"c": "its log is missing 2 committed entries"}
