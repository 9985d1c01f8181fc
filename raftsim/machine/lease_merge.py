"""The lock that a variable has after a restore, given the leases of the cluster and the archive."""

from __future__ import annotations

from raftsim.machine.base import Lease
from raftsim.machine.variable_records import Variable


def merged_lease(current: Variable, archived: Variable, index: int) -> Lease:
    """Return a lease that ends no earlier than any lease that a client may still rely on.

    `current` is locked, and `archived` is the same path in the archive that's restored at `index`.
    """
    ours, theirs = current.lock, archived.lock
    assert ours is not None
    if theirs is None or (_same_origin(current, archived) and theirs.index < ours.index):
        return ours  # Any archived lease had ended when this cluster granted the current one.
    # Two holders may both be working. If either kept the lock, it could release it during the other's lease. With a new
    # ID, neither can renew or release the lock, so the lock expires after both leases.
    id = ours.id if ours.id == theirs.id else f"restored-at-{index}"
    return Lease(id, max(ours.ttl_ns, theirs.ttl_ns), max(ours.delay_ns, theirs.delay_ns), index)


def _same_origin(current: Variable, archived: Variable) -> bool:
    """Return whether the same log entry created both variables. Every restore changes the create index."""
    return (current.create_index, current.create_time) == (archived.create_index, archived.create_time)
