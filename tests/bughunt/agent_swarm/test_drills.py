"""Seeds take the drills in turn, and a drill fails if a server doesn't do what it requires."""

from contextlib import contextmanager

import pytest

from raftsim.agent_sim.disk import Disk
from raftsim.bughunt.agent_swarm import survived_errors
from raftsim.bughunt.agent_swarm.agent_run import STAYS_UP, AgentRun, execute, generate
from raftsim.bughunt.agent_swarm.cluster_setup import Setup
from raftsim.bughunt.mutants.run_with_mutant import package
from raftsim.bughunt.plans.plan_file import plan_text
from raftsim.http.background_work import BackgroundWork
from raftsim.network.acceptor import ListeningPort
from raftsim.network.disk_threads import DiskThreads
from raftsim.server.commit_probes import CommitProbes
from raftsim.server.compaction import Compaction
from raftsim.server.restore_expiry import RestoreExpiry
from raftsim.server.storage import commit_marker
from raftsim.server.token_expiry import TokenExpiry
from raftsim.trace.events import FAULT
from tests.bughunt.agent_swarm.plans import passes, plan_of
from tests.cli.terminal import run

ERRORS = plan_of(drill={"action": "survive_errors", "server": "follower"}, snapshot_threshold=4, acl=True)


def test_first_seeds_have_outages_that_outlast_dead_after():
    setups = [Setup(**generate(seed).setup) for seed in range(2)]
    assert all(setup.autopilot and any(drill.get("until_dead") for drill in setup.drills) for setup in setups)
    assert [setup.short_waits for setup in setups] == [False, True]


@pytest.mark.parametrize("first", [0, 5, 1_000_003])
def test_consecutive_seeds_have_the_main_drills_and_slow_hardware(first):
    setups = [Setup(**generate(seed, 1).setup) for seed in range(first, first + 7)]
    main = {"outage", "second_outage", "lose_client", "degraded", "survive_errors", "recover", "rebuild"}
    main |= {"replace_leader", "interrupt_bootstrap", "wipe_first_server"}
    assert {drill["action"] for setup in setups for drill in setup.drills} >= main
    assert any(setup.has_slow_disks for setup in setups)
    assert any(setup.has_slow_dns for setup in setups)


def test_users_keep_working_during_a_later_drill():
    run = AgentRun(plan_of((0, "user", {"kind": "http", "interval_s": 0.1}), drill=[{"action": "blackout"}] * 2))
    drills = []
    run.world.recorder.add_observer(lambda event: event.subject == ("operator", "drill") and drills.append(event))
    finish, finished_after = run.oracle.finish, []
    run.oracle.finish = lambda: finished_after.append(len(drills)) or finish()
    assert run.execute().verdict == "pass"
    assert finished_after == [2]


def test_drills_run_in_order():
    drills = [{"action": "grow", "count": 1}, {"action": "lose_client", "connections": 10}, {"action": "blackout"}]
    events = []
    assert execute(plan_of(drill=drills), [events.append]).verdict == "pass"
    faults = [event.subject for event in events if event.kind == FAULT]
    expected = [("add", "n4"), ("power off", "pool"), ("power off", "n4")]
    assert [fault for fault in faults if fault in expected] == expected


@pytest.mark.parametrize("action", ["second_outage", "interrupt_bootstrap"])
def test_small_cluster_grows_for_a_drill_that_needs_three_servers(action):
    run = AgentRun(plan_of(servers=1, drill={"action": action}))
    assert run.execute().verdict == "pass"
    assert len(run.deployment.members) == 3


@pytest.mark.integration
@pytest.mark.parametrize("seed", range(3))
def test_cut_that_ends_after_a_retry_exposes_a_wait_for_the_next_one(seed):
    drill = {"action": "outage", "fault": "cut", "servers": "any", "until_dead": True, "size": 100, "after_retry": True}
    plan = plan_of(drill=drill, short_waits=False, seed=seed)
    result = package("rejoin-waits-for-interval").module("bughunt.agent_swarm.agent_run").execute(plan)
    assert "hasn't joined" in result.text
    passes(plan)


@pytest.mark.parametrize("servers", [1, 3])
def test_server_survives_every_error(servers):
    plan = plan_of(**ERRORS.setup, servers=servers)
    assert set(passes(plan).facts) >= set(survived_errors.FACTS)


@pytest.mark.parametrize(
    ("owner", "handler", "is_failure", "task"),
    [
        (Compaction, "saved", lambda meta, _: meta is None, "taking a snapshot"),
        (CommitProbes, "disk_probed", lambda error, _: error, "probing a disk"),
    ],
)
def test_work_must_resume_after_an_error(owner, handler, is_failure, task, monkeypatch):
    handle = getattr(owner, handler)
    monkeypatch.setattr(owner, handler, lambda self, *inputs: is_failure(*inputs) or handle(self, *inputs))
    result = execute(ERRORS)
    assert result.failed_check == survived_errors.RESUMES
    assert task in result.text


@pytest.mark.parametrize(("owner", "problem"), [(RestoreExpiry, "abandoned restore"), (TokenExpiry, "expired token")])
def test_leader_must_clean_up(owner, problem, monkeypatch):
    monkeypatch.setattr(owner, "tick", lambda *_: None)
    result = execute(ERRORS)
    assert result.failed_check == survived_errors.RESUMES
    assert problem in result.text


def test_port_must_accept_connections_after_an_error(monkeypatch):
    pause = ListeningPort._pause
    monkeypatch.setattr(ListeningPort, "_pause", lambda port: pause(port) or port._cancel_retry())
    assert "accepting connections after a failure" in execute(ERRORS).text


def test_backups_must_resume_after_an_error(monkeypatch):
    open_file, errors = BackgroundWork.file, {}

    @contextmanager
    def keep_failing(work):
        if work in errors:
            raise errors[work]
        try:
            with open_file(work) as file:
                yield file
        except OSError as error:
            errors[work] = error
            raise

    monkeypatch.setattr(BackgroundWork, "file", keep_failing)
    assert "saving a backup after a failed one" in execute(ERRORS).text


def test_server_must_start_with_a_corrupt_snapshot(monkeypatch):
    monkeypatch.setattr("raftsim.server.storage.snapshots.CorruptSnapshot", ZeroDivisionError)  # Nothing catches it.
    result = execute(ERRORS)
    assert result.failed_check == STAYS_UP
    assert ".snap" in result.text


@pytest.mark.integration
def test_trace_with_a_corrupt_snapshot_passes(tmp_path):
    plan, trace = tmp_path / "plan.yaml", tmp_path / "trace.jsonl"
    plan.write_text(plan_text(ERRORS, plan.name))
    assert run("run", str(plan), f"-trace={trace}").code == 0
    assert '"rot"' in trace.read_text()
    judged = run("judge", str(trace))
    assert judged.code == 0, judged.out


def test_only_a_fault_excuses_an_older_snapshot(monkeypatch):
    monkeypatch.setattr(Disk, "rot", lambda disk, path, offset: disk.files.disk.rot(path, offset))
    result = execute(ERRORS)
    assert result.failed_check == "restored as written"
    assert "but the newest that it had persisted" in result.text


def test_peer_protocols_must_be_stored_after_an_error(monkeypatch):
    monkeypatch.setattr(DiskThreads, "_store_peer_protocols", lambda disk, new: disk._data.store_peer_protocols(new))
    assert "hasn't stored the protocol of" in execute(ERRORS).text


def test_shutdown_must_survive_an_error(monkeypatch):
    write = commit_marker.write

    def write_or_crash(*arguments):
        try:
            write(*arguments)
        except OSError as error:
            raise RuntimeError from error

    monkeypatch.setattr(commit_marker, "write", write_or_crash)
    assert execute(ERRORS).failed_check in (STAYS_UP, "no exception")


SLOW_SNAPSHOTS = {"snapshot_threshold": 4, "kb_per_s": 100, "short_waits": False}


@pytest.mark.integration
@pytest.mark.parametrize(
    ("mutant", "drill", "setup", "problem"),
    [
        ("snapshot-blocks-heartbeats", {"action": "second_outage"}, SLOW_SNAPSHOTS, "catching up"),
        ("chunk-resent-on-timeout", {"action": "second_outage"}, SLOW_SNAPSHOTS, "all clients wrote only"),
        ("moved-server-counted-twice", {"action": "interrupt_bootstrap"}, {"bootstrap": "seed"}, "took more than"),
        (
            "wiped-seed-never-joins",
            {"action": "wipe_first_server", "fault": "crash", "down_s": 2.0},
            {"bootstrap": "seed", "raft_protocol": 3},
            "hasn't joined",
        ),
    ],
)
def test_drill_detects_mutant(mutant, drill, setup, problem):
    plan = plan_of(drill=drill, **setup)
    assert problem in package(mutant).module("bughunt.agent_swarm.agent_run").execute(plan).text
    passes(plan)
