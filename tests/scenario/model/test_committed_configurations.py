"""Steps and conditions don't accept the configuration of a server that's out of date."""

import pytest

from raftsim.scenario import Cluster, Ended


@pytest.mark.parametrize("step", ["remove", "leave"])
def test_stale_configuration_does_not_confirm_a_removal(step: str) -> None:
    c = Cluster.simulated(1)
    c.until({"converged": True})
    c.remove("follower")
    c.join(1)
    c.until({"converged": True, "voters": 3})
    c.isolate("leader")
    with pytest.raises(Ended, match="remove n4"):
        getattr(c, step)("n4")


def with_deposed_leader() -> tuple[Cluster, str]:
    """Return a cluster whose only leader missed the demotion of a server, and that server's name."""
    c = Cluster.simulated(1, cluster={"nodes": 5, "check_quorum": False})
    c.until({"converged": True})
    c.isolate("leader", as_="old")
    c.until({"leader": "one", "not": ["old"]})
    (demoted,) = c.pick("follower", as_="demoted")
    c.change({demoted: "non-voter"})
    c.crash({"others": "old"})
    assert c.holds({"leader": "old"})
    return c, demoted


def test_voters_ignores_a_deposed_leader_unless_it_is_selected() -> None:
    c, _ = with_deposed_leader()
    assert not c.holds({"voters": 5})
    assert c.holds({"node": "old", "voters": 5})


def test_deposed_leader_does_not_confirm_a_membership_change() -> None:
    c, demoted = with_deposed_leader()
    assert c._context.view().membership(c._context.target.ids[demoted]) == ""


def test_forced_recovery_replaces_configurations_with_higher_indexes() -> None:
    c = Cluster.simulated(1)
    c.until({"converged": True})
    c.crash("follower", as_="survivor")
    c.put(20)
    c.remove("survivor")
    c.crash({"others": "survivor"})
    c.peers_json({"node": "survivor", "voters": ["survivor"]})
    c.restart("survivor")
    c.until({"leader": "one", "voters": 1})
