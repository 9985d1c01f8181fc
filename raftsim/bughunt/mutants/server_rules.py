"""Mutants that break a rule for voters, followers, or a server's own state (docs/reference/checks.md)."""

from raftsim.bughunt.mutants.mutant import edit, mutant, with_reproducer
from raftsim.bughunt.mutants.reproducer_functions.rules import (
    appends_are_lost,
    chunk_is_lost,
    follower_loses_entries,
    leader_is_deposed,
    servers_restart,
    snapshot_fails,
    transfers_fail_and_succeed,
    voters_are_replaced,
)
from raftsim.raft import (
    commitment,
    election,
    end_of_turn,
    leadership_transfer,
    replication,
    snapshots,
)
from raftsim.raft.raft import Raft
from raftsim.raft.state import RaftState
from raftsim.raft.window import Window
from raftsim.server.compaction import Compaction
from raftsim.server.node import Node
from raftsim.storm.raft_rules.rule import ELECTION_RULES, FOLLOWER_RULES, STORAGE_RULES


@with_reproducer(leader_is_deposed)
@mutant("B90", "a leader ignores the term in a reply", needs=("partition",), failed_check=ELECTION_RULES)
def reply_term_ignored() -> None:
    """A leader discards a reply from a newer term, without stepping down.

    It keeps accepting requests that it can't commit, until the new leader reaches it.

    Source: Raft Figure 2 (rules for all servers)
    """
    edit(commitment, "_accept_reply", ("not raft.is_current(message)", "message.term != raft.term"))


@with_reproducer(servers_restart)
@mutant("B11", "granting a vote doesn't restart the election timer", failed_check=ELECTION_RULES)
def timer_kept_after_vote() -> None:
    """A voter's election timer keeps running after it grants its vote.

    It may then start another election before the winner's first heartbeat arrives.

    Source: Raft Figure 2 (rules for followers); jgroups-raft#45
    """
    edit(election, "on_vote", ("reset_election_timer(raft, now)", "pass"))


@with_reproducer(servers_restart)
@mutant("B08", "an election timeout can be shorter than the minimum", failed_check=ELECTION_RULES)
def timeout_below_minimum() -> None:
    """A server draws its election timeout without adding the minimum.

    Some timeouts expire between two heartbeats, and cause needless elections.

    Source: Raft sections 5.2 and 5.6
    """
    edit(election, "reset_election_timer", ("min_s + (max_s - min_s)", "(max_s - min_s)"))


@with_reproducer(servers_restart)
@mutant("B15", "any server's exit starts a fast failover", needs=("crash",), failed_check=ELECTION_RULES)
def any_exit_starts_failover() -> None:
    """A follower abandons its leader when another follower's process exits.

    It then campaigns, and grants other servers' votes, although the leader is healthy.

    Source: Raft dissertation section 4.2.3
    """
    edit(Raft, "unreachable", (" and peer == self.leader", ""))


@with_reproducer(transfers_fail_and_succeed)
@mutant("B20", "a transfer's target starts with a pre-vote", needs=("transfer",), failed_check=ELECTION_RULES)
def successor_asks_for_pre_votes() -> None:
    """A server treats TimeoutNow like an ordinary election timeout.

    The other servers still hear from the leader, so they reject its pre-votes and the transfer fails.

    Source: Raft dissertation sections 3.10 and 4.2.3
    """
    edit(leadership_transfer, "on_timeout_now", ("start_election(raft, now, force=True)", "on_timeout(raft, now)"))


@with_reproducer(leader_is_deposed)
@mutant("B91", "a deposed leader's Append is acknowledged", needs=("partition",), failed_check=FOLLOWER_RULES)
def stale_append_acknowledged() -> None:
    """A server answers an Append from an older term with its own term, but reports success.

    If the sender is elected in that term, it mistakes the reply for an acknowledgment.

    Source: Raft Figure 2 (AppendEntries, step 1)
    """
    edit(replication, "on_append", ("ok=False", "ok=True"))


@with_reproducer(leader_is_deposed)
@mutant("B91", "the consistency check ignores the entry's term", needs=("partition",), failed_check=FOLLOWER_RULES)
def previous_term_unchecked() -> None:
    """A follower accepts an Append if it has any entry at the previous index.

    Its log can then mix one leader's entries with those of another.

    Source: Raft Figure 2 (AppendEntries, step 2)
    """
    edit(replication, "_append_entries", ("term_at(prev) != message.prev_term", "term_at(prev) is None"))


@with_reproducer(follower_loses_entries)
@mutant(
    "B74",
    "a follower keeps running without entries that it acknowledged",
    needs=("stale data",),
    failed_check=FOLLOWER_RULES,
)
def lost_entries_ignored() -> None:
    """A follower ignores the leader's notice that it has lost entries.

    It can then vote for a candidate that lacks a committed entry.

    Source: Raft section 5.4.3 (the proof assumes that a voter keeps its entries)
    """
    edit(replication, "_append_entries", ("message.lost_by == raft.bootstrap.incarnation", "False"))


@with_reproducer(chunk_is_lost)
@mutant("B51", "a snapshot chunk is accepted after a gap", needs=("snapshot", "drop"), failed_check=FOLLOWER_RULES)
def chunk_gap_accepted() -> None:
    """A follower accepts a snapshot chunk although an earlier one is missing.

    The leader never resends that chunk, so the snapshot is corrupt.

    Source: Raft Figure 13 (InstallSnapshot, step 3)
    """
    edit(snapshots, "_accept_chunk", ("message.offset != received", "message.offset < received"))


@with_reproducer(servers_restart)
@mutant("B01", "a restarted server doesn't load its vote", needs=("crash",), failed_check=STORAGE_RULES)
def vote_lost_at_restart() -> None:
    """A server recovers its term from its disk, but not its vote.

    It can then vote for a second candidate in that term.

    Source: Raft Figure 2 (persistent state)
    """
    edit(RaftState, "__init__", ("self.vote = restored.hard.vote", "self.vote = None"))


@with_reproducer(leader_is_deposed)
@mutant("B41", "a new term is only written along with a vote", needs=("partition",), failed_check=STORAGE_RULES)
def term_written_with_vote_only() -> None:
    """A server that learns a new term from a leader doesn't write that term to its disk.

    After a restart, it follows a deposed leader again.

    Source: Raft Figure 2 (persistent state)
    """
    edit(RaftState, "set_hard", ("self.hard = HardState(", "self.hard = self.hard if vote is None else HardState("))


@with_reproducer(servers_restart)
@mutant("B92", "a single committed entry is skipped", failed_check=STORAGE_RULES)
def single_entry_not_applied() -> None:
    """A server only applies committed entries if there are at least two.

    A client that sends one write at a time never gets a response.

    Source: Raft Figure 2 (rules for all servers)
    """
    edit(end_of_turn, "drain", ("raft.commit > raft.applying", "raft.commit > raft.applying + 1"))


@with_reproducer(voters_are_replaced)
@mutant(
    "B59",
    "a server doesn't notice that a configuration is committed",
    needs=("membership",),
    failed_check=STORAGE_RULES,
)
def committed_config_forgotten() -> None:
    """A server keeps treating the previous configuration as the last committed one.

    Its snapshots store that configuration, and a removed server never stops campaigning.

    Source: Raft dissertation sections 4.1 and 4.2.2
    """
    edit(RaftState, "commit_to", ("self.configs[1][0] <= index", "self.configs[1][0] < index"))


@with_reproducer(servers_restart)
@mutant("B92", "a reply doesn't wake the server up", failed_check=STORAGE_RULES)
def missed_wakeup() -> None:
    """A leader doesn't schedule a turn when an acknowledgment commits an entry.

    The client's response then waits for the next timer.

    Source: Raft Figure 2 (rules for all servers)
    """
    edit(Node, "receive", ("self._turn_if_due()", "type(message) is AppendReply or self._turn_if_due()"))


@with_reproducer(snapshot_fails)
@mutant("B40", "a server takes no snapshot after a failed one", needs=("disk failure",), failed_check=STORAGE_RULES)
def failed_snapshot_is_the_last() -> None:
    """A server still considers a snapshot to be in progress after it has failed.

    Its log then grows until the server restarts.

    Source: hashicorp/raft (runSnapshots logs the error and continues)
    """
    edit(Compaction, "saved", ("self._saving = False", "self._saving = meta is None"))


@with_reproducer(appends_are_lost)
@mutant("B33", "lost Appends stay in a window's size", needs=("partition",), failed_check=STORAGE_RULES)
def inflight_bytes_leak() -> None:
    """A leader keeps counting the bytes of Appends that it has given up on.

    Each loss shrinks the follower's window, until the leader can't send it anything.

    Source: raftsim's flow control
    """
    edit(Window, "clear", ("self.inflight_bytes = 0", "pass"))
