"""A property test without code of its own reaches the promises to clients, and rare states of a change."""

import gc
from random import Random

import pytest

from raftsim.base.garbage_collection import rare_collections
from raftsim.scenario import Cluster
from raftsim.testing import ClusterStateMachine
from raftsim.testing.plain_storms import generate_plain_storm
from raftsim.testing.stalled_operations import interrupted_change
from raftsim.testing.storms import generate_storm
from raftsim.testing.varied_setup import varied_head


def started(seed, **attributes):
    state = type("Subject", (ClusterStateMachine,), attributes)()
    state.start_cluster(state.cluster_for(seed=seed, nodes=3, snapshot_threshold=2))
    return state


def storm(state, seed):
    return generate_plain_storm(seed, state._storm_scope(), state._session)


@pytest.mark.parametrize(
    ("mutant", "check"),
    [
        ("forwarded-write-resent", "applied at most once"),
        ("retry-applied-twice", "applied at most once"),
        ("stale-read-rewound", "committed stale reads"),
        ("watch-misses-snapshot", "ordered watches"),
        ("lock-timers-outlive-term", "lock leases"),
    ],
)
def test_storms_find_a_broken_promise(mutant, check):
    def search():
        for seed in range(200):
            state = started(seed, mutant=mutant)
            state.inject_storm(storm(state, seed))
            state.recover()

    with pytest.raises(Exception, match=check):
        search()


@pytest.mark.parametrize("rule", ["write_variable", "read_variable"])
def test_nothing_is_added_if_a_request_rule_is_off(rule):
    state = started(1, **{rule: None})
    assert state._session is None
    assert all(storm(state, seed) == generate_storm(seed, state._storm_scope()) for seed in range(20))


def test_protocol_options_only_vary_without_conditions():
    def has_leases(head):
        heads = [varied_head(head, variant, vary_options=True) for variant in range(1, 60)]
        return any("lease_reads" in varied["settings"] for varied in heads)

    assert has_leases({})
    assert not has_leases({"expect": [{"elections": 1}]})


def test_pasted_variant_keeps_its_options():
    def options(**arguments):
        state = type("Subject", (ClusterStateMachine,), {})()
        cluster = state.cluster_for(seed=0, nodes=3, snapshot_threshold=3, **arguments)
        cluster.close()
        assert all(f"{key}={value}" in repr(cluster) for key, value in arguments.items())
        section = cluster._scenario.cluster
        return section.raft_protocol, section.settings.pre_vote, section.settings.fast_failover

    assert {options(variant=variant) for variant in range(1, 9)} == {options()}
    assert len({options(variant=variant, vary_options=True) for variant in range(1, 9)}) > 1


def test_collector_gets_its_thresholds_back():
    before = gc.get_threshold()
    with rare_collections():
        assert gc.get_threshold()[0] > before[0]
    assert gc.get_threshold() == before


@pytest.mark.parametrize("tier", ["protocol", "agent"])
def test_attempts_can_watch_and_call_the_operator_api(tier):
    with Cluster.launch(tier=tier) as cluster:
        cluster.write("a", "1", within="10s").unwrap()
        start = cluster.now
        cluster.attempt({"read": {"path": "a", "stale": True}})
        assert cluster.now < start + 0.1
        cluster.attempt({"read": {"path": "a", "watch": "500ms"}}, via="leader")
        assert cluster.now >= start + 0.5
        cluster.attempt({"operator": {"put": "/v1/var/a", "send": {"Items": {"value": "2"}}}}, wait=False)
        cluster.attempt({"operator": {"get": "/v1/var/missing"}}, via="follower")
        cluster.run("1s")
        assert cluster.value("a") == "2"
        cluster.verify()


def test_blocking_operator_request_is_deterministic():
    def end():
        with Cluster.launch() as cluster:
            cluster.wait_for_leader()
            cluster.attempt({"operator": {"get": "/v1/vars?index=1000&wait=1s"}}, within="5s")
            return cluster.now

    assert 1.5 < end() == end()


@pytest.mark.filterwarnings("error")
def test_unfinished_backup_is_discarded_quietly():
    with Cluster.launch() as cluster:
        cluster.wait_for_leader()
        cluster.attempt({"operator": {"get": "/v1/operator/snapshot"}}, wait=False)
    del cluster
    gc.collect()


def test_interrupted_changes_reach_rollbacks_and_joint_elections():
    missing = {"rollback", "election"}
    for seed in range(30):
        state = started(seed)
        world = state.cluster._context.fault_table.world

        def on_role(event, world=world):
            if event.subject.role == "leader" and world.hosts[event.node].node.raft.config.joint:
                missing.discard("election")

        world.listeners["rollback"].append(lambda _: missing.discard("rollback"))
        world.listeners["role"].append(on_role)
        state.inject_storm(interrupted_change(Random(seed), state._storm_scope()))
        if not missing:
            break
    assert not missing
