"""Leadership transfer (dissertation 3.10).

Invariants: during a transfer the leader appends nothing to its log, so that the target can catch up; a transfer
succeeds or fails within an election timeout; the target is a voter.
"""

from __future__ import annotations

from raftsim.raft import election, membership
from raftsim.raft.errors import (
    NO_TARGET,
    NOT_A_VOTER,
    TRANSFER_IN_PROGRESS,
    NotLeader,
    Rejected,
)
from raftsim.raft.messages import TimeoutNow
from raftsim.raft.roles import LEADER
from raftsim.raft.state import RaftState


def begin_transfer(raft: RaftState, target: str | None, now: float) -> str:
    """Start a transfer to `target`, or to the voter with the highest match index if it is None. Returns the target."""
    if raft.role != LEADER:
        raise NotLeader(raft.leader)
    if raft.transfer_target is not None:
        raise Rejected(TRANSFER_IN_PROGRESS, f"to {raft.transfer_target}")
    voters = [id for id in raft.config.voters if id in raft.progress and not raft.progress[id].lost_disk]
    if target is None:
        if not voters:
            raise Rejected(NO_TARGET, "there is no other voter")
        target = _best_target(raft, voters)
    elif target not in voters:
        raise Rejected(NOT_A_VOTER, target)
    raft.transfer_target = target
    raft.transfer_deadline = now + raft.settings.election_timeout_max_s
    send_timeout_now(raft, now)
    return target


def _best_target(raft: RaftState, voters: list[str]) -> str:
    """Return the voter with the highest match index. The latest contact breaks ties, then the highest ID."""
    return max(voters, key=lambda id: (raft.progress[id].match, raft.progress[id].contact, id))


def send_timeout_now(raft: RaftState, now: float) -> None:
    """Send a TimeoutNow if the target holds the whole log. Every heartbeat repeats it, because it may get lost.

    After the deadline nothing is sent: the transfer is given up in this turn, and the log may grow again. Nothing is
    sent before a pending membership change is committed either, because the next leader couldn't roll it back.
    """
    target = raft.transfer_target
    if target is None or now >= raft.transfer_deadline or membership.may_need_rollback(raft):
        return
    progress = raft.progress[target]
    if progress.match == raft.log.last_index and not progress.lost_disk:
        raft.sent_timeout_now = True
        raft.send(TimeoutNow(raft.term, raft.id, target))


def expire_transfer(raft: RaftState, now: float) -> None:
    """Give up after an election timeout. Otherwise proposals would be refused for ever (B21)."""
    if raft.transfer_target is not None and now >= raft.transfer_deadline:
        raft.transfer_target = None
        if raft.ready:
            membership.on_commit(raft, now)  # leaves a joint configuration that was committed during the transfer


def on_timeout_now(raft: RaftState, message: TimeoutNow, now: float) -> None:
    if raft.is_current(message) and raft.role != LEADER and raft.config.has_vote(raft.id, raft.founding.incarnation):
        election.start_election(raft, now, force=True)
