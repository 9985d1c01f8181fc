"""A failing swarm seed shrinks to a scenario or plan that fails the same way, and only because of the bug."""

import json
from dataclasses import replace
from unittest.mock import Mock

import pytest

from raftsim.bughunt.mutants.run_with_mutant import package
from raftsim.bughunt.plans.plan_file import parse_plan, plan_text
from raftsim.bughunt.shrink.budget import Budget
from raftsim.bughunt.shrink.candidate_runner import CandidateRunner
from raftsim.bughunt.shrink.plan_shrinker import PlanShrinker
from raftsim.bughunt.shrink.shrink_subject import shrink_subject
from raftsim.bughunt.shrink.shrink_swarm import SwarmFailure
from raftsim.bughunt.shrink.shrinker import DoesNotFail
from raftsim.bughunt.swarm import swarm_run
from raftsim.bughunt.swarm.storm import STORM_ACTIONS, Storm
from raftsim.bughunt.sweep.seed_result import FAILED, PASS
from raftsim.bughunt.sweep.subjects import EXCEPTION, Swarm
from raftsim.cli.main import main

FIRST_SEEDS = {"no-opening-entry": 4, "retry-applied-twice": 11}  # Earlier failures are slower to shrink.


def first_failure(swarm, check=None):
    seeds = range(FIRST_SEEDS.get(swarm.mutant, 0), 100)
    failures = (result for result in map(swarm.run, seeds) if result.verdict == FAILED)
    return next(result for result in failures if check in (None, result.failed_check))


def shrunk_plan(swarm, seed):
    """Shrink a seed's plan file, which always produces another plan."""
    saved = parse_plan(plan_text(swarm.plan(seed), "plan.yaml"), "plan.yaml")
    result = shrink_subject(replace(swarm, saved=saved), seed, "", Budget(300), show=lambda _: None, hint=pytest.fail)
    return parse_plan(result.text, "").plan


def shrink_first_failure(mutant, file, check=None):
    seed = first_failure(Swarm(4.0, mutant), check).seed
    options = [f"-seed={seed}", "-storm=4s", f"-mutant={mutant}", "-budget=40", "-json", f"-o={file}"]
    return main(["shrink", "swarm", *options])


@pytest.mark.integration
@pytest.mark.parametrize(
    ("mutant", "failed_check"),
    [
        ("count-own-unsynced", "storage rules"),
        ("any-log-gets-the-vote", "election rules"),
        ("learners-count", "commit quorum"),
        ("no-opening-entry", "liveness"),
    ],
)
@pytest.mark.sampled(2)
def test_swarm_failure_becomes_a_scenario(mutant, failed_check, tmp_path, capsys, monkeypatch):
    if failed_check == "liveness":  # A rule would end the run long before the repair.
        monkeypatch.setattr(package(mutant).module("bughunt.swarm.swarm_run"), "stop_at_broken_rule", Mock())
    file = tmp_path / "small.yaml"
    assert shrink_first_failure(mutant, file, "convergence" if failed_check == "liveness" else failed_check) == 0
    seed = json.loads(capsys.readouterr().out)["seed"]
    text = file.read_text(encoding="utf-8")
    assert CandidateRunner(mutant).run(text, seed).failed_check == failed_check
    assert CandidateRunner().run(text, seed).failed_check != failed_check
    assert main(["show", str(file)]) == 0


@pytest.mark.integration
def test_interrupted_shrink_still_writes_a_scenario(tmp_path, monkeypatch):
    monkeypatch.setattr(PlanShrinker, "_shorten_gaps", Mock(side_effect=KeyboardInterrupt))
    assert shrink_first_failure("learners-count", tmp_path / "small.yaml", "commit quorum") == 130
    assert main(["show", str(tmp_path / "small.yaml")]) == 0


def test_failure_without_a_scenario_is_written_as_a_plan(monkeypatch, capsys):
    monkeypatch.setattr(Storm, "run", lambda *_: 1 / 0)
    assert main(["shrink", "swarm", "-seed=0", "-storm=1s"]) == 0
    out, err = capsys.readouterr()
    assert parse_plan(out, "").plan.steps == ()
    assert "No scenario was found" in err


@pytest.mark.integration
@pytest.mark.parametrize("mutant", ["vote-forgotten", "learners-count", "retry-applied-twice"])
@pytest.mark.sampled(3)
def test_shrunk_plan_fails_only_with_the_mutant(mutant):
    swarm = Swarm(4.0, mutant)
    failure = first_failure(swarm)
    plan = shrunk_plan(swarm, failure.seed)
    assert len(plan.steps) <= 6
    assert swarm.execute(plan).failed_check == failure.failed_check
    assert Swarm().execute(plan).verdict == PASS


def test_exception_shrinks_to_its_step(monkeypatch):
    def repair(_storm):
        raise ZeroDivisionError

    monkeypatch.setitem(STORM_ACTIONS, "repair", replace(STORM_ACTIONS["repair"], run=repair))
    failure = first_failure(Swarm(2.0))
    plan = shrunk_plan(Swarm(2.0), failure.seed)
    assert (failure.failed_check, plan.setup, [step.action for step in plan.steps]) == (EXCEPTION, {}, ["repair"])


def test_different_failure_and_invalid_plan_are_rejected(monkeypatch):
    monkeypatch.setattr(Storm, "run", lambda *_: 1 / 0)
    failure = SwarmFailure(Swarm(1.0), 0)
    assert failure.reproduce(failure.plan)
    assert failure.reproduce(replace(failure.plan, setup={"servers": 8})) is None
    monkeypatch.setattr(Storm, "run", lambda *_: {}.pop("key"))
    assert failure.reproduce(failure.plan) is None


def test_seed_must_pass_without_the_mutant(monkeypatch):
    swarm = Swarm(2.0, "count-own-unsynced")
    seed = first_failure(swarm).seed
    monkeypatch.setattr(swarm_run, "execute", lambda _: 1 / 0)  # The mutant runs in a separate copy of the package.
    with pytest.raises(DoesNotFail, match="even without the mutant"):
        SwarmFailure(swarm, seed)
