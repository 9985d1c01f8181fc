"""Leader leases, which serve reads without a heartbeat round while no other leader can exist (dissertation 6.4.1).

After hearing from a leader, a server won't vote for anyone else for election_timeout_min_s, as measured by its own
clock. With leases enabled, neither a lost connection nor a restart cuts that period short (`vote_is_leased`). A quorum
that replied to a round heard from the leader after the round started, so the lease is measured from the start of the
round, not from the replies (B68). Every other quorum overlaps this one, so no other leader can be elected until the
lease expires. The leader measures the lease with its own clock, which may run slower than the other servers' clocks, so
the lease is shortened to allow for max_clock_drift.

Vote requests that result from a leadership transfer override the lease. Once a leader has sent TimeoutNow, it therefore
has no lease for the rest of its term (B22). This holds even if the transfer fails, because the message may still be in
flight.

It's harmless for the process to be paused after it checks the lease. The check happens after the read arrives, and the
read returns everything that was committed at that time, no matter how late the response is sent.
"""

from raftsim.raft.progress import voting_followers
from raftsim.raft.quorum import committed_index
from raftsim.raft.state import RaftState


def holds_lease(raft: RaftState, now: float) -> bool:
    """Return whether this leader holds a valid lease at `now`.

    If it does, no other leader can have been elected, and this leader knows about every committed entry (B66).
    """
    if not raft.settings.lease_reads or not raft.ready or raft.sent_timeout_now:
        return False
    contacts = {id: progress.confirmed_contact for id, progress in voting_followers(raft.progress).items()}
    contacts[raft.id] = now
    lease_start = committed_index(raft.config.voters, raft.config.outgoing, contacts)
    assert lease_start is not None, "a leader must have voters"
    return now < lease_start + raft.settings.lease_s


def vote_is_leased(raft: RaftState, now: float) -> bool:
    """Return whether a lease might depend on this server withholding its vote.

    Right after a restart, the server must assume so, because it has no record of its last contact with a leader.
    """
    return now < max(raft.leader_contact, raft.started) + raft.settings.election_timeout_min_s
