"""Fast failover: start an election early when the leader's process has exited.

A follower learns of the exit when its connection to the leader breaks and a new one is refused. It then doesn't wait
for its election timeout. This is safe because an election is safe at any time, and pre-vote protects a leader that only
this follower has lost.

All followers learn of the exit at about the same time. If a message takes longer than their short random delays, they
all campaign at once. Randomness can't break that tie without knowing the network delay, so the pre-vote breaks it: a
server that grants a pre-vote leaves the election to the sender (`yield_to`). If the vote still splits, the delay before
the next attempt doubles each time, until the ordinary election timeout comes first.
"""

from __future__ import annotations

from typing import Final

from raftsim.raft.messages import Vote
from raftsim.raft.roles import FOLLOWER, PRE_CANDIDATE
from raftsim.raft.state import RaftState

MAX_DOUBLINGS: Final = 30  # of the retry delay, which by then exceeds any election timeout


def on_leader_exit(raft: RaftState, now: float) -> None:
    """Forget the leader and schedule an early election."""
    raft.become(FOLLOWER, leader=None)
    raft.leader_ended = True
    raft.failover_attempts = 0
    _campaign_by(raft, now + raft.rng.uniform(0, raft.settings.failover_delay_max_s))


def count_attempt(raft: RaftState) -> None:
    """Record that this server starts an election, so that the next retry waits longer."""
    if raft.leader_ended and raft.failover_attempts <= MAX_DOUBLINGS:
        raft.failover_attempts += 1


def retry_early(raft: RaftState, now: float) -> None:
    """Schedule another early election after a split vote, or after a voter hadn't noticed the leader's exit yet.

    If another candidate has won, this server usually hears from it first. Otherwise pre-vote protects the winner as
    soon as its followers hear from it.
    """
    if not raft.leader_ended:
        return
    doublings = max(raft.failover_attempts - 1, 0)
    min_delay_s = raft.settings.failover_delay_max_s * (1 << doublings)
    _campaign_by(raft, now + min_delay_s * (1 + raft.rng.random()))


def yield_to(raft: RaftState, request: Vote) -> None:
    """Leave the election to the server whose pre-vote `request` this server has just granted.

    Of two pre-candidates whose requests cross, exactly one yields: the one with the older log, or else with the higher
    ID. The ordinary election timeout still applies, in case the other server doesn't win.
    """
    if not raft.leader_ended:
        return
    if raft.role == PRE_CANDIDATE:
        same_log = (request.last_term, request.last_index) == (raft.log.last_term, raft.log.last_index)
        if same_log and raft.id < request.src:
            return
        raft.become(FOLLOWER, leader=None)
    if raft.role == FOLLOWER:
        raft.election_deadline = raft.timeout_deadline


def _campaign_by(raft: RaftState, deadline: float) -> None:
    raft.election_deadline = min(raft.election_deadline, deadline)
