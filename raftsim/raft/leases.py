"""Leases: reads without a round, while no other leader can have been elected (dissertation 6.4.1).

A server that hears a leader votes for no other server during the next election_timeout_min_s of its own clock. With
leases, neither a lost connection nor a restart ends that earlier (`vote_is_leased`). A quorum that answered a round
heard the leader after the round began, so the lease counts from that beginning, not from the replies (B68). Every
other quorum has a server in common with this one, so no other leader is elected until the lease ends. The leader
measures the lease with its own clock, which may be slower than the others: the lease is shorter by the bound
max_clock_drift.

A vote request of a leadership transfer ignores the lease. So a leader that has sent a TimeoutNow has no lease for the
rest of its term (B22), even if the transfer failed: the message may still be on its way.

A process that is suspended after it checked its lease does no harm. The lease is checked after the read came in, and
the read returns everything that was committed at that time, however late its response is sent.
"""

from __future__ import annotations

from raftsim.raft.progress import voting_followers
from raftsim.raft.quorum import committed_index
from raftsim.raft.state import RaftState


def holds_lease(raft: RaftState, now: float) -> bool:
    """Whether no other leader can have been elected by `now`, and this one knows all committed entries (B66)."""
    if not raft.settings.lease_reads or not raft.ready or raft.sent_timeout_now:
        return False
    proven = {id: progress.confirmed_contact for id, progress in voting_followers(raft.progress).items()}
    proven[raft.id] = now
    began = committed_index(raft.config.voters, raft.config.outgoing, proven)
    assert began is not None, "a leader has voters"
    return now < began + raft.settings.lease_s


def vote_is_leased(raft: RaftState, now: float) -> bool:
    """Whether a lease may depend on this server's vote. After a restart it may: the last leader was forgotten."""
    return now < max(raft.leader_contact, raft.started) + raft.settings.election_timeout_min_s
