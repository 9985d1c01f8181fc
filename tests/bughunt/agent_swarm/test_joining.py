"""The swarm notices servers that join wrongly or never, and its excuses don't hide them."""

import pytest

from raftsim.bughunt.agent_swarm import availability, excuses, strangers
from raftsim.bughunt.agent_swarm.agent_run import AgentRun, execute
from raftsim.bughunt.agent_swarm.oracle import results
from raftsim.bughunt.agent_swarm.repair import CONVERGENCE
from raftsim.bughunt.single_run.plan_runner import PlanRunner
from raftsim.cli.main import main
from raftsim.storm.milestones import RARE_STATES
from raftsim.trace.events import PAUSE, ROLE
from tests.bughunt.agent_swarm.plans import fault, passes, plan_of

pytestmark = pytest.mark.integration

REMOVE = 3, "remove", {"server": "follower", "how": "dead", "times": 1}
GROW = 15, "grow", {"count": 1}


def test_aimed_faults_cause_a_rollback_and_wait_for_it():
    steps = fault(2, "stall_disk", "leader", 2, trigger="narrowing"), fault(2, "pause", "any", trigger="rollback")
    events = []
    run = AgentRun(plan_of(*steps, REMOVE, storm_s=8), [events.append])
    result = run.execute()
    rollbacks_s = [line.time for line in run.world.recorder.output if "rolling back" in line.text]
    assert result.verdict == "pass"
    assert [event.time for event in events if event.kind == PAUSE] == rollbacks_s
    assert result.facts[RARE_STATES["rollback"]] == 1


def test_aimed_fault_hits_the_server_that_reached_the_milestone():
    events = []
    steps = fault(2, "pause", "subject", 0.1, trigger="campaign", delay_s=0.25), (3, "transfer", {})
    execute(plan_of(*steps, storm_s=4), [events.append])
    campaign = [event for event in events if event.kind == ROLE and event.subject.role == "candidate"][-1]
    pauses = [(event.time, event.node) for event in events if event.kind == PAUSE]
    assert pauses == [(campaign.time + 0.25, campaign.node)]


@pytest.mark.parametrize("kind", ["idle", "spare", "bootstrapping", "running"])
def test_stranger_stays_out_until_the_address_is_needed_again(kind):
    steps = REMOVE, (5, "grow", {"count": 1}), (7, "start_retired_server", {})
    run = AgentRun(plan_of(*steps, bootstrap="by_hand", strangers=kind, storm_s=8))
    running = []
    run.world.timeline.at(7.9, lambda _: running.extend(run.deployment.running), None)
    result = run.execute()
    assert result.verdict == "pass"
    assert result.facts[strangers.MOVED_IN]
    assert len(running) == 4


def test_no_stranger_takes_an_address_that_is_in_a_join_list():
    assert strangers.MOVED_IN not in passes(plan_of(REMOVE, strangers="idle", storm_s=6)).facts


def test_balancer_exposes_a_server_that_stops_asking():
    plan = plan_of(fault(3, "crash", "follower", 7), balancer=True, storm_s=12, seed=5)
    passes(plan)
    assert PlanRunner("balancer-ends-joining").execute(plan).failed_check == CONVERGENCE


def test_stuck_server_is_not_restarted_for_a_new_join_list_or_for_the_majority_check():
    steps = fault(2, "stall_disk", "leader", 8, trigger="narrowing"), fault(3, "wipe", "follower", 1), GROW
    plan = plan_of(*steps, raft_protocol=3, minority="crash")
    assert excuses.NEW_SETTINGS not in passes(plan).facts
    assert PlanRunner("rollback-ends-joining").execute(plan).failed_check == CONVERGENCE


def test_earlier_disk_fault_does_not_excuse_a_removed_servers_return(monkeypatch):
    monkeypatch.setattr("raftsim.server.membership_planner._is_kept_out", lambda *_: False)
    plan = plan_of(fault(2, "stall_disk", "all", 0.1), (6, "remove_wrong_peer", {"server": "follower"}), storm_s=12)
    assert execute(plan).failed_check == results.LASTING_REMOVALS


def test_long_stall_explains_a_removed_servers_return():
    steps = (
        fault(3, "stall_disk", "follower", 6),
        (3.1, "load_data", {"count": 2, "size": 500}),
        (7, "remove_wrong_peer", {"server": "same"}),
    )
    facts = passes(plan_of(*steps, autopilot=False, storm_s=14)).facts
    assert excuses.RETURN_AFTER_SILENCE in facts


@pytest.mark.parametrize(("minority", "count"), [("up", 0), ("crash", 1)])
def test_server_only_counts_as_taken_out_if_it_was(minority, count):
    assert passes(plan_of(minority=minority, storm_s=3)).facts.get(availability.TOOK_OUT, 0) == count


def test_only_an_excuse_counts_as_a_check_that_was_switched_off():
    expected = passes(plan_of(fault(3, "fail_disk", "leader", 1, operation="sync"), (3.1, "transfer", {}))).facts
    assert excuses.DISK_EXIT in expected
    assert excuses.CHECK_OFF not in expected
    assert excuses.CHECK_OFF in passes(plan_of(fault(3, "wipe", "majority"))).facts


def test_summary_separates_expected_events_from_excuses(capsys, monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    assert main(["sweep", "swarm", "-tier=agent", "-seeds=0", "-storm=1s", "-j=1"]) == 0
    summary = capsys.readouterr().out
    assert "expected: exited for a faulty or outdated disk" in summary
    assert "check off: no intact majority" in summary
    assert RARE_STATES["joint_election"] in summary
    assert "Not run" not in summary
