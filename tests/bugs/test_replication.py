"""Regression tests for known replication, membership, and client bugs."""

from raftsim.machine.sessions import Sessions, register_command, session_command
from raftsim.machine.variable_commands import put_command
from raftsim.machine.variables import Variables
from raftsim.raft.config import Change, of
from raftsim.raft.errors import CHANGE_IN_FLIGHT, Rejected
from raftsim.raft.log import COMMAND, Entry, HardState
from raftsim.raft.messages import Append, AppendReply, VoteReply
from raftsim.raft.roles import LEADER, LEARNER, REMOVE
from raftsim.server.requests import LEADERSHIP_LOST, UNKNOWN, Command, Outcome
from tests.raft.harness import PLAIN, Cluster, Host, command, log_of, terms_of
from tests.raft.members import ANY_ROUND
from tests.server.harness import leader_of_three

ABC = of("a", "b", "c")


def test_b25_stale_append_does_not_truncate_log() -> None:
    host = Host("b", log_of(ABC), hard=HardState(1))
    host.receive(Append(1, "a", "b", 1, 0, [command(1, 2), command(1, 3)], 0, 0))
    host.receive(Append(1, "a", "b", 1, 0, [command(1, 2)], 0, 0))
    assert terms_of(host.raft) == [0, 1, 1]


def test_b28_heartbeat_does_not_commit_unverified_entries() -> None:
    host = Host("b", log_of(ABC, 1, 1), hard=HardState(1))  # the leader has other entries at 2 and 3
    host.receive(Append(2, "a", "b", 1, 0, [], 3, 0))
    assert host.raft.commit == 1


def test_b29_stale_reply_does_not_lower_match_index() -> None:
    cluster = Cluster(*"abc")
    leader = cluster.elect("a")
    leader.propose(b"x", b"y")
    cluster.run()
    match = leader.raft.progress["b"].match
    leader.receive(AppendReply(leader.raft.term, "b", "a", ok=True, index=match - 1))
    leader.receive(AppendReply(leader.raft.term, "b", "a", ok=False, index=match - 1))
    assert leader.raft.progress["b"].match == match


def test_b39_single_voter_commits_only_after_sync() -> None:
    host = Host("a", log_of(of("a")), settings=PLAIN, slow_disk=True)
    host.time_out()
    host.sync()
    host.sync()
    host.propose(b"x")
    assert b"x" not in host.state
    host.sync()
    assert b"x" in host.state


def test_b35_stale_write_completion_does_not_advance_durable_index() -> None:
    """An entry is replaced while it is being written. The end of that write must not make the new entry durable."""
    host = Host("b", log_of(ABC), settings=PLAIN, slow_disk=True)
    host.receive(Append(1, "a", "b", 1, 0, [command(1, 2)], 0, 0))
    host.receive(Append(2, "c", "b", 1, 0, [command(2, 2)], 0, 0))
    host.sync_one()
    assert host.raft.durable.index < 2
    host.sync()
    assert host.raft.durable.index == 2


def test_b50_append_below_snapshot_keeps_log() -> None:
    host = Host("b", log_of(ABC, 1, 1, 1), hard=HardState(1))
    host.receive(Append(1, "a", "b", 4, 1, [], 3, 0))
    host.snapshot()
    assert host.raft.log.base_index == 3
    host.receive(Append(1, "a", "b", 1, 0, [command(1, 2)], 3, 0))
    assert host.raft.log.last_index == 4


def test_b55_concurrent_membership_change_is_rejected() -> None:
    cluster = Cluster(*"abc")
    leader = cluster.elect("a")
    leader.raft.change([Change(REMOVE, "c")], leader.time.now, ANY_ROUND)
    assert rejection_reason(leader, Change(LEARNER, "d", "d")) == CHANGE_IN_FLIGHT


def rejection_reason(leader: Host, change: Change) -> str:
    """Return why the change is rejected, or an empty string if it's accepted."""
    try:
        leader.raft.change([change], leader.time.now, ANY_ROUND)
    except Rejected as rejected:
        return rejected.reason
    return ""


def test_b58_leader_does_not_count_itself_for_its_removal() -> None:
    cluster = Cluster(*"ab")
    leader = cluster.elect("a")
    cluster.down.add("b")
    index, _ = leader.raft.change([Change(REMOVE, "a")], leader.time.now, ANY_ROUND)
    leader.turn()
    assert leader.raft.commit < index


def elected_with_the_commit_index_behind() -> Host:
    """Return leader `a`, whose commit index lags behind its followers'."""
    cluster = Cluster(*"abc", logs={id: [1, 1] for id in "abc"}, term=1, settings=PLAIN)
    leader = cluster["a"]
    leader.time_out()
    leader.receive(VoteReply(leader.raft.term, "b", "a", granted=True, pre=False))
    assert leader.raft.role == LEADER
    return leader


def test_b66_read_index_includes_first_entry_of_term() -> None:
    leader = elected_with_the_commit_index_behind()
    leader.read(7)
    leader.time_out()
    leader.receive(AppendReply(leader.raft.term, "b", "a", ok=False, index=3, round=leader.raft.round))
    assert leader.reads == [(7, leader.raft.term_start_index)]


def test_b67_stale_heartbeat_reply_does_not_confirm_read() -> None:
    cluster = Cluster(*"abc")
    leader = cluster.elect("a")
    cluster.beat("a")
    earlier = leader.raft.round
    cluster.down |= {"b", "c"}  # they may have elected a new leader by now
    leader.read(7)
    leader.time_out()
    assert leader.raft.round > earlier
    last = leader.raft.log.last_index
    leader.receive(AppendReply(leader.raft.term, "b", "a", ok=True, index=last, round=earlier))
    assert leader.reads == []


def test_b69_retried_command_is_applied_once() -> None:
    machine = Sessions(Variables())
    session = machine.apply(1, register_command(0))["value"]
    put = session_command(session, 1, put_command("default", "a", {"k": "v"}, 0, 0))
    assert machine.apply(2, put) == machine.apply(3, put)


def test_b70_overwritten_entry_has_unknown_outcome() -> None:
    station = leader_of_three()
    outcomes = station.ask(Command(b"x"))
    station.sync()
    station.receive(Append(2, "b", "a", 2, 1, [Entry(2, COMMAND, b"y")], 3, 0))
    station.sync()
    assert outcomes == [Outcome(UNKNOWN, reason=LEADERSHIP_LOST)]
