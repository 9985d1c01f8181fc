"""Regression tests for known lease bugs."""

from raftsim.raft.messages import TimeoutNow
from raftsim.raft.roles import LEADER
from tests.raft.harness import Cluster
from tests.sim.leases import DRIFT, LEASES, cut_off


def test_b22_no_lease_read_after_leadership_transfer() -> None:
    """All messages to it are lost, so it does not know that it is deposed."""
    cluster = Cluster(*"abc", settings=LEASES)
    old = cluster.elect("a")
    cluster.beat("a")
    old.raft.transfer("c", old.time.now)
    old.turn()
    cluster.deliver(lambda message: isinstance(message, TimeoutNow))
    cluster.blocked = {(id, "a") for id in "bc"}
    cluster.run()
    assert cluster.raft("c").role == LEADER
    cluster["c"].propose(b"x")
    cluster.run()
    old.read(7)
    assert old.reads == []


def test_b68_lease_is_safe_at_maximum_clock_drift() -> None:
    world, answered = cut_off(apart=1 + DRIFT)
    assert world.violations == []
    assert answered
