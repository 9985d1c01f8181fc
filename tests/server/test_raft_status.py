"""The reasons why a member could not be elected now, as the leader sees them."""

from __future__ import annotations

from raftsim.server.raft_status import reasons
from tests.raft.harness import Cluster


def cannot_lead(cluster: Cluster, leader: str) -> dict[str, str]:
    return reasons(cluster.hosts[leader].raft, cluster.time.now)["cannot_lead"]


def test_a_server_that_died_before_this_leader_was_elected() -> None:
    """The leader does not know its log, so the reason does not mention it."""
    cluster = Cluster(*"abc")
    cluster.down = {"c"}
    cluster.elect("a")
    cluster.run()
    assert cannot_lead(cluster, "a") == {"c": "it hasn't responded to this leader yet"}


def test_a_server_that_lags() -> None:
    cluster = Cluster(*"abc")
    leader = cluster.elect("a")
    cluster.run()
    cluster.down = {"c"}
    leader.propose(b"x", b"y")
    cluster.run()
    assert cannot_lead(cluster, "a") == {"c": "its log is missing 2 committed entries"}
