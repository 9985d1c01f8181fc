"""The choice of the history that a repair keeps."""

from dataclasses import replace

import pytest

from raftsim.ops.why.diagnosis import diagnose
from raftsim.ops.why.repair.histories import find_histories
from raftsim.ops.why.repair.inventory import Presence, Replica
from raftsim.ops.why.verdict import verdict_of
from raftsim.products.observation import (
    LocalProcess,
    LogSummary,
    Member,
    Observation,
    Origin,
    Reachability,
    Round,
    Source,
    Survey,
)
from raftsim.server.membership_planner import REQUESTED


def replica(name: str, voters: str = "", *, is_given: bool = True) -> Replica:
    """Return a server of the history that's named after its voters, or a server that's down."""
    log = LogSummary(
        cluster_id=voters,
        history_id=voters,
        recoveries=0,
        last_term=1,
        last_index=10,
        members=tuple(Member(id=id, address=id, voter=True) for id in voters),
        last_write=(1, 10),
        is_write_compacted=False,
        origin=None,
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


def holders(names: str, voters: str, last_write: tuple[int, int], parent: str = "", **fields: object) -> list[Replica]:
    """Return some servers of a history, which was recovered from `parent` in term 1. All have the same cluster ID."""
    recovery = {"recoveries": 1, "origin": Origin(parent, 1)} if parent else {}
    log = replace(replica("", voters).log, cluster_id="shared", last_write=last_write, **(recovery | fields))
    return [replace(replica(name, voters), log=log) for name in names]


OLD = holders("ab", "abc", (1, 5))
COMPACTED = holders("c", "c", (2, 4), "abc", is_write_compacted=True)
CHOICES = {
    "same writes": (holders("c", "c", (1, 5), "abc"), OLD),
    "unused recovery that lacks a write": (OLD, holders("c", "c", (1, 4), "abc")),
    "later write without a quorum": (OLD[:1], holders("c", "c", (1, 4), "abc")),
    "write since the recovery": (holders("c", "c", (2, 4), "abc"), holders("ab", "abc", (2, 5))),
    "possible restore in a later term than a write": (COMPACTED, OLD),
    "compaction after an inherited write": (COMPACTED, holders("ab", "abc", (1, 3))),
    "compaction on both sides": (COMPACTED, holders("ab", "abc", (2, 5), is_write_compacted=True)),
    "removal since the recovery": (holders("c", "c", (1, 4), "abc", removals={"a": REQUESTED}), OLD),
    "recovery without a quorum": (OLD, holders("c", "cd", (1, 5), "abc")),
    "recovery without a quorum, but with a later write": (holders("c", "cd", (2, 6), "abc"), OLD),
    "recovered disk from before a rebuild": (OLD, holders("c", "cd", (2, 6), "earlier")),
    "unused repeated recovery": (OLD, holders("c", "c", (1, 4), "first", recoveries=2)),
    "repeated recovery with a later write": (holders("c", "cd", (2, 6), "first", recoveries=2), OLD),
    "one recovery against two": (holders("a", "a", (1, 5), "abc"), holders("c", "c", (1, 4), "first", recoveries=2)),
    "two recoveries": (holders("c", "c", (1, 6), "abc"), holders("ab", "ab", (1, 5), "abc")),
}


@pytest.mark.parametrize(("kept", "discarded"), CHOICES.values(), ids=CHOICES)
def test_choice_after_a_recovery(kept: list[Replica], discarded: list[Replica]) -> None:
    assert list(find_histories([*discarded, *kept], [])[0].holders) == kept


RECOVERED_TERM = 1_000_002
GUESSES = {
    "old majority with more writes": (holders("c", "c", (RECOVERED_TERM, 6), "abc"), holders("ab", "abc", (1, 500))),
    "old majority with fewer writes": (holders("c", "c", (RECOVERED_TERM, 60), "abc"), holders("ab", "abc", (1, 9))),
    "old server with a later leader": (holders("c", "c", (RECOVERED_TERM, 6), "abc"), holders("a", "abc", (2, 9))),
    "compaction since the recovery": (holders("ab", "abc", (2, 5)), COMPACTED),
    "unrelated clusters with writes": ([replica("a", "ab"), replica("b", "ab")], [replica("c", "c")]),
    **{
        name: CHOICES[name]
        for name in (
            "write since the recovery",
            "possible restore in a later term than a write",
            "compaction on both sides",
        )
    },
}


@pytest.mark.parametrize(("first", "second"), GUESSES.values(), ids=GUESSES)
def test_neither_history_replaces_one_that_may_have_other_writes(first: list[Replica], second: list[Replica]) -> None:
    one, other = find_histories([*first, *second], [])
    assert not one.replaces(other)
    assert not other.replaces(one)


@pytest.mark.parametrize("name", ["same writes", "unused recovery that lacks a write", "two recoveries"])
def test_history_with_every_write_replaces_the_other(name: str) -> None:
    kept, discarded = find_histories([*CHOICES[name][0], *CHOICES[name][1]], [])
    assert kept.replaces(discarded)


def test_recovery_replaces_the_minority_that_it_left_behind() -> None:
    kept, discarded = find_histories([*holders("c", "c", (RECOVERED_TERM, 9), "abc"), OLD[0]], [])
    assert kept.holders[0].name == "c"
    assert kept.replaces(discarded)


def test_removed_server_is_only_started_for_an_election_after_confirmation() -> None:
    """The disk of `b` is unknown, so the removal of `c` may be uncommitted."""
    before = replica("c", "abc").log
    after = replace(before, last_index=11, members=before.members[:2], removals={"c": REQUESTED})
    logs = {"a": replace(after, quorums=(dict.fromkeys("ab", ""),)), "b": None, "c": before}
    processes = tuple(
        LocalProcess(
            id=id,
            name=id,
            cluster="",
            running=False,
            paused=False,
            stop_reason="",
            api_address=f"http://{id}",
            raft_address=id,
            log=log,
        )
        for id, log in logs.items()
    )
    down = Observation(address="", source=Source.LISTED, at_s=0, reach=Reachability.REFUSED)
    seen = Round(observations=tuple(replace(down, address=one.api_address) for one in processes))
    diagnosis = diagnose(Survey(product="raftsim", rounds=(seen,), processes=processes))
    conditions = {step.target: step.condition for step in diagnosis.repair.steps if step.action}
    assert "you accept starting the removed server c" in conditions.pop("c")
    assert conditions == {"a": "", "b": ""}
    assert verdict_of(diagnosis).next.servers == ["a", "b"]


def test_stopped_product_asks_before_it_starts_servers_that_may_be_removed() -> None:
    down = {"cluster": "", "running": False, "paused": False, "stop_reason": ""}
    processes = tuple(
        LocalProcess(id=id, name=id, api_address=f"http://{id}", raft_address=id, was_removed=id == "c", **down)
        for id in "abc"
    )
    refused = Observation(address="", source=Source.LISTED, at_s=0, reach=Reachability.REFUSED)
    seen = Round(observations=tuple(replace(refused, address=one.api_address) for one in processes))
    step = verdict_of(diagnose(Survey(product="etcd", rounds=(seen,), processes=processes))).next
    assert step.servers == ["a", "b"]
    assert "was removed" in step.confirmation
