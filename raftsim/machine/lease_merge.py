"""The lock that a variable has after a restore, given the leases of the cluster and the archive."""

from raftsim.machine.base import Lease


def merged_lease(ours: Lease, theirs: Lease | None, index: int, *, same_history: bool) -> Lease:
    """Return a lease that ends no earlier than any lease that a client may still rely on.

    `ours` is the variable's current lease, and `theirs` is its lease in the archive that's restored at `index`.
    `same_history` is whether the archive was saved in this cluster's history. Indexes and timestamps can't show that,
    because a history shares them with the histories that were recovered from it.
    """
    if theirs is None or same_history:
        return ours  # This cluster's log includes any archived lease, so that lease has ended or became `ours`.
    # Two holders may both be working. If either kept the lock, it could release it during the other's lease. With a new
    # ID, neither can renew or release the lock, so the lock expires after both leases.
    id = ours.id if ours.id == theirs.id else f"restored-at-{index}"
    return Lease(id, max(ours.ttl_ns, theirs.ttl_ns), max(ours.delay_ns, theirs.delay_ns), index)
