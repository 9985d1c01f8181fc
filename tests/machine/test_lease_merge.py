"""Tests for the lease that a variable has after a restore from another history."""

import pytest

from raftsim.machine.base import Lease
from raftsim.machine.lease_merge import merged_lease

CURRENT = Lease("b", ttl_ns=20, delay_ns=5, index=3)


@pytest.mark.parametrize(
    ("archived", "expected"),
    [
        (None, CURRENT),
        (Lease("b", 30, 6, 2), Lease("b", 30, 6, 9)),
        (Lease("a", 30, 4, 2), Lease("restored-at-9", 30, 5, 9)),
        (Lease("c", 10, 6, 2), Lease("restored-at-9", 20, 6, 9)),
    ],
)
def test_merged_lease_outlasts_both_leases(archived: Lease | None, expected: Lease) -> None:
    assert merged_lease(CURRENT, archived, index=9, same_history=False) == expected
    assert merged_lease(CURRENT, archived, index=9, same_history=True) == CURRENT
