"""A step can wait for a milestone, and a run only counts the rare states that it reaches."""

import pytest

from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.bughunt.swarm.lulls import Lulls
from raftsim.bughunt.swarm.storm import Storm
from raftsim.bughunt.swarm.swarm_run import validate
from raftsim.storm.cluster_queries import leading
from raftsim.storm.milestones import RARE_STATES
from raftsim.storm.rounds import DrawnAction
from raftsim.storm.run_setup import Setup
from raftsim.trace.events import CONFIG, CRASH


def plan_of(*steps, **setup):
    numbered = tuple(Step(number, *step) for number, step in enumerate(steps, 1))
    return RunPlan("protocol", 1, 8.0, setup, numbered)


def run_storm(*steps, **setup):
    """Return the storm and its events."""
    plan = plan_of(*steps, **setup)
    validate(plan)
    events = []
    storm = Storm(plan.seed, Setup(**setup), [events.append])
    storm.run(plan)
    return storm, events


def of_kind(events, kind):
    return [(event.time, event.node) for event in events if event.kind == kind and event.time > 0]


def aimed(action, trigger, server="subject", at_s=1.9, **arguments):
    return at_s, action, {"server": server, "trigger": trigger, **arguments}


def change(at_s, **changes):
    return at_s, "change", {"server": "leader", "changes": changes}


TOGGLE = 2, "toggle_votes", {}
ADD = (2, "add", {"name": "n4"}), change(2, n4="learner")
BURST = 1.5, "burst", {"server": "leader"}
SNAPSHOTS = {"snapshot_threshold_entries": 2, "trailing_entries": 0, "snapshot_chunk_bytes": 50}


def test_step_waits_for_its_milestone_and_its_delay():
    _, events = run_storm(aimed("crash", "joint", delay_s=0.25), TOGGLE, servers=5)
    appended_s, leader = of_kind(events, CONFIG)[0]
    assert of_kind(events, CRASH) == [(appended_s + 0.25, leader)]


def test_each_occurrence_releases_one_step_in_order():
    steps = [aimed("crash", "change", server) for server in ("n1", "n2")]
    _, events = run_storm(*steps, (2, "add", {"name": "n6"}), change(2, n6="learner"), servers=5)
    assert [node for _, node in of_kind(events, CRASH)] == ["n1"]


def test_step_ignores_milestones_before_its_time_and_after_the_storm():
    storm, events = run_storm(aimed("crash", "election"))
    storm.transfer(storm.world.leader())
    storm.world.run(2)
    assert storm.seen["leadership transferred"]
    assert not of_kind(events, CRASH)


def test_crash_on_change_replaces_an_earlier_one():
    steps = [(1, "crash_on_change", {"after_s": after_s, "down_s": 0.1}) for after_s in (0.5, 0.25)]
    _, events = run_storm(*steps, *ADD, change(5, n4="voter"))
    appended_s, leader = of_kind(events, CONFIG)[0]
    assert of_kind(events, CRASH) == [(appended_s + 0.25, leader)]


@pytest.mark.parametrize("arguments", [{"server": "subject"}, {"server": "n1", "delay_s": 1}])
def test_subject_and_delay_require_a_trigger(arguments):
    with pytest.raises(ValueError, match="require a 'trigger'"):
        validate(plan_of((1, "crash", arguments)))


CASES = {
    "rollback": ({}, aimed("isolate", "narrowing"), TOGGLE),
    "joint_election": ({"servers": 5}, aimed("crash", "joint", delay_s=0.001), TOGGLE),
    "joint_restart": ({"servers": 5}, aimed("crash", "joint", delay_s=0.001, down_s=0.01), TOGGLE),
    "joint_snapshot": ({**SNAPSHOTS, "snapshot_threshold_entries": 1}, TOGGLE),
    "inherited_change": ({}, aimed("crash", "change"), *ADD),
    "discarded_change": ({}, aimed("isolate", "change"), *ADD, (6, "repair", {})),
    "self_removal": ({}, (2, "remove", {"server": "leader", "peer": "leader"})),
    "non_voter_vote": (
        {},
        *ADD,
        aimed("crash", "narrowing", "n4", at_s=3, down_s=0.05),
        aimed("crash", "change_commit", "leader", at_s=3),
        change(3, n4="voter"),
    ),
    "short_term": ({}, aimed("crash", "election", at_s=0)),
    "early_read": ({}, aimed("isolate_and_read", "election", at_s=0, after_s=1)),
    "failed_transfer": ({}, aimed("crash", "campaign", delay_s=0.001), (2, "transfer", {"server": "leader"})),
    "interrupted_install": (SNAPSHOTS, BURST, aimed("crash", "chunk"), *ADD),
    "second_sender": (SNAPSHOTS, BURST, aimed("crash", "chunk", "leader"), *ADD),
    "installed_change": (
        {**SNAPSHOTS, "servers": 5},
        (1.5, "crash", {"server": "n1", "down_s": 4}),
        change(4, n2="learner"),
        (4.5, "burst", {"server": "leader"}),
    ),
}


@pytest.mark.parametrize("state", RARE_STATES)
def test_rare_state_is_counted(state):
    setup, *steps = CASES[state]
    storm, _ = run_storm(*steps, **setup)
    assert storm.seen[RARE_STATES[state]]


def test_ordinary_operations_reach_no_rare_state():
    failover = (4, "transfer", {"server": "leader"}), (5, "crash", {"server": "leader", "down_s": 0.01})
    storm, _ = run_storm(BURST, *ADD, change(3, n4="voter"), *failover, **SNAPSHOTS)
    assert storm.seen["snapshot installed"]
    assert [fact for fact in RARE_STATES.values() if storm.seen[fact]] == []


def test_regrow_stops_at_its_number_of_voters():
    added = [(1, "add", {"name": name}) for name in ("n2", "n3", "n4")]
    storm, _ = run_storm(*added, *((at_s, "regrow", {"voters": 3}) for at_s in range(2, 7)), servers=1)
    config = leading(storm.world).config
    assert (len(config.voters), config.learners) == (3, ())


def test_lull_starts_with_repairs_and_only_keeps_requests():
    crash, burst = DrawnAction("crash", {}), DrawnAction("burst", {})
    lulls = Lulls(1)
    rounds = [[name for name, _ in lulls.apply(number / 2, [crash, burst], 2)] for number in range(40)]
    start = rounds.index(["repair", "repair", "burst"])
    assert rounds[start - 1] == ["crash", "burst"]
    assert rounds[start + 1] == ["burst"]
    assert ["crash", "burst"] in rounds[start:]
