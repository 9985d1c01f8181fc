"""The model checker finds no violations or dead ends in Raft, and finds the shortest path to each injected bug.

Having no dead ends means that from every state, a leader can be elected and all servers can commit the same log.
"""

from functools import cache
from typing import Any

import pytest

from raftsim.bughunt.explore.action_text import describe_action
from raftsim.bughunt.explore.bounds import Bounds
from raftsim.bughunt.explore.dead_ends import GOALS, DeadEndExplorer
from raftsim.bughunt.explore.invariants import COMMITTED, OLD_COMMITTED, SOMETIMES, TWO_LEADERS
from raftsim.bughunt.explore.state_search import Explorer, Result
from tests.bughunt.explore.injected_bugs import Inject, figure_8, refusals_ignored, vote_kept_into_later_terms


@cache
def explore(**bounds: Any) -> Result:
    return Explorer(Bounds(**bounds)).run()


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
def test_raft_has_no_violations(bounds: dict[str, Any]) -> None:
    result = explore(**bounds)
    assert result.violation is None
    assert result.complete


@pytest.mark.integration
def test_two_terms_reach_every_coverage_event() -> None:
    result = explore(terms=2, entries=0, crashes=0)
    assert (result.violation, result.complete) == (None, True)
    assert result.seen.keys() == set(SOMETIMES)


@pytest.mark.exhaustive
@pytest.mark.soak
@pytest.mark.timeout(7200)
def test_short_runs_with_two_terms_one_entry_and_one_crash() -> None:
    """The search can't finish: at the default state limit, each level still adds more than a third to the states."""
    result = explore(terms=2, entries=1, crashes=1)
    assert result.violation is None
    assert result.depth >= 24


def test_exploration_is_deterministic() -> None:
    one = explore(terms=1, entries=1, crashes=0)
    other = Explorer(Bounds(terms=1, entries=1, crashes=0)).run()
    assert (one.states, one.steps, one.depth, one.seen) == (other.states, other.steps, other.depth, other.seen)


def test_states_that_differ_only_in_server_names_are_merged() -> None:
    """After the first timer has fired, three states differ only in the names of the servers."""
    explorer = Explorer(Bounds(terms=1, entries=0, crashes=0))
    first = explorer.worlds.initial()
    after = [explorer.worlds.successor(first, action) for action in explorer.worlds.actions(first)]
    fingerprints = {explorer.worlds.fingerprints.key_of(world.fingerprint) for world in after if world is not None}  # type: ignore[union-attr]
    assert (len(after), len(fingerprints)) == (3, 1)


def test_search_stops_at_the_state_limit() -> None:
    result = explore(terms=2, max_states=100)
    assert not result.complete
    assert result.states > 100


@pytest.mark.parametrize(
    ("bounds", "message"),
    [({"nodes": 0}, "nodes must be at least 1"), ({"nodes": 6}, "at most 5"), ({"crashes": -1}, "crashes")],
)
def test_invalid_bounds_are_rejected(bounds: dict[str, Any], message: str) -> None:
    with pytest.raises(ValueError, match=message):
        Bounds(**bounds)


@pytest.mark.integration
def test_four_servers_with_duplicates_have_no_violations() -> None:
    assert explore(terms=1, entries=0, crashes=0, nodes=4, duplicate=True, max_states=20_000).violation is None


@pytest.mark.integration
def test_events_are_recorded_at_their_minimum_depth() -> None:
    seen = explore(terms=2, entries=0, crashes=0).seen
    assert seen[COMMITTED] < seen[OLD_COMMITTED]
    assert seen[TWO_LEADERS] == 6  # two timers, two requests, two votes


ELECTION, COMMON_LOG = (goal.name for goal in GOALS)


@pytest.mark.integration
@pytest.mark.parametrize(
    "bounds",
    [
        {"terms": 2, "entries": 0, "crashes": 0},
        {"terms": 2, "entries": 1, "crashes": 1, "nodes": 2},
        {"terms": 2, "entries": 0, "crashes": 1, "drop": True, "nodes": 2},
    ],
)
@pytest.mark.sampled(3)
def test_raft_has_no_dead_end(bounds: dict[str, Any]) -> None:
    result = DeadEndExplorer(Bounds(**bounds)).run()
    assert (result.violation, result.complete) == (None, True)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("inject", "bounds", "goal", "steps"),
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
def test_dead_end_is_reported_with_the_shortest_path(
    inject: Inject, bounds: dict[str, Any], goal: str, steps: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    inject(monkeypatch)
    assert Explorer(Bounds(**bounds)).run().violation is None  # no invariant is violated
    mapper = DeadEndExplorer(Bounds(**bounds))
    result = mapper.run()
    assert result.violation is not None
    assert result.violation.invariant == goal
    assert not result.complete
    assert len(result.story) == steps
    assert all(describe_action(mapper.worlds, before, action) for before, action in result.story)


@pytest.mark.integration
def test_unexplored_state_is_not_a_dead_end() -> None:
    result = DeadEndExplorer(Bounds(terms=2, entries=0, crashes=0, max_states=3_000)).run()
    assert (result.violation, result.complete) == (None, False)


@pytest.mark.integration
def test_invariant_violation_takes_precedence_over_dead_ends(monkeypatch: pytest.MonkeyPatch) -> None:
    figure_8(monkeypatch)
    result = DeadEndExplorer(Bounds(terms=2, entries=0, crashes=0)).run()
    assert result.violation is not None
    assert result.violation.invariant == "commit of the own term"
