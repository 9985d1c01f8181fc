"""The scenario for the path to a violation fails with the injected bug and passes without it."""

from collections.abc import Callable
from typing import Any

import pytest

from raftsim.bughunt.explore.bounds import Bounds
from raftsim.bughunt.explore.cluster_states import DELIVER, Action, StateSpace, World
from raftsim.bughunt.explore.counterexample import InexpressiblePath, as_scenario
from raftsim.bughunt.explore.dead_ends import DeadEndExplorer
from raftsim.bughunt.explore.invariants import Violation
from raftsim.bughunt.explore.server_transitions import TIMEOUT
from raftsim.bughunt.explore.state_search import Explorer
from raftsim.check.commitment import CommitQuorum, Durability
from raftsim.check.elections import ElectionSafety, LeaderCompleteness
from raftsim.raft.messages import Vote
from raftsim.scenario.language.load import parse
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import PASS, VIOLATED, Report
from tests.bughunt.explore.injected_bugs import (
    BUGS,
    Inject,
    any_log_will_do,
    figure_8,
    refusals_ignored,
    vote_forgotten,
    vote_kept_into_later_terms,
    vote_not_durable,
    votes_counted_not_voters,
)

pytestmark = pytest.mark.integration


CHECKERS: dict[str, type[Any]] = {  # model checker invariant -> the equivalent trace checker
    "commit of the own term": CommitQuorum,
    "election safety": ElectionSafety,
    "leader completeness": LeaderCompleteness,
}
FIRST: dict[Inject, str] = {  # the invariant reported first with all checkers enabled, which is often the root cause
    figure_8: "commit quorum",
    vote_not_durable: "durable before send",
    vote_forgotten: "one vote per term",
    any_log_will_do: "up-to-date votes",
    votes_counted_not_voters: "voters only",
}


def counterexample_for(bounds: dict[str, Any]) -> str:
    explorer = Explorer(Bounds(**bounds))
    result = explorer.run()
    assert result.violation is not None
    return as_scenario(explorer.worlds, result.story, result.violation)


def play(text: str, seed: int = 7) -> Report:
    return run_simulated(parse(text, "x.yaml"), seed, lambda _: None)


@pytest.mark.parametrize(("inject", "bounds", "invariant"), BUGS)
def test_counterexample_fails_only_with_the_bug(
    inject: Inject, bounds: dict[str, Any], invariant: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as patch:
        inject(patch)
        text = counterexample_for(bounds)
        found = play(text)
        assert (found.verdict, found.reason.split(",")[0]) == (VIOLATED, f"invariant {FIRST[inject]}")
        patch.setattr("raftsim.sim.world.INVARIANTS", (CHECKERS[invariant], Durability))
        found = play(text)
        assert (found.verdict, found.reason.split(",")[0]) == (VIOLATED, f"invariant {CHECKERS[invariant].name}")
    for seed in range(3):
        assert play(text, seed).verdict == PASS


@pytest.mark.parametrize(
    ("inject", "bounds", "condition"),
    [
        (vote_kept_into_later_terms, {"terms": 2, "entries": 0, "crashes": 0}, "{leader: one}"),
        (refusals_ignored, {"terms": 2, "entries": 0, "crashes": 1, "nodes": 2}, "{converged: true}"),
    ],
)
def test_dead_end_reproduces_in_the_simulator(
    inject: Inject, bounds: dict[str, Any], condition: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as patch:
        inject(patch)
        explorer = DeadEndExplorer(Bounds(**bounds))
        result = explorer.run()
        assert result.violation is not None
        assert explorer.goal is not None
        text = as_scenario(explorer.worlds, result.story, result.violation, explorer.goal.condition)
        found = play(text)
        assert (found.verdict, found.reason.split(" timed out")[0]) == (VIOLATED, f"until {condition}")
    assert play(text).verdict == PASS


def scenario_for_path(*actions: Callable[[StateSpace, World], Action], **bounds: Any) -> str:
    """Return the scenario for a handpicked path."""
    worlds = StateSpace(Bounds(**bounds))
    story, world = [], worlds.initial()
    for choose in actions:
        action = choose(worlds, world)
        story.append((world, action))
        after = worlds.successor(world, action)
        assert isinstance(after, World)
        world = after
    return as_scenario(worlds, story, Violation("election safety", ""))


def times_out(position: int) -> Callable[[StateSpace, World], Action]:
    return lambda worlds, world: next(
        action for action in worlds.actions(world) if (action.kind, action.position) == (TIMEOUT, position)
    )


def receives(kind: type[Any], term: int) -> Callable[[StateSpace, World], Action]:
    def choose(worlds: StateSpace, world: World) -> Action:
        for action in worlds.actions(world):
            message = worlds.table.messages[action.message] if action.kind == DELIVER else None
            if isinstance(message, kind) and message.term == term:
                return action
        raise AssertionError("no matching message")

    return choose


def test_link_with_two_messages_can_deliver_either_one() -> None:
    newest = scenario_for_path(
        times_out(0), times_out(0), receives(Vote, 2), receives(Vote, 1), nodes=2, terms=2, inflight=2
    )
    assert newest.count("which: newest") == 1
    assert play(newest).verdict == PASS


def test_delivering_the_middle_of_three_messages_cannot_be_expressed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(StateSpace, "_is_idle", lambda *_: False)
    path = [times_out(0)] * 3 + [receives(Vote, 2), receives(Vote, 1), receives(Vote, 3)]
    with pytest.raises(InexpressiblePath, match="from n1 to n2"):
        scenario_for_path(*path, nodes=2, terms=3, inflight=3)
