"""Plans in which 0.4.0 broke a promise about membership or availability."""

from dataclasses import replace

import pytest

from raftsim.bughunt.agent_swarm import availability, excuses
from raftsim.bughunt.agent_swarm.agent_run import AgentRun
from raftsim.bughunt.agent_swarm.oracle import results
from raftsim.bughunt.agent_swarm.procedures import remove_wrong_peer
from raftsim.bughunt.agent_swarm.repair import DATA_LOST
from tests.bughunt.agent_swarm.plans import fault, passes, plan_of

MONITOR = 0, "user", {"kind": "monitor", "interval_s": 0.5, "timeout_s": 1}
REMOTE = 0, "user", {"kind": "remote", "interval_s": 0.2}
REUSE = 3, "reuse_address", {"server": "follower", "swaps": False, "late_s": 15}


def degraded(fault, task, seed=0, **arguments):
    drill = {"action": "degraded", "fault": fault, "task": task, "size": 100, "wait": "none", "new_leader": False}
    return plan_of(seed=seed, short_waits=False, drill=drill | arguments)


PLANS = {
    "removal needs a lagging voter": degraded("throttle", "remove", seed=2, size=60_000),
    "tolerance after a leader change": degraded("crash", "stop", new_leader=True),
    "tolerance with disconnected followers": degraded("cut_follower", "stop", seed=8, new_leader=True),
    "cold restart with start_join": plan_of(
        fault(5, "crash", "all", 2), fault(5.1, "crash", "any"), join_limit="start_join"
    ),
    "join retry after a removal": plan_of(
        fault(3, "crash", "all", 2),
        fault(3.1, "crash", "any"),
        storm_s=6,
        seed=3,
        short_waits=False,
        drill={"action": "remove", "server": "any", "how": "running", "times": 1},
    ),
    "removal at a wrong advertised address": plan_of(storm_s=3, drill={"action": "advertise_wrong_address"}),
    "removed server in a member's join list": plan_of(storm_s=3, drill={"action": "make_spare", "server": "follower"}),
    "removal while a member's release is unknown": plan_of(
        fault(3, "crash", "all", 20),
        fault(3.1, "crash", "majority"),
        fault(3.1, "crash", "majority"),
        fault(6, "cut_link", "follower", 20, peer="leader"),
        (8, "remove_wrong_peer", {"server": "same"}),
        storm_s=13,
        servers=5,
        short_waits=False,
    ),
    "swapped addresses without join lists": plan_of(
        storm_s=3,
        raft_protocol=3,
        bootstrap="by_hand",
        drill={"action": "reuse_address", "server": "leader", "swaps": True, "late_s": 0.0},
    ),
    "one-way cut": plan_of(fault(3, "drop_messages", "follower", 10, peer="all", direction="out"), storm_s=13),
    "one broken link": plan_of(fault(3, "cut_link", "follower", 10, peer="leader"), storm_s=13, bootstrap="local"),
    "connections at a reused address": plan_of(
        REUSE, raft_protocol=3, autopilot=False, minority="crash", storm_s=6, seed=1
    ),
    "names at a reused address": plan_of(MONITOR, REUSE, raft_protocol=3, autopilot=False, storm_s=9),
    "vote moved to another disk": plan_of(fault(3, "wipe", "follower", 0.01), (3.4, "change_members", {"count": 4})),
    "token on a restarted survivor": plan_of(
        MONITOR, fault(4, "crash", "all", 20), fault(4.1, "crash", "any"), acl=True, servers=2, storm_s=24
    ),
    "interrupted restore": plan_of(
        (2.5, "back_up", {"stale": False}),
        (3, "restore", {"times": 1}),
        fault(3, "crash", "all", 1, trigger="commit"),
        (6, "load_data", {"count": 12, "size": 500}),
        snapshot_threshold=4,
        delay_s=0.01,
        seed=5,
    ),
    "forwarded write loses its connection": plan_of(
        REMOTE, fault(4, "reset_connections", "all", trigger="write"), servers=1, sync_s=0.01
    ),
    "forwarded write loses its server": plan_of(
        REMOTE, *(fault(at_s, "crash", "all", trigger="write") for at_s in range(3, 9)), servers=1
    ),
}


@pytest.mark.parametrize("name", PLANS)
def test_plan_passes(name):
    passes(PLANS[name])


@pytest.mark.parametrize("wait", ["none", "detected"])
def test_removing_the_leader_does_not_leave_voters_that_cannot_reach_each_other(monkeypatch, wait):
    monkeypatch.setattr(
        "raftsim.bughunt.agent_swarm.degraded.remove_wrong_peer",
        lambda operator, _: remove_wrong_peer(operator, "leader"),
    )
    passes(degraded("cut_follower", "remove", wait=wait))


@pytest.mark.parametrize("minority", ["crash", "power_off", "cut"])
def test_majority_serves_without_an_excuse(minority):
    facts = passes(plan_of(minority=minority, storm_s=3)).facts
    assert availability.SERVED in facts
    assert set(facts).isdisjoint(excuses.FACTS)


def test_wiped_majority_is_counted_as_an_excuse():
    assert excuses.NO_MAJORITY in passes(plan_of(fault(3, "wipe", "majority"))).facts


def test_majority_that_cannot_elect_fails_before_the_repair():
    run = AgentRun(plan_of(servers=2, storm_s=4))
    run.world.timeline.at(3, run.world.cut_links, [("n1", "n2")])
    assert run.execute().failed_check == results.MAJORITY


def test_dropping_a_followers_messages_does_not_affect_heartbeats_on_other_links():
    plan = degraded("drop_in", "stop", size=60_000)
    passes(replace(plan, setup={**plan.setup, "kb_per_s": 40}))


def test_bootstrap_is_repeated_if_an_initial_server_loses_its_id_before_it_connects():
    plan = plan_of(fault(0, "wipe", "any", 0.01, trigger="start"), raft_protocol=3, storm_s=3)
    assert DATA_LOST in passes(plan).facts


def test_operator_removes_a_dead_peer_before_a_running_one():
    run = AgentRun(plan_of(storm_s=4, autopilot=False))
    for action, name in (
        (run.deployment.retire, "n1"),
        (run.deployment.retire, "n3"),
        (run.deployment.shut_down, "n3"),
    ):
        run.world.timeline.at(3.5, action, name)
    assert run.execute().verdict == "pass"
