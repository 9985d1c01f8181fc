"""Fast failover: start an election early when there's known to be no leader to wait for.

A follower detects the leader's exit when its connection to the leader breaks and a new connection is refused. It then
campaigns without waiting for its election timeout. This is safe because an election is safe at any time. If only this
follower has lost contact with the leader, pre-vote keeps it from causing a disruption.

All followers detect the exit at about the same time. If a message takes longer than their short random delays, they all
campaign simultaneously. Randomness can't break that tie without knowing the network delay, so the pre-vote breaks it
instead: a server that grants a pre-vote yields the election to the sender (`yield_to`). If the vote still splits, the
retry delay doubles with each attempt until it exceeds the regular election timeout.

A new cluster has no leader to wait for either, so it can elect its first leader in the same way.

A leader that gives up its vote names its successor instead (`hand_over`). This can't break a lease, because the leader
steps down in the same turn, and has no lease anyway if fast failover is on.
"""

from collections.abc import Iterable
from typing import Final

from raftsim.raft.messages import TimeoutNow, Vote
from raftsim.raft.progress import voting_followers
from raftsim.raft.roles import FOLLOWER, PRE_CANDIDATE
from raftsim.raft.state import RaftState

MAX_DOUBLINGS: Final = 30  # enough for the retry delay to exceed any election timeout


def on_leader_exit(raft: RaftState, now: float) -> None:
    """Clear the leader and schedule an early election."""
    raft.become(FOLLOWER, leader=None)
    raft.leader_exited = True
    raft.failover_attempts = 0
    _campaign_by(raft, now + raft.rng.uniform(0, raft.settings.failover_delay_max_s))


def on_initial_servers_met(raft: RaftState, ids: Iterable[str], now: float) -> None:
    """Stop waiting for these initial servers. After the last one, schedule an early first election."""
    awaited = raft.bootstrap.awaited
    was_waiting = bool(awaited)
    awaited.difference_update(ids)
    is_early = raft.settings.fast_first_election and raft.settings.fails_over_fast
    if is_early and was_waiting and not awaited and raft.term == 0:
        on_leader_exit(raft, now)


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


def is_handing_over(raft: RaftState) -> bool:
    """Return whether this leader will hand over as soon as its latest configuration commits.

    It appends no commands in the meantime. They could only commit after that configuration, so they would end as
    unknown, and they might leave no voter with the entire log.
    """
    return raft.settings.fails_over_fast and not raft.config.is_voter(raft.id)


def hand_over(raft: RaftState) -> None:
    """Tell a voter that has the entire log to campaign (dissertation 3.10 and 4.2.2). The caller must step down.

    The quorum that has just committed the configuration provides such a voter. The target of a transfer comes first,
    because it may be campaigning already. If the successor fails or misses the message, the election timeout applies.
    """
    followers = voting_followers(raft.progress)
    successors = [id for id in raft.config.voters if id in followers and followers[id].match == raft.log.last_index]
    successor = max(successors, key=lambda id: (id == raft.transfer_target, followers[id].contact, id), default=None)
    if successor is not None:
        raft.sent_timeout_now = True
        raft.send(TimeoutNow(raft.term, raft.id, successor))


def _campaign_by(raft: RaftState, deadline: float) -> None:
    raft.election_deadline = min(raft.election_deadline, deadline)
