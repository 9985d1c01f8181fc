"""A default simulated cluster makes the same checks before a removal as live servers do."""

from raftsim.scenario import Cluster


def test_leader_stays_if_its_successors_cannot_reach_each_other():
    with Cluster.launch(seed=1) as cluster:
        leader = cluster.wait_for_leader()
        cluster.until({"converged": True})
        cluster.partition([[leader, name] for name in cluster.names if name != leader])
        assert cluster.remove_peer(leader, within="20s").kind == "refused"
        assert cluster.write("key", "value").kind == "ok"
