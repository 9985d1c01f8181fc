"""The agent swarm carries out its plans, repairs only what it must, and is deterministic."""

import asyncio
from random import Random

import pytest

from raftsim.agent.agent import Agent
from raftsim.agent.main import SHUTDOWN_TIMED_OUT
from raftsim.bughunt.agent_swarm import excuses, repair
from raftsim.bughunt.agent_swarm.agent_run import FACTS, STAYS_UP, AgentRun, execute, generate
from raftsim.bughunt.agent_swarm.cluster_setup import CHOICES
from raftsim.bughunt.agent_swarm.drills import DRILLS
from raftsim.bughunt.agent_swarm.storm_faults import FAULTS, TARGET
from raftsim.bughunt.plans.arguments import draw
from raftsim.cli.arguments.sweep_arguments import load_subject
from raftsim.faults.kinds.disks import ReadOnlyDisk
from raftsim.server.storage.errors import StorageError
from raftsim.trace.events import FAULT, PAUSE, REQUEST, START
from tests.bughunt.agent_swarm.plans import fault, passes, plan_of
from tests.depth import scaled
from tests.hashseeds import outputs

PROGRAM = """
from raftsim.bughunt.agent_swarm.agent_run import execute, generate
for seed in {}:
    print(execute(generate(seed, 4)).digest)
"""


@pytest.mark.timeout(scaled(300, at_least=300))
def test_seeds_pass_with_the_same_digest_in_every_process():
    seeds = range(scaled(3))
    results = [passes(generate(seed, 4)) for seed in seeds]
    digests = [result.digest for result in results]
    assert len(set(digests)) == len(seeds)
    assert all(result.operations and set(result.facts) <= set(FACTS) for result in results)
    assert outputs(PROGRAM.format(seeds[::-1])) == [digests[::-1]] * 2


@pytest.mark.parametrize("style", sorted(set(CHOICES["bootstrap"])))
def test_cluster_grows_with_every_bootstrap_style(style):
    run = AgentRun(plan_of((2, "grow", {"count": 1}), bootstrap=style))
    assert run.execute().verdict == "pass"
    assert run.deployment.members == ["n1", "n2", "n3", "n4"]


@pytest.mark.parametrize("name", DRILLS)
@pytest.mark.sampled(2)
def test_drill(name):
    result = passes(plan_of(drill={"action": name, **draw(DRILLS[name].parameters, Random(name))}))
    assert set(result.facts).isdisjoint(repair.FACTS)


@pytest.mark.parametrize("name", [name for name in FAULTS if name != "inject"])
@pytest.mark.sampled(4)
def test_fault_is_injected_on_time_and_needs_no_recovery(name):
    arguments = {key: values[0] for key, values in FAULTS[name].parameters.items() if values is not TARGET.get(key)}
    arguments.pop("servers", None)
    events = []
    result = execute(plan_of(fault(3, name, "leader", **arguments), storm_s=3.2), [events.append])
    assert any(event.kind in (FAULT, PAUSE) and event.time == 3 for event in events)
    assert result.verdict == "pass"
    assert set(result.facts).isdisjoint(repair.FACTS)


def test_server_may_only_exit_with_an_error_that_its_fault_declares(monkeypatch):
    read_only = fault(3, "inject", "leader", 1, fault="read_only", parameters={})
    plan = plan_of(read_only, (3.1, "load_data", {"count": 2, "size": 500}))
    assert passes(plan).facts[excuses.DISK_EXIT]
    monkeypatch.setattr(ReadOnlyDisk, "errors", ())
    assert execute(plan).failed_check == STAYS_UP


def test_wiped_majority_is_recovered():
    assert repair.QUORUM_LOST in passes(plan_of(fault(3, "wipe", "majority"))).facts


def test_disks_of_an_abandoned_history_are_discarded():
    assert passes(plan_of((3, "recover_without_wiping", {}))).facts[repair.DISCARDED_DISK] == 2


def test_unplanned_quorum_loss_is_not_repaired(monkeypatch):
    monkeypatch.setattr(repair, "REPAIR_S", 10)
    run = AgentRun(plan_of(storm_s=4))
    for name in ("n1", "n2"):
        run.world.timeline.at(3, run.world.wipe, name)
    assert run.execute().failed_check == repair.CONVERGENCE


def test_unplanned_exit_fails():
    run = AgentRun(plan_of())
    run.world.disk("n1").fail("sync")
    assert run.execute().failed_check == STAYS_UP


@pytest.mark.parametrize("code", [0, 1])
def test_silent_exit_fails(code):
    run = AgentRun(plan_of(storm_s=4))
    run.world.timeline.at(3, lambda host: host.process.end(code), run.world.servers["n1"])
    assert run.execute().failed_check == STAYS_UP


def test_operator_does_not_restart_servers_that_can_elect_a_leader():
    steps = [(3, "grow", {"count": 1}), fault(3.01, "cut", "all", 4, peers="servers", direction="both")]
    events = []
    assert execute(plan_of(*steps, storm_s=8), [events.append]).verdict == "pass"
    assert not [event for event in events if event.kind == "crash" and event.time < 8]


def test_failed_recovery_is_not_excused(monkeypatch):
    def refuse(*_, **__):
        raise StorageError("corrupt log")

    monkeypatch.setattr("raftsim.agent.agent.recover", refuse)
    assert execute(plan_of((3, "recover", {"survivors": 3, "one_voter": False}))).failed_check == STAYS_UP


def test_death_from_a_signal_fails(monkeypatch):
    monkeypatch.setattr("raftsim.agent_sim.process_loop.ProcessLoop.handle_signal", lambda *_: False)
    assert execute(plan_of(fault(3, "send_signal", "any", kind="SIGHUP"))).failed_check == STAYS_UP


def test_drill_fails_if_only_autopilot_removes_the_server(monkeypatch):
    monkeypatch.setattr("raftsim.server.roster.Roster.ids_with_name", lambda *_: [])
    drill = {"action": "remove", "server": "follower", "how": "force-leave", "times": 1}
    assert "is still a peer" in execute(plan_of(drill=drill, short_waits=False)).text


@pytest.mark.parametrize("action", ["remove_wrong_peer", "demote"])
def test_drill_waits_for_a_change_that_the_operator_abandoned(action):
    steps = [fault(2, "cut", "all", 8, peers="clients", direction="in"), (3, action, {"server": "any"})]
    events = []
    run = AgentRun(plan_of(*steps, drill={"action": "back_up", "stale": False}), [events.append])
    assert run.execute().verdict == "pass"
    assert run.deployment.unsettled_changes
    assert not run.deployment.removed
    drill_s = next(event.time for event in events if event.kind == "fault" and "drill" in event.subject)
    assert all(event.time < drill_s for event in events if event.kind == "config")


def test_repair_does_not_wait_for_retransmissions_if_nothing_was_lost():
    run = AgentRun(plan_of(storm_s=20))
    run.deployment.unsettled_changes = 1
    assert run.execute().virtual_s < 2 * run.plan.storm_s


def test_users_slow_down_after_the_storm_until_the_cluster_changes():
    drill = {"action": "outage", "fault": "crash", "servers": "follower", "until_dead": True, "size": 100}
    user = 0, "user", {"kind": "http", "interval_s": 0.1}
    events = []
    assert execute(plan_of(user, drill=drill, short_waits=False, storm_s=12), [events.append]).verdict == "pass"
    returned_s = max(event.time for event in events if event.kind == START)

    def count_requests(start_s, for_s):
        return sum(event.kind == REQUEST and start_s <= event.time < start_s + for_s for event in events)

    assert count_requests(returned_s - 40, 30) < count_requests(7, 5) / 4
    assert count_requests(returned_s, 1) > count_requests(7, 1) / 2


def test_transfer_to_a_member_must_not_be_rejected_as_invalid(monkeypatch):
    monkeypatch.setattr("raftsim.http.endpoints.transfer_leadership.is_address", lambda _: False)
    steps = [(at_s, "transfer", {}) for at_s in range(3, 9)]
    assert "rejected a target that was a member" in execute(plan_of(*steps, hostnames=True)).text


def test_shutdown_during_a_write_is_not_an_unexpected_exit():
    passes(plan_of(fault(0, "send_signal", "all", 1, kind="SIGINT", trigger="write"), servers=1, sync_s=0.05))


def test_bootstrap_by_hand_may_take_a_lookup_for_each_server():
    passes(plan_of(servers=5, bootstrap="by_hand", hostnames=True, lookup_s=5.5, drill={"action": "bootstrap"}))


@pytest.mark.parametrize("wiped_at_s", [0.3, 3])
def test_old_disk_is_kept_even_if_it_was_replaced_before_the_first_election(wiped_at_s):
    run = AgentRun(plan_of((7, "start_old_disk", {"count": 1})))
    timeline = run.world.timeline
    for name in run.deployment.members:
        timeline.at(0, run.deployment.start, name)
    timeline.at(wiped_at_s, run.deployment.take_disk, "n1")
    timeline.at(wiped_at_s + 0.01, run.deployment.start, "n1")
    result = run.execute()
    assert result.verdict == "pass"
    assert repair.DISCARDED_DISK not in result.facts


@pytest.fixture
def deployment():
    """Servers that haven't started, and whose addresses can change."""
    run = AgentRun(plan_of(bootstrap="local", raft_protocol=3))
    with run.world:
        yield run.deployment


def start_all(deployment, *, then_run_s):
    for name in deployment.members:
        deployment.start(name)
    deployment.world.run(then_run_s)


def move_all(deployment):
    for name in deployment.members:
        deployment.move(name)
    deployment.revive(deployment.members)


def test_servers_that_move_during_a_bootstrap_get_the_new_addresses(deployment):
    start_all(deployment, then_run_s=0.3)
    assert not deployment.has_had_leader
    move_all(deployment)
    deployment.world.run(10)
    assert deployment.world.leader()


def test_server_that_moves_without_data_only_gets_a_corrected_list(deployment):
    deployment.start("n1")
    deployment.world.run(1)
    deployment.move("n1")
    assert not deployment.joins_on_its_own("n1")
    start_all(deployment, then_run_s=10)
    assert deployment.world.leader()


def test_moved_servers_get_no_help_once_their_new_addresses_are_stored(deployment):
    start_all(deployment, then_run_s=3)
    move_all(deployment)
    assert not deployment.can_elect_unaided()
    deployment.world.run(15)
    assert deployment.can_elect_unaided()


def test_hung_shutdown_fails_the_drill(monkeypatch):
    monkeypatch.setattr(Agent, "stop", lambda _: asyncio.Event().wait())
    result = execute(plan_of(drill={"action": "rolling_restart", "graceful": True}))
    assert result.verdict == "violated"
    assert SHUTDOWN_TIMED_OUT in result.text


def test_old_disks_get_the_addresses_that_changed_before_a_rebuild():
    steps = [
        (3, "move", {"servers": "all"}),
        (3.001, "rebuild", {"fresh_backup": False}),
        (7, "start_old_disk", {"count": 2}),
    ]
    passes(plan_of(*steps, bootstrap="local", raft_protocol=3))


def test_shrunken_cluster_may_bootstrap_after_losing_every_disk():
    removals = [(at_s, "remove", {"server": "follower", "how": "running", "times": 1}) for at_s in (3, 4)]
    passes(plan_of(*removals, fault(5, "wipe", "all"), servers=4, updates_expect=True))


def test_swarm_runs_in_its_mutants_tier():
    assert load_subject("swarm", None, "transfer-rejects-hostnames", "", None).tier == "agent"


def test_fault_waits_for_its_trigger():
    events = []
    execute(plan_of(fault(3, "pause", "leader", trigger="config"), (4, "demote", {"server": "any"})), [events.append])
    [paused_at] = [event.time for event in events if event.kind == PAUSE]
    assert 4 < paused_at < 4.1


@pytest.mark.parametrize("failure", ["power", "EIO"])
def test_interrupted_file_stops_the_first_start(failure):
    events = []
    step = fault(0, "interrupt_file", "all", 2, files="other", skip=14, failure=failure)
    assert execute(plan_of(step, servers=1), [events.append]).verdict == "pass"
    assert min(event.time for event in events if event.kind == "start") > 2


def test_protocol_2_starts_despite_an_error_writing_node_id():
    events = []
    step = fault(0, "interrupt_file", "all", 2, files="other", skip=8, failure="EIO")
    assert execute(plan_of(step, servers=1), [events.append]).verdict == "pass"
    assert min(event.time for event in events if event.kind == "start") < 2


def test_rejected_connections_depose_the_leader():
    events = []
    execute(plan_of(fault(3, "reject_connections", "leader", 3), storm_s=6), [events.append])
    assert len({event.node for event in events if event.kind == "role" and event.subject.role == "leader"}) > 1
