"""Tests for configuration transitions (paper section 6; dissertation 4.1 to 4.3)."""

from dataclasses import replace
from itertools import chain, combinations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.check.membership import overlap
from raftsim.raft.config import (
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
from raftsim.raft.roles import LEARNER, MOVE, REMOVE, VOTER
from tests.raft.members import add, listen, remove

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
    (of("a"), [remove("a")], "no voters would remain"),
    (of("a"), [listen("a")], "no voters would remain"),
    (ABC, [Change(VOTER, "d")], "new server 'd' has no address"),
    (ABC, [Change(LEARNER, "d")], "new server 'd' has no address"),
    (ABC, [Change("promote", "a")], "unknown change type 'promote'"),
    (JOINT, [remove("c")], "can't apply a simple change"),
    (ABC, [Change("witness", "a")], "unknown change type 'witness'"),
    (ABC, [Change("add", "a")], "unknown change type 'add'"),
    (ABC, [Change(MOVE, "d", "h:4")], "can't move 'd'"),
    (ABC, [Change(MOVE, "a")], "can't move 'a'"),
]


@pytest.mark.parametrize(("config", "changes", "words"), BAD)
def test_invalid_simple_changes_are_rejected(config: Config, changes: list[Change], words: str) -> None:
    with pytest.raises(ConfigError, match=words):
        simple(config, changes)


def test_members_keep_their_insertion_order_and_addresses() -> None:
    config = simple(initial([Server("b", "h:2"), Server("a", "h:1")]), [Change(VOTER, "0", "h:0")])
    assert config.members() == ("b", "a", "0")
    assert config.voters == ("0", "a", "b")
    assert [config.address(id) for id in ("b", "a", "0", "z")] == ["h:2", "h:1", "h:0", None]


def test_joint_change_demotes_only_when_it_ends() -> None:
    assert (JOINT.voters, JOINT.outgoing) == (("c", "d"), ("a", "b", "c"))
    assert (JOINT.learners, JOINT.learners_next, JOINT.auto_leave) == ((), ("a",), True)
    assert all(JOINT.is_voter(id) for id in "abcd")
    after = leave_joint(JOINT)
    assert after == Config(("c", "d"), (), ("a",), (), servers=tuple(Server(id, id) for id in "acd"))
    assert not after.is_voter("a")


def test_demotion_can_be_undone_in_the_same_change() -> None:
    joint = enter_joint(ABC, [listen("a"), add("a")], auto_leave=False)
    assert (joint.voters, joint.learners_next) == (("a", "b", "c"), ())
    assert leave_joint(joint) == ABC


def test_invalid_joint_changes_are_rejected() -> None:
    with pytest.raises(ConfigError, match="already joint"):
        enter_joint(JOINT, [add("e")])
    with pytest.raises(ConfigError, match="with no voters"):
        enter_joint(Config(), [add("a")])
    with pytest.raises(ConfigError, match="no voters would remain"):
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
    replace(enter_joint(ABC, [listen("a"), listen("b")]), learners_next=("b", "a")),
    # A duplicate voter would count twice, so a minority could pass for a majority.
    replace(ABC, voters=("a", "a", "b", "c")),
    replace(JOINT, outgoing=("a", "a", "b", "c")),
    replace(WITH_LEARNER, returning=("a",)),
    replace(WITH_LEARNER, returning=("d", "d")),
]


@pytest.mark.parametrize("config", BROKEN)
def test_invalid_configuration_is_never_accepted(config: Config) -> None:
    with pytest.raises(ConfigError):
        check(config)


def test_move_changes_only_the_address() -> None:
    before = simple(ABC, [Change(VOTER, "d", "d", incarnation=7), Change(LEARNER, "e", "e", returning=True)])
    after = simple(before, [Change(MOVE, "d", "h:4"), Change(MOVE, "e", "h:5")])
    assert after == replace(before, servers=(*ABC.servers, Server("d", "h:4", 7), Server("e", "h:5")))


def test_vote_belongs_to_one_incarnation() -> None:
    config = simple(of("a", "c"), [Change(VOTER, "b", "b", incarnation=7000)])
    assert [config.incarnation(id) for id in "abcz"] == [0, 7000, 0, 0]
    assert [number for number in range(6999, 7002) if config.has_vote("b", number)] == [7000]
    assert not WITH_LEARNER.has_vote("d", 0)


def test_incarnation_is_recorded_only_on_promotion() -> None:
    promotion = Change(VOTER, "a", incarnation=7)
    assert simple(ABC, [promotion]) == ABC
    assert enter_joint(ABC, [listen("a"), promotion]).incarnation("a") == 0
    assert simple(ABC, [Change(LEARNER, "d", "d", incarnation=7)]) == WITH_LEARNER


@pytest.mark.parametrize("change", [add("a"), listen("a"), remove("a")])
def test_returning_flag_lasts_until_the_servers_next_change(change: Change) -> None:
    config = leave_joint(enter_joint(ABC, [Change(LEARNER, id, returning=True) for id in "ab"]))
    assert config.returning == ("a", "b")
    assert simple(config, [change]).returning == ("b",)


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
    """Return every set of servers that meets the definition of a quorum."""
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
def test_consecutive_configurations_are_valid_and_quorums_overlap(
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


def test_checker_treats_another_disk_as_another_voter():
    before = of("a", "b", "c")
    assert overlap(before, before)
    assert not overlap(before, replace(before, servers=(*before.servers[:2], Server("c", "c", incarnation=7))))
