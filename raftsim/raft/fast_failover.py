"""Fast failover: start an election early when the leader's process has exited.

A follower detects the exit when its connection to the leader breaks and a new connection is refused. It then campaigns
without waiting for its election timeout. This is safe because an election is safe at any time. If only this follower
has lost contact with the leader, pre-vote keeps it from causing a disruption.

All followers detect the exit at about the same time. If a message takes longer than their short random delays, they all
campaign simultaneously. Randomness can't break that tie without knowing the network delay, so the pre-vote breaks it
instead: a server that grants a pre-vote yields the election to the sender (`yield_to`). If the vote still splits, the
retry delay doubles with each attempt until it exceeds the regular election timeout.
"""

from __future__ import annotations

from typing import Final

from raftsim.raft.messages import Vote
from raftsim.raft.roles import FOLLOWER, PRE_CANDIDATE
from raftsim.raft.state import RaftState

MAX_DOUBLINGS: Final = 30  # enough for the retry delay to exceed any election timeout


def on_leader_exit(raft: RaftState, now: float) -> None:
    """Clear the leader and schedule an early election."""
    raft.become(FOLLOWER, leader=None)
    raft.leader_exited = True
    raft.failover_attempts = 0
    _campaign_by(raft, now + raft.rng.uniform(0, raft.settings.failover_delay_max_s))


def count_attempt(raft: RaftState) -> None:
    """Record that this server is starting an election, so that the next retry waits longer."""
    if raft.leader_exited and raft.failover_attempts <= MAX_DOUBLINGS:
        raft.failover_attempts += 1


def retry_early(raft: RaftState, now: float) -> None:
    """Schedule another early election after a split vote, or when a voter hasn't detected the leader's exit yet.

    If another candidate has won, this server usually hears from it before retrying. If it doesn't, pre-vote protects
    the winner as soon as the other followers have heard from it.
    """
    if not raft.leader_exited:
        return
    doublings = max(raft.failover_attempts - 1, 0)
    min_delay_s = raft.settings.failover_delay_max_s * (1 << doublings)
    _campaign_by(raft, now + min_delay_s * (1 + raft.rng.random()))


def yield_to(raft: RaftState, request: Vote) -> None:
    """Yield the election to the server whose pre-vote `request` was just granted.

    When two pre-candidates' requests cross, exactly one of them yields: the one with the older log or, if the logs are
    equal, the one with the higher ID. The regular election timeout still applies, in case the other server doesn't win.
    """
    if not raft.leader_exited:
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
