"""`Cluster` and property tests in the agent tier."""

import gc
import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from hypothesis import Phase, settings
from hypothesis.stateful import run_state_machine_as_test

from raftsim.scenario import Cluster, Ended, InvariantBroken, TargetError
from raftsim.scenario.language.load import load
from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.scenario.load_by_name import load_one
from raftsim.scenario.model.operator_calls import Call
from raftsim.scenario.runner import run_simulated
from raftsim.testing import ClusterStateMachine
from raftsim.virtual import process_patches
from tests.depth import scaled
from tests.machine.tickets import Forgetful, Tickets


@pytest.fixture
def cluster():
    started = Cluster.simulated(tier="agent")
    started.wait_for_leader()
    yield started
    started.close()


def test_saved_program_replays_exactly(cluster, tmp_path):
    old = cluster.leader
    assert cluster.write("a", "b").kind == "ok"
    cluster.crash(old)
    cluster.restart(old)
    assert cluster.status(old)["role"] == "follower"
    cluster.wait_for_leader()
    assert cluster.add_peer().kind == "ok"
    assert cluster.value("a") == "b"
    cluster.save_scenario(tmp_path / "saved.yaml")
    assert "entering leader state" in cluster.logs(old)
    assert "entering leader state" not in cluster.logs("n4")
    assert run_simulated(load(str(tmp_path / "saved.yaml")), 0, lambda _: None).logs == cluster.logs()


def test_threads_take_turns(monkeypatch):
    """A Dask worker may run several seeds at a time."""
    was_alone = []
    monkeypatch.setattr(process_patches, "check_interpreter", lambda: was_alone.append(gc.isenabled()))
    scenario = load_one("-do=put 5", ["tier=agent"])
    with ThreadPoolExecutor(2) as pool:
        reports = list(pool.map(lambda _: run_simulated(scenario, 1, lambda _: None), range(4)))
    assert {(report.verdict, report.digest) for report in reports} == {("pass", reports[0].digest)}
    assert all(was_alone)


def test_hold_is_rejected(cluster):
    with pytest.raises(TargetError, match="the 'hold' step controls single messages"):
        cluster.hold({"kind": "vote"}, as_="votes")


def test_another_cluster_closes_the_first(cluster):
    with Cluster.simulated(tier="agent") as second:
        with pytest.raises(TargetError, match="closed"):
            cluster.run("1s")
        second.wait_for_leader()
    assert gc.isenabled()


@pytest.mark.parametrize(
    "change",
    [{"cut": True}, {"clog": "1s"}, {"loss": "50%"}, {"duplicate": "50%"}, {"delay": "9ms"}, {"bandwidth": "1mbit"}],
    ids=json.dumps,
)
def test_link_fault_takes_effect(cluster, change):
    cluster.link({"from": "all", "to": "all", **change})
    cluster.run("400ms")
    cluster.finish()


def test_link_fault_without_traffic_is_vacuous(cluster):
    cluster.isolate("leader")
    with pytest.raises(Ended, match="no messages were dropped"):
        cluster.finish()


def test_http_request_is_unknown_if_the_server_crashes_before_responding(cluster):
    leader, target = cluster.leader, cluster._context.target
    cluster.isolate(leader)
    write = Call("DELETE", "/v1/var/a")
    interrupted = target.call(leader, write)
    cluster.run("50ms")
    cluster.crash(leader)
    too_late = target.call(leader, write)
    cluster.run("50ms")
    assert (interrupted.reply.outcome, too_late.reply.outcome) == ("unknown", "refused")


def test_error_that_only_garbage_collection_reveals_fails_the_run():
    def leak_error(cluster):
        future = cluster._context.target.faults.world.servers["n1"].process.loop.create_future()
        future.set_exception(KeyError(future))  # a reference cycle

    scenario = scenario_from_head({"name": "leak", "tier": "agent"}, "leak.py", program=leak_error)
    assert "n1 failed: KeyError" in run_simulated(scenario, 0, lambda _: None).reason


def test_steps_write_without_a_token():
    with Cluster.simulated(tier="agent", cluster={"acl": True}) as cluster:
        cluster.wait_for_leader()
        cluster.put({"count": 20, "clients": 4}, wait=False)
        cluster.run("5ms")
        cluster.crash("leader")
        cluster.wait_for_leader()
        cluster.verify()


def test_server_cannot_start_at_an_address_that_was_reused():
    with Cluster.simulated(tier="agent", cluster={"raft_protocol": 3}) as cluster:
        cluster.wait_for_leader()
        cluster.crash("n1")
        cluster.readdress({"n2": "n1.address"})
        target = cluster._context.target
        target.restart("n1")
        assert "another host is using the address" in target.halted("n1")


def test_moved_servers_find_each_other_with_acls():
    with Cluster.simulated(tier="agent", cluster={"raft_protocol": 3, "acl": True}) as cluster:
        cluster.wait_for_leader()
        cluster.run("1s")
        for name in ("n1", "n2", "n3"):
            cluster.crash(name)
        for name in ("n1", "n2", "n3"):
            cluster.readdress(name)
            cluster.run("1s")
        cluster.wait_for_leader()


def restart_from_snapshots(machine):
    with Cluster.simulated(tier="agent", machine=machine) as cluster:
        cluster.wait_for_leader()
        cluster.put(30)
        cluster.run("500ms")
        cluster.crash("all")
        cluster.repair()
        cluster.put(10)
        cluster.verify()


def test_custom_machine_is_compared_with_a_reference():
    restart_from_snapshots(Tickets)
    with pytest.raises(InvariantBroken, match="its snapshot is missing part of the state"):
        restart_from_snapshots(Forgetful)


@pytest.mark.integration
@pytest.mark.hypothesis
def test_property_test_passes(tmp_path):
    class Agents(ClusterStateMachine):
        tier = "agent"
        failure_directory = tmp_path

        def check_final_state(self):
            assert self.cluster.logs()

    limits = {"max_examples": scaled(5), "stateful_step_count": 10, "phases": [Phase.generate]}
    run_state_machine_as_test(Agents, settings=settings(Agents.TestCase.settings, **limits))
    assert gc.isenabled()


def test_protocol_tier_does_not_import_agents():
    program = (
        "import sys; from raftsim.scenario import Cluster, record_replay; Cluster.simulated().wait_for_leader();"
        "assert not {'aiohttp', 'raftsim.agent_sim'} & set(sys.modules)"
    )
    subprocess.run([sys.executable, "-c", program], check=True)
