"""How the open file limit is divided."""

from itertools import permutations

import pytest

from raftsim.network.file_budget import FileBudget


@pytest.mark.parametrize("max_files", [64, 256, 1024, 65_536])
def test_full_shares_leave_files_for_storage_and_each_other(max_files):
    for order in permutations(["rpc", "http", "gossip", "forwarding"]):
        budget = FileBudget(max_files)
        shares = [getattr(budget, name) for name in order]
        for share in shares:
            share.open = share.limit
        assert sum(share.open for share in shares) + 3 * budget.overflow == max_files * 7 // 8 - 24
        assert min(share.open for share in shares) >= 2
        assert budget.rpc.open > budget.peer_connections


def test_reserved_files_are_kept_from_other_shares_until_released():
    budget = FileBudget(1024)
    budget.rpc.reserve(500)
    budget.http.open = budget.http.limit + budget.overflow
    assert budget.rpc.limit == 500
    budget.rpc.reserve(0)
    assert budget.http.limit > budget.http.open


async def test_full_share_cannot_be_used():
    share = FileBudget(1024).forwarding
    share.open = share.limit - 1
    with share.use(), pytest.raises(OSError, match="too many"), share.use():
        pass
    assert share.open == share.limit - 1
