"""The names of the rules, and the checks that report them. docs/reference/raft-rules.md states each rule."""

from __future__ import annotations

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


ADOPT_TERM: Final = Rule(ELECTION_RULES, "adopt newer terms")
GRANT_VOTE: Final = Rule(ELECTION_RULES, "grant votes")
DENY_VOTE: Final = Rule(ELECTION_RULES, "deny votes")
STICKINESS: Final = Rule(ELECTION_RULES, "stickiness")
HONOR_LEASE: Final = Rule(ELECTION_RULES, "honor leases")
PRE_VOTE: Final = Rule(ELECTION_RULES, "pre-vote")
RESTART_TIMER: Final = Rule(ELECTION_RULES, "restart the timer")
KEEP_TIMER: Final = Rule(ELECTION_RULES, "keep the timer")
RANDOM_TIMEOUT: Final = Rule(ELECTION_RULES, "random timeouts")
CAMPAIGN: Final = Rule(ELECTION_RULES, "campaign")
REQUEST_VOTES: Final = Rule(ELECTION_RULES, "request votes")
COUNT_VOTES: Final = Rule(ELECTION_RULES, "count votes")
FAST_FAILOVER: Final = Rule(ELECTION_RULES, "fast failover")
TIMEOUT_NOW: Final = Rule(ELECTION_RULES, "obey TimeoutNow")
FOUNDERS: Final = Rule(ELECTION_RULES, "founders")

REPLY: Final = Rule(FOLLOWER_RULES, "reply")
REJECT_STALE: Final = Rule(FOLLOWER_RULES, "reject stale requests")
FOLLOW_LEADER: Final = Rule(FOLLOWER_RULES, "follow the leader")
CONSISTENCY: Final = Rule(FOLLOWER_RULES, "consistency check")
APPEND: Final = Rule(FOLLOWER_RULES, "append entries")
FOLLOWER_COMMIT: Final = Rule(FOLLOWER_RULES, "follow the commit index")
LOST_ENTRIES: Final = Rule(FOLLOWER_RULES, "halt after lost entries")
RECEIVE_CHUNKS: Final = Rule(FOLLOWER_RULES, "receive chunks")
INSTALL: Final = Rule(FOLLOWER_RULES, "install snapshots")

START_TERM: Final = Rule(LEADER_RULES, "start the term")
MATCH_INDEX: Final = Rule(LEADER_RULES, "match index")
NEXT_INDEX: Final = Rule(LEADER_RULES, "next index")
CONTACT: Final = Rule(LEADER_RULES, "date replies")
SEND_ENTRIES: Final = Rule(LEADER_RULES, "send entries")
HEARTBEATS: Final = Rule(LEADER_RULES, "heartbeats")
COMMIT: Final = Rule(LEADER_RULES, "commit")
ANNOUNCE_COMMIT: Final = Rule(LEADER_RULES, "announce commits")
CHECK_QUORUM: Final = Rule(LEADER_RULES, "check-quorum")
STAY_LEADER: Final = Rule(LEADER_RULES, "stay the leader")
END_TERM: Final = Rule(LEADER_RULES, "end the term")
LIMITS: Final = Rule(LEADER_RULES, "limits")
MESSAGE_LOOP: Final = Rule(LEADER_RULES, "no message loops")
READ_INDEX: Final = Rule(LEADER_RULES, "choose the read index")
CONFIRM_READS: Final = Rule(LEADER_RULES, "confirm reads")
ONE_CHANGE: Final = Rule(LEADER_RULES, "one change at a time")
REQUESTED_CHANGE: Final = Rule(LEADER_RULES, "change as requested")
CATCH_UP: Final = Rule(LEADER_RULES, "catch up first")
CONFIRM_CHANGE: Final = Rule(LEADER_RULES, "confirm the new quorum")
LEAVE_JOINT: Final = Rule(LEADER_RULES, "leave joint consensus")
MEMBERS: Final = Rule(LEADER_RULES, "replicate to members")
REMOVED_LEADER: Final = Rule(LEADER_RULES, "step down after removal")
ROLL_BACK: Final = Rule(LEADER_RULES, "roll back")
TRANSFER: Final = Rule(LEADER_RULES, "transfer")
ABORT_TRANSFER: Final = Rule(LEADER_RULES, "abort transfers")
STABILIZE: Final = Rule(LEADER_RULES, "stabilize first")
CLEANUP: Final = Rule(LEADER_RULES, "optional cleanup")

RESTART: Final = Rule(STORAGE_RULES, "restart")
PERSIST: Final = Rule(STORAGE_RULES, "persist")
TAKE_TURNS: Final = Rule(STORAGE_RULES, "no idle output")
DURABLE_INDEX: Final = Rule(STORAGE_RULES, "durable index")
APPLY: Final = Rule(STORAGE_RULES, "apply")
ACTIVE_CONFIG: Final = Rule(STORAGE_RULES, "latest configuration")
COMPACT: Final = Rule(STORAGE_RULES, "compact")
STORED_LOG: Final = Rule(STORAGE_RULES, "stored log")
FINISH_SNAPSHOT: Final = Rule(STORAGE_RULES, "finish sending a snapshot")

RULES: Final = tuple(value for value in list(globals().values()) if isinstance(value, Rule))
