"""The rules, and the checks that report them.

An Append is an AppendEntries message. A leader numbers its rounds of heartbeats, so that it can tell how recent a reply
is. In each turn, a server writes and sends the results of its latest inputs. An incarnation is a random number that
identifies a disk.

Each rule's comment ends with its source: a figure in the Raft paper (F), a section of Ongaro's dissertation (D), or the
product whose behavior it describes. An asterisk means that the agent swarm skips all or part of the rule. In that
swarm, CACHED_COUNTS also covers connections, queued bytes, snapshot transfers, and the open files of all three ports
and of forwarded requests.

tests/storm/test_raft_rules.py has the mutant that breaks each rule.
"""

from dataclasses import dataclass
from typing import Final

ELECTION_RULES: Final = "election rules"
FOLLOWER_RULES: Final = "follower rules"
LEADER_RULES: Final = "leader rules"
STORAGE_RULES: Final = "storage rules"


@dataclass(frozen=True)
class Rule:
    check: str
    name: str

    def describe(self, problem: str) -> str:
        return f"{problem} (rule: {self.name})"


class RuleBroken(Exception):
    """`problem` says what the server did, in a clause without a subject."""

    def __init__(self, rule: Rule, problem: str) -> None:
        super().__init__(rule.describe(problem))
        self.rule = rule


# A message from a newer term makes a server a follower in that term, without a vote. (F2)
ADOPT_TERM: Final = Rule(ELECTION_RULES, "adopt newer terms")
# A server grants and records every vote that no other rule forbids, even if the same disk repeats its request. (F2)
GRANT_VOTE: Final = Rule(ELECTION_RULES, "grant votes")
# A server denies a vote or pre-vote for an old term or an outdated log, and a second vote in one term. It may only
# repeat a vote for the same disk, and not after a restart. (F2, D 9.6)
DENY_VOTE: Final = Rule(ELECTION_RULES, "deny votes")
# While a server hears from a leader, it denies votes and keeps its term, except in a transfer. (D 4.2.3)
STICKINESS: Final = Rule(ELECTION_RULES, "stickiness")
# With leases, a server doesn't vote within a timeout of its start or of a heartbeat. (D 6.4.1)
HONOR_LEASE: Final = Rule(ELECTION_RULES, "honor leases")
# A pre-vote request changes neither its term nor its vote. (D 9.6)
PRE_VOTE: Final = Rule(ELECTION_RULES, "pre-vote")
# A server restarts its election timer when it hears from the leader, votes, or campaigns. (F2)
RESTART_TIMER: Final = Rule(ELECTION_RULES, "restart the timer")
# No other message restarts the timer. (F2)
KEEP_TIMER: Final = Rule(ELECTION_RULES, "keep the timer")
# Each election has a new timeout within the configured range, which `initial_timeout_multiplier` may scale. (D 3.4)
RANDOM_TIMEOUT: Final = Rule(ELECTION_RULES, "random timeouts")
# At its timeout, a server campaigns if and only if it's a voter, or its removal may be uncommitted and no other disk
# has its vote. (F2, D 4.2.2)
CAMPAIGN: Final = Rule(ELECTION_RULES, "campaign")
# A server asks every old and new voter, with its last entry, after the sync. (F2, D 4.3)
REQUEST_VOTES: Final = Rule(ELECTION_RULES, "request votes")
# A server wins exactly when it has a quorum of this campaign's votes for its disk. Its own counts once it's durable.
# (F2, D 4.3)
COUNT_VOTES: Final = Rule(ELECTION_RULES, "count votes")
# Only the leader's exit starts an early election, and retries back off. (raftsim)
FAST_FAILOVER: Final = Rule(ELECTION_RULES, "fast failover")
# A voter campaigns immediately on a current TimeoutNow, without a pre-vote. (D 3.10)
TIMEOUT_NOW: Final = Rule(ELECTION_RULES, "obey TimeoutNow")
# An empty disk only gets an initial vote if all other initial servers confirm it before their first term. (raftsim)
FOUNDERS: Final = Rule(ELECTION_RULES, "founders")

# Every request gets one reply after the sync, with the right term, round, index, and incarnation. (F2)
REPLY: Final = Rule(FOLLOWER_RULES, "reply")
# An Append or snapshot from an older term is rejected, and changes nothing. (F2, F13)
REJECT_STALE: Final = Rule(FOLLOWER_RULES, "reject stale requests")
# A current Append or snapshot makes the server its sender's follower. The server keeps its vote for that term. (F2)
FOLLOW_LEADER: Final = Rule(FOLLOWER_RULES, "follow the leader")
# An Append is accepted if and only if the previous entry matches. A rejection has the best hint. (F2)
CONSISTENCY: Final = Rule(FOLLOWER_RULES, "consistency check")
# A follower stores new entries, and truncates its log exactly at a conflict. (F2)
APPEND: Final = Rule(FOLLOWER_RULES, "append entries")
# A follower commits up to the leader's commit index or the last verified entry, whichever is lower. (F2)
FOLLOWER_COMMIT: Final = Rule(FOLLOWER_RULES, "follow the commit index")
# A follower halts when the leader shows that it has lost an acknowledged entry. (raftsim)
LOST_ENTRIES: Final = Rule(FOLLOWER_RULES, "halt after lost entries")
# A follower accepts one snapshot's chunks in order, and acknowledges exactly the bytes that it has. (F13)
RECEIVE_CHUNKS: Final = Rule(FOLLOWER_RULES, "receive chunks")
# A newer snapshot keeps a matching suffix of the log and discards any other. An older one changes nothing. (F13)
INSTALL: Final = Rule(FOLLOWER_RULES, "install snapshots")

# A new leader appends a no-op entry, and starts every follower at that index. (F2, D 6.4)
START_TERM: Final = Rule(LEADER_RULES, "start the term")
# A match index is the highest that the follower's current disk has acknowledged in this term. (F2)
MATCH_INDEX: Final = Rule(LEADER_RULES, "match index")
# A next index is above the match index and within the log. A current rejection lowers it. (F2)
NEXT_INDEX: Final = Rule(LEADER_RULES, "next index")
# A reply only proves contact as of the start of its round, and only in its term. (D 6.4.1)
CONTACT: Final = Rule(LEADER_RULES, "date replies")
# Entries or a snapshot are always on their way to a follower that's behind. (F2)
SEND_ENTRIES: Final = Rule(LEADER_RULES, "send entries")
# Every follower gets a heartbeat in each interval, and for new reads, unless its link is congested. (F2)
HEARTBEATS: Final = Rule(LEADER_RULES, "heartbeats")
# A leader commits exactly the highest entry of its term that's durable on itself and on a quorum. (F2, D 4.3)
COMMIT: Final = Rule(LEADER_RULES, "commit")
# A leader's Appends carry its commit index, and one follows soon after each commit. (F2)
ANNOUNCE_COMMIT: Final = Rule(LEADER_RULES, "announce commits")
# A leader steps down after a timeout without a quorum, or with a stalled disk. (D 6.2)
CHECK_QUORUM: Final = Rule(LEADER_RULES, "check-quorum")
# A leader doesn't step down without a reason. (D 6.2)
STAY_LEADER: Final = Rule(LEADER_RULES, "stay the leader")
# When a leader steps down, it drops its reads, its transfer, and its followers' indexes. (F2)
END_TERM: Final = Rule(LEADER_RULES, "end the term")
# A leader obeys the limits on Appends, and counts its uncommitted bytes correctly. (raftsim)
LIMITS: Final = Rule(LEADER_RULES, "limits")
# A leader doesn't keep repeating an exchange that makes no progress. (raftsim)
MESSAGE_LOOP: Final = Rule(LEADER_RULES, "no message loops")
# A read index covers the commit index at the read's arrival, and the term's first entry. (D 6.4)
READ_INDEX: Final = Rule(LEADER_RULES, "choose the read index")
# A read is confirmed exactly when a quorum has answered a later round, or by a lease before any transfer. (D 6.4)
CONFIRM_READS: Final = Rule(LEADER_RULES, "confirm reads")
# A change waits until the previous one and the term's first entry are committed. (D 4.1)
ONE_CHANGE: Final = Rule(LEADER_RULES, "one change at a time")
# The new configuration has the requested members and records. It's joint if several voters change. (D 4.3)
REQUESTED_CHANGE: Final = Rule(LEADER_RULES, "change as requested")
# A new voter has finished a catch-up round within a timeout, and the vote goes to that disk. (D 4.2.1)
CATCH_UP: Final = Rule(LEADER_RULES, "catch up first")
# The new quorum has stored the log, and answered a round that started after the request. (raftsim*)
CONFIRM_CHANGE: Final = Rule(LEADER_RULES, "confirm the new quorum")
# The final configuration follows as soon as the joint one is committed and no transfer is running. (D 4.3)
LEAVE_JOINT: Final = Rule(LEADER_RULES, "leave joint consensus")
# A leader replicates to every member, and tells a removed server that its removal is committed. (D 4.1)
MEMBERS: Final = Rule(LEADER_RULES, "replicate to members")
# A leader steps down when its removal commits. With fast failover, it holds back writes and names a successor.
# (D 4.2.2)
REMOVED_LEADER: Final = Rule(LEADER_RULES, "step down after removal")
# A leader rolls back a change if and only if the change is uncommitted, stricter, and without a quorum. (raftsim)
ROLL_BACK: Final = Rule(LEADER_RULES, "roll back")
# A leader appends nothing during a transfer, and sends TimeoutNow exactly when a voter has its log and no rollback may
# be needed. (D 3.10)
TRANSFER: Final = Rule(LEADER_RULES, "transfer")
# A leader aborts a transfer after an election timeout, and no sooner. (D 3.10)
ABORT_TRANSFER: Final = Rule(LEADER_RULES, "abort transfers")
# Autopilot only promotes a server that has responded throughout `ServerStabilizationTime`. (Nomad*)
STABILIZE: Final = Rule(LEADER_RULES, "stabilize first")
# Autopilot removes no server unless `CleanupDeadServers` is true. (Nomad*)
CLEANUP: Final = Rule(LEADER_RULES, "optional cleanup")

# A server starts as a follower with its disk's term, vote, log, and commit index. (F2)
RESTART: Final = Rule(STORAGE_RULES, "restart")
# Every turn writes its term, vote, and entries, and its replies wait for that write. (F2)
PERSIST: Final = Rule(STORAGE_RULES, "persist")
# An input that produces output is followed by a turn. (raftsim*)
TAKE_TURNS: Final = Rule(STORAGE_RULES, "no idle output")
# An entry counts as durable exactly when its own write has been synced. (D 10.2.1)
DURABLE_INDEX: Final = Rule(STORAGE_RULES, "durable index")
# Every turn passes on the entries that it committed, and any snapshot before them. (F2, F13)
APPLY: Final = Rule(STORAGE_RULES, "apply")
# A server uses its latest configuration and knows the last committed one, even after a truncation or a snapshot.
# (D 4.1)
ACTIVE_CONFIG: Final = Rule(STORAGE_RULES, "latest configuration")
# A server discards exactly the entries before the trailing ones, once the snapshot is durable. (D 5.1*)
COMPACT: Final = Rule(STORAGE_RULES, "compact")
# A server's stored log fits its snapshot, and reaches back to the fallback snapshot. (D 5.1*)
STORED_LOG: Final = Rule(STORAGE_RULES, "stored log")
# A leader finishes sending a snapshot that it still has. (D 5.1*)
FINISH_SNAPSHOT: Final = Rule(STORAGE_RULES, "finish sending a snapshot")
# A server starts every snapshot that's due, even if its last one failed. (HashiCorp Raft*)
TAKE_SNAPSHOTS: Final = Rule(STORAGE_RULES, "take due snapshots")
# Every count that a server updates step by step matches what it counts. (raftsim)
CACHED_COUNTS: Final = Rule(STORAGE_RULES, "cached counts")

RULES: Final = tuple(value for value in list(globals().values()) if isinstance(value, Rule))
