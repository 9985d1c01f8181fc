"""The choice of the history that a repair keeps."""

from __future__ import annotations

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
        has_no_writes=False,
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
