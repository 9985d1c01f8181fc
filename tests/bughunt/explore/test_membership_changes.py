"""`explore` covers removals, additions, and rollbacks, and the simulator can repeat each path that it finds."""

import json
from contextlib import closing
from random import Random

import pytest

from raftsim.bughunt.explore import membership_events as events
from raftsim.bughunt.explore.bounds import Bounds
from raftsim.bughunt.explore.cluster_states import (
    NON_VOTER_TIMEOUTS,
    OTHER_FIRST_TERMS,
    StateSpace,
    World,
)
from raftsim.bughunt.explore.counterexample import as_scenario
from raftsim.bughunt.explore.dead_ends import DeadEndExplorer
from raftsim.bughunt.explore.invariants import Violation
from raftsim.bughunt.explore.server_transitions import CRASH, ROLLBACK, TIMEOUT
from raftsim.bughunt.explore.state_hash import freeze_server
from raftsim.bughunt.explore.state_search import Explorer
from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.run_with_mutant import MutatedPackage, runner_in
from raftsim.cli.main import main
from raftsim.raft.raft import Raft
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.scenario.language.load import parse
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import PASS, VIOLATED
from tests.bughunt.explore.test_mutants import WITH_CHANGES

pytestmark = pytest.mark.integration

SOAK = [pytest.mark.soak, pytest.mark.timeout(1800)]
QUIET = {"entries": 0, "crashes": 0}
ADDITION = {"nodes": 2, "spares": 1, "terms": 1, "changes": 2, "elected": True}


@pytest.mark.parametrize(
    ("bounds", "situations"),
    [
        ({"changes": 1, "elected": True}, {*events.WITH_CHANGES} - {events.REMOVAL_ROLLED_BACK}),
        ({"terms": 1, "changes": 2, "elected": True}, {events.REMOVAL_ROLLED_BACK}),
        (ADDITION, {events.ADDED, events.PROMOTED}),
        ({"nodes": 1, "spares": 1, "terms": 1, "changes": 3}, {events.PROMOTION_ROLLED_BACK}),
        ({"nodes": 1, "spares": 1, "changes": 2}, {events.SPARE_ELECTED}),
        pytest.param({"changes": 2, "elected": True}, {*events.WITH_CHANGES}, marks=SOAK),
        pytest.param({"changes": 1}, {*events.WITH_CHANGES} - {events.REMOVAL_ROLLED_BACK}, marks=SOAK),
    ],
)
def test_changes_violate_nothing(bounds, situations):
    result = Explorer(Bounds(**QUIET | bounds)).run()
    assert (result.violation, result.complete) == (None, True)
    assert result.seen.keys() >= situations


@pytest.mark.parametrize("bounds", [{"nodes": 2, "changes": 1, "crashes": 1}, {"nodes": 1, "spares": 1, "changes": 2}])
def test_changes_lead_to_no_dead_end(bounds):
    result = DeadEndExplorer(Bounds(**QUIET | bounds, elected=True)).run()
    assert (result.violation, result.complete) == (None, True)


@pytest.mark.parametrize("elected", [True, False], ids=["elected", "cold"])
@pytest.mark.parametrize("id", WITH_CHANGES)
@pytest.mark.sampled(3)
def test_counterexample_fails_only_with_its_mutant(id, elected):
    bounds, invariant = WITH_CHANGES[id]
    is_dead_end = CATALOGUE[id].failed_check == "liveness"
    with closing(MutatedPackage(id)) as package:
        module = package.module("bughunt.explore.dead_ends")
        search = module.DeadEndExplorer if is_dead_end else module.Explorer
        explorer = search(module.Bounds(**bounds, elected=elected))
        result = explorer.run()
        assert result.violation.invariant == invariant
        text = package.module("bughunt.explore.counterexample").as_scenario(
            explorer.worlds, result.story, result.violation, explorer.goal.condition if is_dead_end else ""
        )
        scenario = parse(text, "x.yaml")
        report = runner_in(package)(scenario, 0, lambda _: None)
    assert report.verdict == VIOLATED
    assert report.reason.startswith("until" if is_dead_end else f"invariant {CATALOGUE[id].failed_check}")
    assert run_simulated(scenario, 0, lambda _: None).verdict == PASS


def random_path(worlds, rng):
    """Return up to 30 steps and the final state. Disruptions are rare, so that most paths get to make changes."""
    world, path = worlds.initial(), []
    for _ in range(30):
        steps = [(action, worlds.successor(world, action)) for action in worlds.actions(world)]
        steps = [(action, after) for action, after in steps if after is not None]
        if not steps:
            break
        weights = [{TIMEOUT: 0.03, CRASH: 0.1, REMOVE: 0.1, VOTER: 5}.get(action.kind, 1) for action, _ in steps]
        ((action, after),) = rng.choices(steps, weights)
        assert isinstance(after, World), after
        path.append((world, action))
        world = after
    return path, world


@pytest.mark.parametrize(
    ("bounds", "actions"),
    [
        ({"entries": 1, "crashes": 0, "changes": 2, "elected": True}, {REMOVE, ROLLBACK}),
        ({"spares": 1, "entries": 0, "crashes": 0, "changes": 2, "elected": True}, {LEARNER, VOTER}),
        ({"entries": 0, "crashes": 1, "changes": 1}, {REMOVE, CRASH}),
    ],
)
def test_simulator_reaches_the_same_state_as_a_path(bounds, actions):
    """These bounds exclude the two cases that depend on time: a change after a rollback, and a sole voter's restart."""
    space = StateSpace(Bounds(**bounds))
    kinds = set()
    for seed in range(12):
        path, world = random_path(space, Random(seed))
        kinds.update(action.kind for _, action in path)
        text = as_scenario(space, path, Violation("", "")).replace('violates: ""', "require_effects: false")
        for name, server in zip(space.names, space.summaries(world), strict=True):
            state = f"role: {server.role}, term: {server.term}, last_index: {len(server.log)}"
            text += f"  - until: {{node: {name}, {state}, committed: {server.commit}}}\n    within: 1ms\n"
        report = run_simulated(parse(text, "x.yaml"), 0, lambda _: None)
        assert report.verdict == PASS, (seed, report.reason)
    assert kinds >= actions


def test_non_voter_that_has_caught_up_is_a_different_state(monkeypatch):
    leaders = []
    change = Raft.change
    monkeypatch.setattr(Raft, "change", lambda raft, *args: (change(raft, *args), leaders.append(raft)))
    worlds = StateSpace(Bounds(**QUIET | ADDITION))
    assert LEARNER in {action.kind for action in worlds.actions(worlds.initial())}
    leader = leaders[-1]
    before = freeze_server(leader)
    leader.progress["n3"].catch_up.last_was_short = True
    assert freeze_server(leader) != before


@pytest.mark.parametrize(("reduced", "fires"), [(True, False), (False, True)])
def test_only_a_full_search_fires_the_timer_of_a_removed_server(reduced, fires):
    explorer = Explorer(Bounds(**QUIET, nodes=2, terms=1, changes=1, elected=True), reduced=reduced)
    worlds, kinds = explorer.worlds, set()
    actions = worlds.actions
    worlds.actions = lambda world: (kinds.update(action.kind for action in actions(world)), actions(world))[1]
    assert explorer.run().complete
    assert (TIMEOUT in kinds) == fires
    assert (NON_VOTER_TIMEOUTS in worlds.skipped) != fires


@pytest.mark.parametrize(
    ("options", "skipped"),
    [
        ([], []),
        (["-changes=1"], [NON_VOTER_TIMEOUTS]),
        (["-changes=1", "-full"], []),
        (["-changes=1", "-elected"], [OTHER_FIRST_TERMS, NON_VOTER_TIMEOUTS]),
    ],
)
def test_pass_lists_the_runs_that_it_skipped(options, skipped, capsys):
    command = ["explore", "-nodes=2", "-terms=1", "-entries=0", *options]
    assert main(command) == 0
    output = " ".join(capsys.readouterr().out.split())
    assert all(f"skipped {runs}" in output for runs in skipped)
    assert output.endswith("within the bounds") == (not skipped)
    assert main([*command, "-json"]) == 0
    assert json.loads(capsys.readouterr().out).get("Skipped", []) == skipped


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (["-changes=-1"], "-changes must be at least 0"),
        (["-spares=1"], "-changes must be at least 1"),
        (["-changes=1000000000", "-max-states=100"], "-changes is too large"),
        (["-entries=40", "-crashes=30"], "-entries is too large"),
        (["-spares=3", "-changes=1"], "-spares must be at most 2"),
    ],
)
def test_invalid_bounds_are_rejected(options, message, capsys):
    assert main(["explore", *options]) == 2
    assert message in capsys.readouterr().err


def test_violation_in_the_first_election_is_reported_from_an_elected_start(monkeypatch):
    monkeypatch.setattr(Raft, "lead", lambda *_: 1 // 0)
    assert Explorer(Bounds(**QUIET, elected=True)).run().violation.invariant == "no exception"
