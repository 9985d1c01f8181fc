"""Recovery of live clusters, and its interruption at every step."""

import json
import shutil
import socket
from dataclasses import replace
from itertools import count, cycle
from unittest.mock import Mock

import pytest

from raftsim.agent.peers_json import recover as apply_peers_json
from raftsim.agent.process import DEAD
from raftsim.local_cluster import local_node
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.disks import Disks, read_disks
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.recovery_journal import is_unfinished
from raftsim.local_cluster.state_dir import cluster_dir
from raftsim.local_cluster.stored_logs import read_stored_log
from raftsim.ops.recovery.attempt import Recovery
from raftsim.ops.recovery.steps import MEMBERS, Action, Step, peers_path, perform, sole_peer
from raftsim.server.storage import quorum_recovery
from raftsim.server.storage.directory_lock import Lock
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.file_system import OS_FILES
from raftsim.server.storage.inspection import inspect
from tests.cli.terminal import run
from tests.local_cluster import conftest
from tests.polling import wait_until

pytestmark = pytest.mark.live
home = conftest.home


class Killed(BaseException):
    """A recovery cleans up nothing but its lock, so an exception leaves the same files as a kill."""


class Operator:
    def __init__(self, interrupts=lambda _: False, on_confirm=lambda: None):
        self.steps, self.questions = [], []
        self._interrupts, self._on_confirm = interrupts, on_confirm

    def show_step(self, step):
        if self._interrupts(step):
            raise Killed
        self.steps.append((step.action, step.server))

    def show_unfinished(self, journal):
        pass

    def confirm_loss(self, plan, _disks):
        self.questions.append(plan.survivor.name)
        self._on_confirm()

    def confirm_abandon(self, plan):
        self.questions.append(plan.outdated)
        self._on_confirm()

    def confirm_wipe(self, names):
        self.questions.append(names)


@pytest.fixture
def start():
    """Return a function that starts a cluster whose servers all have the variable `kept`."""
    clusters = []

    def start(**options):
        spec = ClusterSpec(http_port=0, rpc_port=0, faults=True, **options)
        cluster = LocalCluster.create(cluster_dir("default"), spec)
        clusters.append(cluster)
        cluster.start()
        write(cluster, "kept")
        return cluster

    yield start
    for cluster in clusters:
        cluster.kill_all()


def succeeds(cluster, name, path, body=None):
    method, payload = ("PUT", json.dumps(body)) if body else ("GET", None)
    return cluster.nodes[name].send(method, path, payload, cluster.credentials, 30)[0] == 200


def write(cluster, variable):
    up = [name for name, node in cluster.nodes.items() if node.state() != DEAD]
    wait_until(lambda: succeeds(cluster, up[0], f"/v1/var/{variable}", {"Items": {"k": "v"}}))
    wait_until(lambda: all(succeeds(cluster, name, f"/v1/var/{variable}?stale") for name in up))
    wait_until(lambda: len({log.end for log in read_disks(cluster.nodes[name] for name in up).logs}) == 1)


def lose_two(cluster):
    cluster.wipe("n2")
    cluster.wipe("n3")
    return cluster


def interrupt(cluster, action, server):
    with pytest.raises(Killed):
        Recovery(cluster, Operator(lambda step: (step.action, step.server) == (action, server))).run()


def recover(cluster, variable="kept"):
    """Recover the cluster, and require that every server is a voter and has the variable."""
    operator = Operator()
    Recovery(cluster, operator).run()
    wait_until(lambda: {status.membership for status in cluster.status()} == {"voter"})
    wait_until(lambda: all(succeeds(cluster, name, f"/v1/var/{variable}?stale") for name in cluster.nodes))
    assert not is_unfinished(cluster.directory)
    return operator


def backups(node):
    return sorted(node.raft_dir.parent.glob("before-recovery-*"))


def test_faults_that_leave_the_disks_intact_need_no_confirmation(start):
    cluster = start()
    cluster.isolate("n1")
    cluster.pause("n1")
    cluster.kill("n2")
    cluster.nodes["n2"].faults_path.write_text(json.dumps({"disk": {"room": 0}}))
    cluster.wipe("n3")
    assert recover(cluster).questions == []
    assert recover(cluster).steps == [(Action.HEAL, "")]


def test_corrupt_log_is_backed_up_with_tls_acls_and_a_moved_survivor(start):
    cluster = start(raft_protocol=3, tls=True, acl=True)
    cluster.readdress("n1")
    cluster.wipe("n2")
    cluster.kill("n3")
    segment = next(cluster.nodes["n3"].raft_dir.glob("wal/*.wal"))
    segment.write_bytes(b"corrupt" * 1000)
    assert recover(cluster).questions == ["n1"]
    (backup,) = backups(cluster.nodes["n3"])
    assert (backup / "raft" / "wal" / segment.name).read_bytes() == b"corrupt" * 1000


@pytest.mark.parametrize("moved", [("n1", "n2", "n3"), ("n1", "n3")])
def test_servers_that_moved_while_stopped_find_each_other(start, moved):
    cluster = start(raft_protocol=3, acl=len(moved) == 2, tls=len(moved) == 2)
    cluster.kill_all()
    for name in moved:
        cluster.readdress(name)
    assert recover(cluster).questions == []


def test_new_address_is_not_announced_to_a_removed_server(start):
    """An announcement is a `server join`, which would add that server back."""
    cluster = start(raft_protocol=3, autopilot=True)
    cluster.kill("n3")
    force_leave = "/v1/agent/force-leave?node=n3.global"
    wait_until(lambda: cluster.nodes["n1"].send("PUT", force_leave, None, cluster.credentials, 30)[0] == 200)
    wait_until(lambda: all(len(log.config.servers) == 2 for log in read_disks(cluster.nodes.values()).logs[:2]))
    cluster.kill_all()
    cluster.readdress("n1")
    cluster.restart("n3")
    assert cluster.nodes["n3"].plan.id not in Recovery(cluster, Operator()).run().quorum.votes


def test_corrupt_member_of_a_working_quorum_is_reported_and_kept(start):
    cluster = start()
    cluster.kill_all()
    segment = next(cluster.nodes["n3"].raft_dir.glob("wal/*.wal"))
    segment.write_bytes(b"corrupt" * 1000)
    result = Recovery(cluster, Operator()).run()
    assert not result.was_forced
    assert segment.name in result.start_errors["n3"]
    assert segment.read_bytes() == b"corrupt" * 1000


def with_lagging_survivor(start):
    """Return a stopped cluster in which only n2 has the variable `late`, and only n1 and n2 have data."""
    cluster = start(nodes=4)
    cluster.kill("n1")
    write(cluster, "late")
    cluster.kill_all()
    cluster.wipe("n3")
    cluster.wipe("n4")
    return cluster


def test_recovery_completes_although_each_attempt_gets_only_one_step_further(start):
    cluster = with_lagging_survivor(start)
    cluster.restart("n1")
    cluster.pause("n1")
    seen = set()

    def is_new(step):
        key = step.action, step.server, is_unfinished(cluster.directory)
        was_seen = key in seen
        seen.add(key)
        return not was_seen

    for _ in range(100):
        try:
            Recovery(cluster, Operator(is_new)).run()
            break
        except Killed:
            continue
    assert {key[0] for key in seen} == set(Action) - {Action.ANNOUNCE}  # A forced recovery replaces the addresses.
    assert recover(cluster, "late").steps == [(Action.HEAL, "")]


@pytest.mark.soak
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("restarts", [False, True])
def test_interruption_before_every_step(start, tmp_path, restarts):
    """With `restarts`, every server also crashes, and the operator starts them all before trying again."""
    cluster = with_lagging_survivor(start)
    old_logs = read_disks(cluster.nodes.values()).logs
    shutil.copytree(cluster.directory, tmp_path / "broken")
    for completed in range(len(recover(cluster, "late").steps)):
        cluster.kill_all()
        shutil.rmtree(cluster.directory)
        shutil.copytree(tmp_path / "broken", cluster.directory)
        remaining = count(completed, -1)
        with pytest.raises(Killed):
            Recovery(cluster, Operator(lambda _, remaining=remaining: next(remaining) == 0)).run()
        if restarts:
            cluster.kill_all()
            cluster.start()
        recover(cluster, "late")
        assert {log.history.recoveries for log in read_disks(cluster.nodes.values()).logs} == {1}
        for log in old_logs:
            assert read_stored_log(log.name, backups(cluster.nodes[log.name])[0]) == log


@pytest.mark.integration
def test_survivor_that_crashed_while_it_replaced_its_log(start, monkeypatch):
    cluster = lose_two(start())
    interrupt(cluster, Action.APPLY_PEERS, "n1")
    server_dir, move = cluster.nodes["n1"].raft_dir.parent, quorum_recovery._move
    owner = inspect(server_dir).identity

    def move_and_crash(*arguments):
        move(*arguments)
        raise Killed

    with monkeypatch.context() as patch:
        patch.setattr(quorum_recovery, "_move", move_and_crash)
        with pytest.raises(Killed):
            apply_peers_json(server_dir, owner, owner.server_id, OS_FILES)
    assert "n1" in read_disks(cluster.nodes.values()).errors
    assert recover(cluster).questions == []


@pytest.mark.integration
@pytest.mark.parametrize("moment", ["confirmation", "before peers.json is applied", "afterward"])
def test_disks_that_return_are_never_discarded_silently(start, tmp_path, moment):
    cluster = start()
    cluster.kill_all()
    for name in ("n2", "n3"):
        cluster.nodes[name].raft_dir.rename(tmp_path / name)

    def return_disks():
        for name in ("n2", "n3"):
            cluster.wipe(name)
            (tmp_path / name).rename(cluster.nodes[name].raft_dir)

    if moment == "confirmation":
        with pytest.raises(ClusterError, match="logs changed"):
            Recovery(cluster, Operator(on_confirm=return_disks)).run()
    else:
        interrupt(cluster, *((Action.ADD, "n2") if moment == "afterward" else (Action.APPLY_PEERS, "n1")))
        return_disks()
    assert recover(cluster).questions == ([("n2", "n3")] if moment == "afterward" else [])
    assert {bool(backups(node)) for node in cluster.nodes.values()} == {moment == "afterward"}


@pytest.mark.integration
@pytest.mark.parametrize(("before", "after"), [("shorter", "longer"), ("longer", "shorter")])
def test_changed_log_is_confirmed_again_only_if_it_grew(start, tmp_path, before, after):
    cluster = start()
    raft_dir = cluster.nodes["n1"].raft_dir
    cluster.kill_all()
    shutil.copytree(raft_dir, tmp_path / "shorter")
    cluster.start()
    write(cluster, "later")
    cluster.kill_all()
    raft_dir.rename(tmp_path / "longer")
    (tmp_path / before).rename(raft_dir)

    def change_log():
        if (tmp_path / after).exists():
            cluster.wipe("n1")
            (tmp_path / after).rename(raft_dir)

    operator = Operator(on_confirm=change_log)
    recovery = Recovery(lose_two(cluster), operator)
    if after == "shorter":
        with pytest.raises(ClusterError, match="logs changed"):
            recovery.run()
    else:
        assert recovery.run().was_forced
        assert operator.questions == ["n1", "n1"]
        assert recover(cluster, "later").questions == []


@pytest.mark.integration
def test_second_loss_during_an_interruption_still_restores_every_member(start):
    cluster = lose_two(start())
    interrupt(cluster, Action.ADD, "n3")
    cluster.wipe("n1")
    assert recover(cluster).questions == ["n2"]


@pytest.mark.integration
def test_removed_server_is_not_missed_after_a_recovery(start, home):
    cluster = start(nodes=4)
    cluster.kill("n4")
    write(cluster, "later")
    assert succeeds(cluster, "n1", MEMBERS, {"changes": [{"op": "remove", "id": cluster.nodes["n4"].plan.id}]})
    write(cluster, "latest")
    Recovery(lose_two(cluster), Operator()).run()
    address = f"http://{cluster.nodes['n4'].plan.http_address}"
    variables = {"NOMAD_ADDR": address, "RAFTSIM_HOME": str(home)}
    wait_until(lambda: json.loads(run("why", "-json", **variables).out)["Next"] is None)

    cluster.restart("n4")
    assert not cluster.nodes["n4"].removal_path.exists()


@pytest.mark.integration
def test_removal_during_an_interruption_is_respected(start):
    cluster = lose_two(start())
    interrupt(cluster, Action.PROMOTE, "n3")
    removed = cluster.nodes["n3"].plan.id
    assert succeeds(cluster, "n1", MEMBERS, {"changes": [{"op": "remove", "id": removed}]})
    assert removed not in Recovery(cluster, Operator()).run().quorum.votes


@pytest.mark.integration
def test_quorum_of_members_that_are_not_local_servers(start):
    cluster = start()
    cluster.kill("n1")
    replace(cluster.plan, nodes=cluster.plan.nodes[:1]).save(cluster.directory)
    only_first = LocalCluster.open(cluster.directory)
    try:
        result = Recovery(only_first, Operator()).run()
    finally:
        only_first.kill_all()
    assert (result.was_forced, len(result.quorum.votes)) == (False, 3)


def test_nothing_is_forced_while_that_is_needless_or_unsafe(start):
    def refuses(message):
        with pytest.raises(ClusterError, match=message):
            Recovery(cluster, Operator()).run()
        assert not backups(first)

    cluster = start(nodes=2)
    first, second = cluster.nodes.values()
    cluster.kill("n2")
    with socket.create_server(("127.0.0.1", second.plan.rpc_port)):
        refuses("enough servers have their data.*n2 failed to start")
        cluster.wipe("n2")
        refuses(f"still listening at {second.plan.rpc_address}")
    for path in (first.raft_dir / "LOCK", cluster.directory / "recovery.lock"):
        lock = Lock(path)
        refuses(f"{path.name}: in use by process")
        lock.release()
    for path in (peers_path(first), cluster.directory / "recovery.json"):
        path.write_text(sole_peer(cluster, "n1"))
        refuses(f"{path.name}.*Delete")
        path.unlink()
    assert recover(cluster).questions == ["n1"]


def test_log_that_is_only_inaccessible_is_not_given_up(start):
    cluster = start()
    cluster.kill("n1")
    write(cluster, "late")
    cluster.kill("n2")
    cluster.wipe("n3")
    stray = cluster.nodes["n2"].raft_dir / "wal" / "notes.wal"
    stray.touch()
    with pytest.raises(ClusterError, match=r"n2's log, which may be intact.*notes\.wal"):
        Recovery(cluster, Operator()).run()
    stray.unlink()
    assert recover(cluster, "late").questions == []


@pytest.mark.integration
def test_inaccessible_survivor_does_not_cause_a_second_recovery(start):
    cluster = with_lagging_survivor(start)
    interrupt(cluster, Action.WIPE, "n1")
    cluster.kill_all()
    stray = cluster.nodes["n2"].raft_dir / "wal" / "notes.wal"
    stray.touch()
    with pytest.raises(ClusterError, match="n2's log, which may be intact"):
        Recovery(cluster, Operator()).run()
    stray.unlink()
    assert recover(cluster, "late").questions == []


def test_later_writes_without_a_quorum_are_only_abandoned_after_confirmation(start):
    cluster = start()
    cluster.kill("n3")
    write(cluster, "later")
    cluster.kill_all()
    cluster.wipe("n2")
    peers_path(cluster.nodes["n3"]).write_text(sole_peer(cluster, "n3"))
    cluster.restart("n3")
    cluster.kill("n3")
    declining = Operator(on_confirm=Mock(side_effect=Killed))
    with pytest.raises(Killed):
        Recovery(cluster, declining).run()
    assert (declining.questions, declining.steps) == ([("n1",)], [])
    assert Recovery(cluster, Operator()).run().outdated == ("n1",)


@pytest.mark.integration
def test_working_cluster_is_only_abandoned_after_confirmation(start):
    cluster = start()
    peers_path(cluster.nodes["n3"]).write_text(sole_peer(cluster, "n3"))
    cluster.restart("n3")
    declining = Operator(on_confirm=Mock(side_effect=Killed))
    with pytest.raises(Killed):
        Recovery(cluster, declining).run()
    assert (declining.questions, declining.steps) == ([("n1", "n2")], [])
    assert Recovery(cluster, Operator()).run().quorum.leader == "n3"


@pytest.mark.integration
@pytest.mark.unforked
def test_server_without_a_pid_file_finishes_before_the_next_attempt_decides(start, monkeypatch):
    cluster = start(nodes=2)
    cluster.wipe("n2")
    interrupt(cluster, Action.APPLY_PEERS, "n1")
    start_agent, orphans = local_node.start_agent, []

    def start_and_fail(*arguments):
        orphans.append(start_agent(*arguments))
        raise OSError  # This closes the launcher's files, as a kill would.

    with monkeypatch.context() as patch:
        patch.setattr(local_node, "start_agent", start_and_fail)
        with pytest.raises(ClusterError):
            cluster.restart("n1")
    with orphans[0]:
        assert recover(cluster).questions == []


@pytest.mark.integration
def test_promotion_that_autopilot_has_already_made(start):
    cluster = start(nodes=2)
    perform(cluster, Step(Action.PROMOTE, "n2"))
    assert recover(cluster).steps == [(Action.HEAL, "")]


@pytest.mark.integration
def test_log_of_a_running_server_is_read_again_after_an_error(start, monkeypatch):
    cluster = lose_two(start())
    is_changing = cycle([True, False])

    def read(nodes):
        return Disks([], {"n1": StorageError("changed")}) if next(is_changing) else read_disks(nodes)

    monkeypatch.setattr("raftsim.ops.recovery.attempt.read_disks", read)
    plan, _ = Recovery(cluster, Operator())._inspect()
    assert plan.survivor.name == "n1"
