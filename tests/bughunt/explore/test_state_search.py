"""The model checker finds no violation and no dead end in Raft, and the shortest path to each planted bug.

No dead end: from every state, a leader can be elected and all servers can commit the same log.
"""

from functools import cache
from typing import Any

import pytest

from raftsim.bughunt.explore.action_text import sentence
from raftsim.bughunt.explore.bounds import Bounds
from raftsim.bughunt.explore.dead_ends import GOALS, Mapper
from raftsim.bughunt.explore.invariants import COMMITTED, OLD_COMMITTED, SOMETIMES, TWO_LEADERS
from raftsim.bughunt.explore.state_search import Explorer, Result
from tests.bughunt.explore.planted import PLANTED, Plant, figure_8, refusals_ignored, vote_kept_into_later_terms


@cache
def explore(**bounds: Any) -> Result:
    return Explorer(Bounds(**bounds)).run()


@pytest.mark.slow
@pytest.mark.parametrize(
    "bounds",
    [
        {"terms": 1, "entries": 1, "crashes": 0},
        {"terms": 1, "entries": 0, "crashes": 1},
        {"terms": 1, "entries": 0, "crashes": 0, "drop": True},
        {"terms": 1, "entries": 0, "crashes": 0, "duplicate": True},
        {"terms": 1, "entries": 0, "crashes": 0, "inflight": 2},
        {"nodes": 1, "terms": 2, "entries": 2, "crashes": 2},
        {"nodes": 2, "terms": 2, "entries": 1, "crashes": 1},
    ],
)
def test_raft_violates_nothing(bounds: dict[str, Any]) -> None:
    result = explore(**bounds)
    assert result.violation is None
    assert result.complete


@pytest.mark.slow
def test_two_terms_show_all_that_should_happen_sometimes() -> None:
    result = explore(terms=2, entries=0, crashes=0)
    assert (result.violation, result.complete) == (None, True)
    assert result.seen.keys() == set(SOMETIMES)


@pytest.mark.soak
@pytest.mark.timeout(7200)
def test_three_servers_two_terms_one_entry_one_crash() -> None:
    result = explore(terms=2, entries=1, crashes=1, max_states=100_000_000)
    assert (result.violation, result.complete) == (None, True)


@pytest.mark.slow
def test_the_same_exploration_again_is_the_same() -> None:
    one = explore(terms=1, entries=1, crashes=0)
    other = Explorer(Bounds(terms=1, entries=1, crashes=0)).run()
    assert (one.states, one.steps, one.depth, one.seen) == (other.states, other.steps, other.depth, other.seen)


def test_states_that_differ_by_names_alone_are_one() -> None:
    """After the first timer has fired, three states differ only in the names of the servers."""
    explorer = Explorer(Bounds(terms=1, entries=0, crashes=0))
    first = explorer.worlds.initial()
    after = [explorer.worlds.successor(first, action) for action in explorer.worlds.actions(first)]
    fingerprints = {explorer.worlds.fingerprints.key_of(world.fingerprint) for world in after if world is not None}  # type: ignore[union-attr]
    assert (len(after), len(fingerprints)) == (3, 1)


def test_beyond_the_limit_it_gives_up() -> None:
    result = explore(terms=2, max_states=100)
    assert not result.complete
    assert result.states > 100


@pytest.mark.parametrize(
    ("bounds", "complaint"),
    [({"nodes": 0}, "nodes must be at least 1"), ({"nodes": 6}, "at most 5"), ({"crashes": -1}, "crashes")],
)
def test_bounds_that_make_no_sense_are_refused(bounds: dict[str, Any], complaint: str) -> None:
    with pytest.raises(ValueError, match=complaint):
        Bounds(**bounds)


@pytest.mark.slow
@pytest.mark.parametrize(("plant", "bounds", "invariant"), PLANTED)
def test_a_planted_bug_is_found(
    plant: Plant, bounds: dict[str, Any], invariant: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    plant(monkeypatch)
    explorer = Explorer(Bounds(**bounds))
    result = explorer.run()
    assert result.violation is not None
    assert result.violation.invariant == invariant
    told = [sentence(explorer.worlds, before, action) for before, action in result.story]
    assert len(told) == result.depth
    assert all(told)


@pytest.mark.slow
def test_without_the_planted_bugs_the_same_bounds_hold() -> None:
    assert explore(terms=1, entries=0, crashes=1).violation is None
    assert explore(terms=1, entries=0, crashes=0, nodes=4, duplicate=True, max_states=20_000).violation is None


@pytest.mark.slow
def test_what_was_seen_has_the_least_depth() -> None:
    seen = explore(terms=2, entries=0, crashes=0).seen
    assert seen[COMMITTED] < seen[OLD_COMMITTED]
    assert seen[TWO_LEADERS] == 6  # two timers, two requests, two votes


ELECTION, COMMON_LOG = (goal.name for goal in GOALS)


@pytest.mark.slow
@pytest.mark.parametrize(
    "bounds",
    [
        {"terms": 2, "entries": 0, "crashes": 0},
        {"terms": 2, "entries": 1, "crashes": 1, "nodes": 2},
        {"terms": 2, "entries": 0, "crashes": 1, "drop": True, "nodes": 2},
    ],
)
def test_raft_has_no_dead_end(bounds: dict[str, Any]) -> None:
    result = Mapper(Bounds(**bounds)).run()
    assert (result.violation, result.complete) == (None, True)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("plant", "bounds", "goal", "steps"),
    [
        (
            vote_kept_into_later_terms,
            {"terms": 2, "entries": 0, "crashes": 0},
            ELECTION,
            3,
        ),  # three timers fire, and all messages are lost
        (refusals_ignored, {"terms": 2, "entries": 0, "crashes": 1, "nodes": 2}, COMMON_LOG, 4),
    ],
)
def test_a_dead_end_is_found_with_the_shortest_way_there(
    plant: Plant, bounds: dict[str, Any], goal: str, steps: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    plant(monkeypatch)
    assert Explorer(Bounds(**bounds)).run().violation is None  # it breaks no invariant
    mapper = Mapper(Bounds(**bounds))
    result = mapper.run()
    assert result.violation is not None
    assert result.violation.invariant == goal
    assert not result.complete
    assert len(result.story) == steps
    assert all(sentence(mapper.worlds, before, action) for before, action in result.story)


def test_what_was_not_explored_is_no_dead_end() -> None:
    result = Mapper(Bounds(terms=2, entries=0, crashes=0, max_states=3_000)).run()
    assert (result.violation, result.complete) == (None, False)


def test_an_invariant_comes_first(monkeypatch: pytest.MonkeyPatch) -> None:
    figure_8(monkeypatch)
    result = Mapper(Bounds(terms=2, entries=0, crashes=0)).run()
    assert result.violation is not None
    assert result.violation.invariant == "commit of the own term"
