"""Majorities and joint majorities, checked by table and against their definition."""

from itertools import combinations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.raft.progress import Progress, voting_followers
from raftsim.raft.quorum import can_be_majority, committed_index, vote_result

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


def replies(values: st.SearchStrategy[object]) -> st.SearchStrategy[dict[str, object]]:
    """Generate replies from most servers, so that quorums are common. Server x is never a voter."""
    return st.builds(
        lambda by_id, silent: {id: value for id, value in by_id.items() if id not in silent},
        st.fixed_dictionaries(dict.fromkeys("abcdefgx", values)),
        st.sets(st.sampled_from("abcdefgx"), max_size=2),
    )


def majorities(half: list[str]) -> list[tuple[str, ...]]:
    return list(combinations(half, len(half) // 2 + 1))


@given(servers.filter(bool), servers, replies(st.integers(1, 9)))
def test_committed_index_matches_brute_force(voters: list[str], outgoing: list[str], acks: dict[str, int]) -> None:
    def held(index: int, half: list[str]) -> bool:
        return any(all(acks.get(id, 0) >= index for id in majority) for majority in majorities(half))

    halves = [half for half in (voters, outgoing) if half]
    assert committed_index(voters, outgoing, acks) == max(
        index for index in range(10) if all(held(index, half) for half in halves)
    )


@given(servers.filter(bool), servers, replies(st.integers(1, 9)))
def test_majority_precheck_never_misses_a_commit(voters: list[str], outgoing: list[str], acks: dict[str, int]) -> None:
    index = committed_index(voters, outgoing, acks)
    assert index is not None
    for commit in range(index):
        ahead = sum(ack > commit for id, ack in acks.items() if id != "a")  # a is the leader, and may be a non-voter
        assert can_be_majority(voters, ahead)


@given(servers.filter(bool), servers, replies(st.sampled_from([True, True, False])))
def test_vote_result_matches_brute_force(voters: list[str], outgoing: list[str], votes: dict[str, bool]) -> None:
    def wins(missing: bool) -> bool:
        halves = [half for half in (voters, outgoing) if half]
        return all(any(all(votes.get(id, missing) for id in m) for m in majorities(half)) for half in halves)

    expected = "won" if wins(missing=False) else "pending" if wins(missing=True) else "lost"
    assert vote_result(voters, outgoing, votes) == expected


def test_wiped_voter_is_excluded_from_quorum() -> None:
    followers = {id: Progress(1, 0.0) for id in "bcd"}
    assert [*voting_followers(followers)] == ["b", "c", "d"]
    followers["c"].lost_disk = True
    assert [*voting_followers(followers)] == ["b", "d"]
    assert [*followers] == ["b", "c", "d"]
