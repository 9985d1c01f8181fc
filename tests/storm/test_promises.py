"""The rules for promises to clients fire on the first breach, and accept what a correct server may do."""

import pytest

from raftsim.bughunt.mutants.reproducer_functions.promises import checked_cluster
from raftsim.bughunt.swarm.client_requests import get, put
from raftsim.check.violation import InvariantViolated
from raftsim.machine.session_table import Session
from raftsim.machine.sessions import register_command, session_command
from raftsim.machine.variable_commands import delete_command
from raftsim.machine.watches import Watches
from raftsim.raft.settings import Settings
from raftsim.server.membership_requests import MembershipRequests
from raftsim.server.node_settings import NodeSettings
from raftsim.server.read_requests import ReadRequests
from raftsim.server.requests import BUSY, Command, Query, TransferLeadership
from raftsim.sim.world import World
from raftsim.storm.all_rules import enforce_rules
from raftsim.storm.raft_rules.checked_raft import RaftRules
from raftsim.trace.events import FAULT


def retry_in_session(world, server):
    session = world.request(server, Command(register_command(0))).value["value"]
    command = Command(session_command(session, 1, put("key", "once").data))
    return [world.request(server, command).value for _ in range(2)]


def test_retry_in_a_session_is_accepted():
    world, _, follower = checked_cluster(0)
    first, second = retry_in_session(world, follower)
    assert first == second


def test_session_that_applies_a_retry_fails_without_a_reader(monkeypatch):
    monkeypatch.setattr(Session, "remember", lambda *_: None)
    world, _, follower = checked_cluster(0)
    with pytest.raises(InvariantViolated, match=r"applied at most once.*for a second time"):
        retry_in_session(world, follower)


def test_client_may_resend_the_same_command():
    world, leader, follower = checked_cluster(0)
    command = put("key", "twice")
    assert all(world.request(server, command).ok for server in (follower, leader, follower))


@pytest.mark.parametrize("data", [b"", b"\xc1\x94", b"\xc1\x94\x01\x01\x01\x01", b"\x93\xa7acquire\x90\x90"])
def test_invalid_command_is_only_refused(data):
    world, leader, _ = checked_cluster(0)
    assert world.request(leader, Command(data)).kind == "refused"


def test_blocking_query_may_end_when_its_client_leaves():
    world, leader, _ = checked_cluster(0)
    watch = world.submit(leader, Query(get("key").query, after=100, wait_s=30))
    world.run(0.5)
    world.hang_up(watch)
    world.run(0.5)
    assert watch.outcome.ok


@pytest.mark.parametrize("data_only", [False, True])
def test_blocking_query_must_report_a_deletion(monkeypatch, data_only):
    monkeypatch.setattr(Watches, "_wake", lambda *_: None)
    world, leader, _ = checked_cluster(0)
    world.request(leader, put("key", "old"))
    index = world.request(leader, put("other", "newer")).value["index"]
    world.submit(leader, Query(get("key").query, after=index, wait_s=30, data_only=data_only))
    world.run(0.5)
    world.submit(leader, Command(delete_command("default", "key", None)))
    with pytest.raises(InvariantViolated, match=r"ordered watches.*didn't wake"):
        world.run(1)


def test_only_a_query_for_data_may_ignore_other_variables(monkeypatch):
    monkeypatch.setattr(Watches, "shared_index_read", lambda *_: None)
    world, leader, _ = checked_cluster(0)

    def write_while_watching(*, data_only):
        index = world.request(leader, put("other", "first")).value["index"]
        watch = world.submit(leader, Query(get("key").query, after=index, wait_s=30, data_only=data_only))
        world.run(0.5)
        world.submit(leader, put("other", "second"))
        world.run(0.5)
        return watch

    assert write_while_watching(data_only=True).outcome is None
    with pytest.raises(InvariantViolated, match=r"ordered watches.*didn't wake"):
        write_while_watching(data_only=False)


def test_busy_refusal_needs_a_full_log():
    world, leader, _ = checked_cluster(0, Settings(max_uncommitted_bytes=100))
    writes = [world.submit(leader, put("key", str(number))) for number in range(10)]
    world.run(0.5)
    assert writes[-1].outcome.reason == BUSY
    world.hosts[leader].node.raft.uncommitted_bytes += 100
    with pytest.raises(InvariantViolated, match=r"prompt responses.*with 0 of 100 bytes uncommitted"):
        world.request(leader, put("key", "last"))


def test_confirmed_read_must_be_served(monkeypatch):
    monkeypatch.setattr(ReadRequests, "settle", lambda *_: None)
    world, _, follower = checked_cluster(0)
    with pytest.raises(InvariantViolated, match=r"prompt responses.*has applied the read index"):
        world.request(follower, get("key"))


def test_finished_transfer_must_get_its_response(monkeypatch):
    monkeypatch.setattr(MembershipRequests, "_finish_transfer", lambda *_: None)
    world, leader, _ = checked_cluster(0)
    with pytest.raises(InvariantViolated, match=r"prompt responses.*the transfer has ended"):
        world.request(leader, TransferLeadership())


def test_transfer_may_outlast_its_request():
    world, leader, follower = checked_cluster(0, node_settings=NodeSettings(request_timeout_s=0.2))
    world.isolate(follower)
    assert world.request(leader, TransferLeadership(world.ids[follower])).kind == "unknown"
    world.run(2)
    assert world.request(leader, put("key", "after")).ok


def test_fault_that_stops_the_rules_reaches_every_listener():
    rules, faults = RaftRules(), []
    world = World(3, seed=0, raft_factory=rules.raft_factory)
    enforce_rules(world, rules, autopilot=False)
    world.listeners[FAULT].append(lambda event: faults.append(event.subject[0]))
    world.crash("n1")
    world.wipe("n1")
    assert "wipe" in faults
