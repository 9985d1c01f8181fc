"""Section 6: majorities, and the functions that make one configuration of another (dissertation 4.1 to 4.3)."""

from __future__ import annotations

from dataclasses import replace
from itertools import chain, combinations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.raft.config import (
    LEARNER,
    REMOVE,
    VOTER,
    Change,
    Config,
    ConfigError,
    Server,
    check,
    enter_joint,
    initial,
    leave_joint,
    of,
    simple,
)
from raftsim.raft.progress import Progress, voting_followers
from raftsim.raft.quorum import can_be_majority, committed_index, vote_result
from tests.raft.members import add, listen, remove

# majorities and joint majorities, by table and against their definition

COMMITTED = [
    ("", None, {}, None),
    ("a", None, {}, 0),
    ("a", None, {"a": 7}, 7),
    ("ab", None, {"a": 7}, 0),
    ("ab", None, {"a": 7, "b": 5}, 5),
    ("abc", None, {"a": 7}, 0),
    ("abc", None, {"a": 7, "b": 5}, 5),
    ("abc", None, {"a": 7, "b": 5, "c": 6}, 6),
    ("abcd", None, {"a": 9, "b": 8}, 0),
    ("abcd", None, {"a": 9, "b": 8, "c": 7}, 7),
    ("abcd", None, {"a": 9, "b": 8, "c": 7, "d": 7}, 7),
    ("abcde", None, {"a": 9, "b": 8, "c": 7}, 7),
    ("abcde", None, {"a": 1, "b": 5, "c": 4, "d": 3, "e": 2}, 3),
    ("abcdef", None, {"a": 9, "b": 9, "c": 9}, 0),
    ("abcdef", None, {"a": 9, "b": 9, "c": 9, "d": 2}, 2),
    ("abcdefg", None, {"a": 9, "b": 8, "c": 7, "d": 6}, 6),
    ("abc", None, {"a": 1, "b": 1, "x": 9, "y": 9}, 1),  # servers that are no voters do not count
    ("abc", "", {"a": 3, "b": 3}, 3),
    ("abc", "abc", {"a": 3, "b": 2}, 2),
    ("abc", "cde", {"a": 9, "b": 9, "c": 9}, 0),  # only the new half
    ("cde", "abc", {"a": 9, "b": 9, "c": 9}, 0),  # only the old half
    ("abc", "cde", {"a": 9, "b": 8, "c": 7, "d": 6}, 6),
    ("ab", "c", {"a": 9, "b": 8, "c": 7}, 7),
    ("", "abc", {"a": 4, "b": 3}, 3),
]


@pytest.mark.parametrize(("voters", "outgoing", "acks", "index"), COMMITTED)
def test_committed_index(voters: str, outgoing: str | None, acks: dict[str, int], index: int | None) -> None:
    assert committed_index(voters, outgoing, acks) == index


VOTES = [
    ("", None, "", "", "won"),
    ("a", None, "", "", "pending"),
    ("a", None, "a", "", "won"),
    ("a", None, "", "a", "lost"),
    ("ab", None, "a", "", "pending"),
    ("ab", None, "ab", "", "won"),
    ("ab", None, "a", "b", "lost"),
    ("abc", None, "a", "", "pending"),
    ("abc", None, "a", "b", "pending"),
    ("abc", None, "ab", "", "won"),
    ("abc", None, "", "ab", "lost"),
    ("abcd", None, "ab", "", "pending"),
    ("abcd", None, "ab", "c", "pending"),
    ("abcd", None, "ab", "cd", "lost"),  # half is no majority
    ("abcd", None, "abc", "", "won"),
    ("abcde", None, "abc", "de", "won"),
    ("abcde", None, "ab", "cd", "pending"),
    ("abcde", None, "ab", "cde", "lost"),
    ("abcdef", None, "abc", "def", "lost"),
    ("abcdefg", None, "abcd", "efg", "won"),
    ("abc", None, "axy", "", "pending"),  # servers that are no voters have no vote
    ("abc", "cde", "abc", "", "pending"),
    ("abc", "cde", "abcd", "", "won"),
    ("abc", "cde", "abc", "de", "lost"),
    ("abc", "cde", "de", "ab", "lost"),
]


@pytest.mark.parametrize(("voters", "outgoing", "granted", "refused", "result"), VOTES)
def test_vote_result(voters: str, outgoing: str | None, granted: str, refused: str, result: str) -> None:
    votes = dict.fromkeys(granted, True) | dict.fromkeys(refused, False)
    assert vote_result(voters, outgoing, votes) == result


servers = st.lists(st.sampled_from("abcdefg"), unique=True)


def majorities(half: list[str]) -> list[tuple[str, ...]]:
    return list(combinations(half, len(half) // 2 + 1))


@given(servers.filter(bool), servers, st.dictionaries(st.sampled_from("abcdefgx"), st.integers(0, 9)))
def test_committed_index_is_the_highest_that_some_majority_of_each_half_holds(
    voters: list[str], outgoing: list[str], acks: dict[str, int]
) -> None:
    def held(index: int, half: list[str]) -> bool:
        return any(all(acks.get(id, 0) >= index for id in majority) for majority in majorities(half))

    halves = [half for half in (voters, outgoing) if half]
    assert committed_index(voters, outgoing, acks) == max(
        index for index in range(10) if all(held(index, half) for half in halves)
    )


@given(
    servers.filter(bool), servers, st.dictionaries(st.sampled_from("abcdefgx"), st.integers(0, 9)), st.integers(0, 9)
)
def test_no_commit_is_missed_by_counting_the_followers(
    voters: list[str], outgoing: list[str], acks: dict[str, int], commit: int
) -> None:
    ahead = sum(index > commit for id, index in acks.items() if id != "a")  # "a" leads, with a vote or without
    index = committed_index(voters, outgoing, acks)
    assert index is not None
    assert index <= commit or can_be_majority(voters, ahead)


@given(servers.filter(bool), servers, st.dictionaries(st.sampled_from("abcdefgx"), st.booleans()))
def test_a_vote_is_won_when_nothing_can_lose_it_and_lost_when_nothing_can_win_it(
    voters: list[str], outgoing: list[str], votes: dict[str, bool]
) -> None:
    def wins(missing: bool) -> bool:
        halves = [half for half in (voters, outgoing) if half]
        return all(any(all(votes.get(id, missing) for id in m) for m in majorities(half)) for half in halves)

    expected = "won" if wins(missing=False) else "pending" if wins(missing=True) else "lost"
    assert vote_result(voters, outgoing, votes) == expected


def test_a_voter_that_lost_its_disk_counts_in_no_quorum() -> None:
    followers = {id: Progress(1, 0.0) for id in "bcd"}
    assert [*voting_followers(followers)] == ["b", "c", "d"]
    followers["c"].lost_disk = True
    assert [*voting_followers(followers)] == ["b", "d"]
    assert [*followers] == ["b", "c", "d"]


ABC = of("a", "b", "c")
WITH_LEARNER = simple(ABC, [Change(LEARNER, "d", "d")])
JOINT = enter_joint(ABC, [Change(VOTER, "d", "d"), Change(LEARNER, "a"), Change(REMOVE, "b")])


GOOD = [
    (ABC, [], "abc", ""),
    (ABC, [add("d")], "abcd", ""),
    (ABC, [add("a")], "abc", ""),
    (ABC, [remove("b")], "ac", ""),
    (ABC, [remove("z")], "abc", ""),
    (ABC, [listen("d")], "abc", "d"),
    (ABC, [listen("d"), listen("e")], "abc", "de"),
    (ABC, [listen("a")], "bc", "a"),
    (ABC, [remove("a"), add("a")], "abc", ""),
    (WITH_LEARNER, [add("d")], "abcd", ""),
    (WITH_LEARNER, [remove("d")], "abc", ""),
    (WITH_LEARNER, [remove("d"), add("e")], "abce", ""),
]


@pytest.mark.parametrize(("config", "changes", "voters", "learners"), GOOD)
def test_simple_changes(config: Config, changes: list[Change], voters: str, learners: str) -> None:
    after = simple(config, changes)
    assert ("".join(after.voters), "".join(after.learners)) == (voters, learners)
    assert (after.outgoing, after.learners_next, after.auto_leave) == ((), (), False)
    assert set(after.members()) == {*voters, *learners}


BAD = [
    (ABC, [add("d"), add("e")], "more than one voter"),
    (ABC, [add("d"), remove("a")], "more than one voter"),
    (ABC, [remove("a"), remove("b")], "more than one voter"),
    (of("a"), [remove("a")], "no voter would remain"),
    (of("a"), [listen("a")], "no voter would remain"),
    (ABC, [Change(VOTER, "d")], "no address for the new server 'd'"),
    (ABC, [Change(LEARNER, "d")], "no address for the new server 'd'"),
    (ABC, [Change("promote", "a")], "unknown change 'promote'"),
    (JOINT, [remove("c")], "must be left"),
]


@pytest.mark.parametrize(("config", "changes", "words"), BAD)
def test_simple_changes_that_are_refused(config: Config, changes: list[Change], words: str) -> None:
    with pytest.raises(ConfigError, match=words):
        simple(config, changes)


def test_members_stand_in_order_of_addition_with_their_addresses() -> None:
    config = simple(initial([Server("b", "h:2"), Server("a", "h:1")]), [Change(VOTER, "0", "h:0")])
    assert config.members() == ("b", "a", "0")
    assert config.voters == ("0", "a", "b")
    assert [config.address(id) for id in ("b", "a", "0", "z")] == ["h:2", "h:1", "h:0", None]


def test_a_joint_change_demotes_only_when_it_is_left() -> None:
    assert (JOINT.voters, JOINT.outgoing) == (("c", "d"), ("a", "b", "c"))
    assert (JOINT.learners, JOINT.learners_next, JOINT.auto_leave) == ((), ("a",), True)
    assert all(JOINT.is_voter(id) for id in "abcd")
    after = leave_joint(JOINT)
    assert after == Config(("c", "d"), (), ("a",), (), servers=tuple(Server(id, id) for id in "acd"))
    assert not after.is_voter("a")


def test_a_demotion_may_be_taken_back_in_the_same_change() -> None:
    joint = enter_joint(ABC, [listen("a"), add("a")], auto_leave=False)
    assert (joint.voters, joint.learners_next) == (("a", "b", "c"), ())
    assert leave_joint(joint) == ABC


def test_joint_changes_that_are_refused() -> None:
    with pytest.raises(ConfigError, match="joint already"):
        enter_joint(JOINT, [add("e")])
    with pytest.raises(ConfigError, match="without voters"):
        enter_joint(Config(), [add("a")])
    with pytest.raises(ConfigError, match="no voter would remain"):
        enter_joint(ABC, [remove("a"), remove("b"), remove("c")])
    with pytest.raises(ConfigError, match="not joint"):
        leave_joint(ABC)


BROKEN = [
    replace(WITH_LEARNER, learners=("a", "d")),
    replace(JOINT, learners=("a",)),
    replace(JOINT, learners_next=("z",)),
    replace(JOINT, learners_next=("c",)),
    replace(ABC, learners_next=("a",)),
    replace(ABC, auto_leave=True),
    replace(ABC, voters=("a", "b")),
    replace(ABC, voters=("a", "b", "c", "d")),
    replace(ABC, voters=("c", "b", "a")),
    replace(ABC, servers=(*ABC.servers, Server("a", "again"))),
]


@pytest.mark.parametrize("config", BROKEN)
def test_a_broken_configuration_is_never_accepted(config: Config) -> None:
    with pytest.raises(ConfigError):
        check(config)


@pytest.mark.parametrize(
    "config",
    [
        replace(ABC, voters=("a", "a", "b", "c")),
        replace(JOINT, outgoing=("a", "a", "b", "c")),
        replace(enter_joint(ABC, [listen("a"), listen("b")]), learners_next=("b", "a")),
    ],
)
def test_nobody_votes_twice(config: Config) -> None:
    """If a voter could be listed twice, it would count twice, and a minority could make a majority."""
    with pytest.raises(ConfigError):
        check(config)


# properties

ids = st.sampled_from("abcde")
changes = st.lists(st.builds(Change, st.sampled_from([VOTER, LEARNER, REMOVE]), ids, st.just("host:1")), max_size=3)
steps = st.tuples(st.sampled_from(["simple", "enter", "leave"]), changes)


def take(config: Config, step: tuple[str, list[Change]]) -> Config:
    kind, wanted = step
    if kind == "simple":
        return simple(config, wanted)
    return enter_joint(config, wanted) if kind == "enter" else leave_joint(config)


def quorums(config: Config) -> list[set[str]]:
    """Every set of servers that is a quorum by definition."""
    everybody = sorted({*config.voters, *config.outgoing})
    subsets = chain.from_iterable(combinations(everybody, size) for size in range(len(everybody) + 1))
    halves = [set(config.voters), *([set(config.outgoing)] if config.outgoing else [])]
    return [set(chosen) for chosen in subsets if all(2 * len(half & set(chosen)) > len(half) for half in halves)]


def assert_well_formed(config: Config) -> None:
    voters, outgoing, learners = set(config.voters), set(config.outgoing), set(config.learners)
    assert voters
    assert not learners & (voters | outgoing)
    assert set(config.learners_next) <= outgoing - voters
    assert sorted(config.members()) == sorted(voters | outgoing | learners)
    for group in (config.voters, config.outgoing, config.learners, config.learners_next):
        assert list(group) == sorted(set(group))


@given(st.lists(steps, max_size=12))
def test_any_sequence_of_changes_keeps_the_invariants_and_consecutive_quorums_meet(
    sequence: list[tuple[str, list[Change]]],
) -> None:
    config = of("a", "b", "c")
    for step in sequence:
        try:
            after = take(config, step)
        except ConfigError:
            continue
        assert_well_formed(after)
        assert all(old & new for old in quorums(config) for new in quorums(after)), (config, after)
        config = after
