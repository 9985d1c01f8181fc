"""Leadership transfer (dissertation 3.10).

Invariants:

- The leader doesn't append to its log during a transfer, so that the target can catch up.
- A transfer either succeeds or fails within an election timeout.
- The target is a voter.
"""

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
    """Start a transfer to `target`, and return the target.

    If `target` is None, choose the voter with the highest match index.
    """
    if raft.role != LEADER:
        raise NotLeader(raft.leader)
    if raft.transfer_target is not None:
        raise Rejected(TRANSFER_IN_PROGRESS, f"to {raft.transfer_target}")
    voters = [id for id in raft.config.voters if id in raft.progress and not raft.progress[id].lost_disk]
    if target is None:
        if not voters:
            raise Rejected(NO_TARGET, "there are no other voters")
        target = _best_target(raft, voters)
    elif target not in voters:
        raise Rejected(NOT_A_VOTER, target)
    raft.transfer_target = target
    raft.transfer_deadline = now + raft.settings.election_timeout_max_s
    send_timeout_now(raft, now)
    return target


def _best_target(raft: RaftState, voters: list[str]) -> str:
    """Return the voter with the highest match index. Ties go to the most recent contact, then to the highest ID."""
    return max(voters, key=lambda id: (raft.progress[id].match, raft.progress[id].contact, id))


def send_timeout_now(raft: RaftState, now: float) -> None:
    """Send TimeoutNow if the target has the entire log.

    The message can be lost, so it's resent with every heartbeat. It isn't sent after the deadline, because the transfer
    is aborted in this turn and the log may then grow again. It also isn't sent while a pending membership change might
    need a rollback, because the next leader couldn't roll that change back.
    """
    target = raft.transfer_target
    if target is None or now >= raft.transfer_deadline or membership.may_need_rollback(raft):
        return
    progress = raft.progress[target]
    if progress.match == raft.log.last_index and not progress.lost_disk:
        raft.sent_timeout_now = True
        raft.send(TimeoutNow(raft.term, raft.id, target))


def expire_transfer(raft: RaftState, now: float) -> None:
    """Abort the transfer after an election timeout. Otherwise, proposals would be rejected indefinitely (B21)."""
    if raft.transfer_target is not None and now >= raft.transfer_deadline:
        raft.transfer_target = None
        if raft.ready:
            membership.on_commit(raft, now)  # leave any joint configuration that committed during the transfer


def on_timeout_now(raft: RaftState, message: TimeoutNow, now: float) -> None:
    if raft.is_current(message) and raft.role != LEADER and raft.config.has_vote(raft.id, raft.bootstrap.incarnation):
        election.start_election(raft, now, force=True)
