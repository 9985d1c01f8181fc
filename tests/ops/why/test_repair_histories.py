"""The choice of the history that a repair keeps."""

from __future__ import annotations

from dataclasses import replace

import pytest

from raftsim.ops.why.repair.histories import find_histories
from raftsim.ops.why.repair.inventory import Presence, Replica
from raftsim.products.observation import LogSummary, Member


def replica(name: str, voters: str = "", *, is_given: bool = True) -> Replica:
    """Return a server of the history that's named after its voters, or a server that's down."""
    log = LogSummary(
        cluster_id=voters,
        history_id=voters,
        recoveries=0,
        last_term=1,
        last_index=10,
        members=tuple(Member(id=id, address=id, voter=True) for id in voters),
        last_write_index=10,
        removals={},
        quorums=(dict.fromkeys(voters, ""),),
        incarnation="",
    )
    state = {"presence": Presence.RESPONDING, "log": log} if voters else {"presence": Presence.DOWN}
    return Replica(name=name, id=name, address=name, api_address=name, is_given=is_given, **state)


@pytest.mark.parametrize(("is_given", "kept"), [(True, "abcde"), (False, "de")])
def test_members_that_are_down_count_if_the_operator_lists_them(*, is_given: bool, kept: str) -> None:
    down = [replica(name, is_given=is_given) for name in "bc"]
    replicas = [replica("a", "abcde"), *down, replica("d", "de"), replica("e", "de")]
    assert find_histories(replicas, [])[0].log.history_id == kept


def holders(names: str, voters: str, *, recoveries: int, last_write: int) -> list[Replica]:
    """Return some servers of one history. All such histories have the same cluster ID."""
    log = replace(replica("", voters).log, cluster_id="shared", recoveries=recoveries, last_write_index=last_write)
    return [replace(replica(name, voters), log=log) for name in names]


@pytest.mark.parametrize(
    ("old_voters", "new_voters", "last_write", "kept"),
    [
        pytest.param("abc", "c", 5, "c", id="same writes"),
        pytest.param("abc", "c", 4, "abc", id="needless recovery that lacks a write"),
        pytest.param("abcde", "c", 4, "c", id="needed recovery that lacks a write"),
        pytest.param("abc", "cd", 5, "abc", id="recovery without a quorum"),
        pytest.param("abc", "cd", 6, "cd", id="recovery without a quorum, but with a later write"),
    ],
)
def test_choice_after_a_recovery(old_voters: str, new_voters: str, last_write: int, kept: str) -> None:
    old = holders("ab", old_voters, recoveries=0, last_write=5)
    new = holders("c", new_voters, recoveries=1, last_write=last_write)
    assert find_histories([*old, *new], [])[0].log.history_id == kept


@pytest.mark.parametrize(("recoveries", "kept"), [(0, "ab"), (1, "c")])
def test_indexes_of_separate_bootstraps_are_not_compared(recoveries: int, kept: str) -> None:
    larger = holders("ab", "ab", recoveries=recoveries, last_write=5)
    longer = holders("c", "c", recoveries=recoveries, last_write=6)
    assert find_histories([*larger, *longer], [])[0].log.history_id == kept
