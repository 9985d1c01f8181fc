"""Every JSON key or value that users also see as text has a display label."""

import json
from collections.abc import Mapping

import pytest

from raftsim.bughunt.explore import dead_ends, invariants
from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.mutant import FAULT_LABELS
from raftsim.bughunt.swarm import coverage
from raftsim.check.client_history import linearizable
from raftsim.check.client_history.verdict import STAGE_LABELS
from raftsim.cli.commands.mutants import GOOD, HEADINGS
from raftsim.cli.main import main
from raftsim.measure.published import catch_up, throughput
from raftsim.measure.published.experiment_result import Part
from raftsim.measure.published.run_experiment import EXPERIMENTS
from raftsim.measure.published.split_votes import SPLIT_VOTES
from raftsim.report.sweep_page import index


def test_every_rare_event_has_a_label() -> None:
    assert set(coverage.LABELS) == set(coverage.FACTS)


def test_sweep_report_shows_labels() -> None:
    counts = {"done": 1, "passed": 1, "failed": 0, "vacuous": 0}
    seen = {coverage.DUPLICATED: {"seeds": 1, "first_seed": 0}}
    sweep = {"subject": "swarm", "seeds": [0, 0], **counts, "failures": [], "figures": {}, "seen": seen}
    page = index({**sweep, "missed": [coverage.VOTE_RESTORED]}, {}, coverage.LABELS)
    for event in (coverage.DUPLICATED, coverage.VOTE_RESTORED):
        assert coverage.LABELS[event] in page
        assert event not in page


def test_every_explored_situation_and_goal_has_a_label() -> None:
    assert set(invariants.LABELS) == set(invariants.SOMETIMES)
    assert set(dead_ends.GOAL_LABELS) == {goal.name for goal in dead_ends.GOALS}


def test_every_fault_that_a_mutant_needs_has_a_label() -> None:
    assert set(FAULT_LABELS) == {fault for mutant in CATALOGUE.values() for fault in mutant.needs}


@pytest.mark.integration
def test_every_mutant_column_has_a_heading(capsys: pytest.CaptureFixture[str]) -> None:
    keys: set[str] = set()
    for options in (["-list"], ["-seeds=0..0"], ["-search", "-seeds=0..0", "-storm=1s", "-correct=0"]):
        main(["mutants", "any-log-gets-the-vote", "-json", "-j=1", *options])
        keys.update(*json.loads(capsys.readouterr().out))
    assert set(HEADINGS) == keys - {GOOD}


@pytest.mark.parametrize(
    ("name", "parts"), [("split-votes", SPLIT_VOTES), ("catch-up", catch_up.SERIES), ("throughput", throughput.SERIES)]
)
def test_every_series_and_metric_has_a_label(name: str, parts: Mapping[str, Part]) -> None:
    metrics = {expected.name for part in parts.values() for expected in part.figures}
    assert set(EXPERIMENTS[name].labels) == {*parts, *metrics}


def test_every_linearizability_stage_has_a_label() -> None:
    assert set(STAGE_LABELS) == {linearizable.WITNESS, linearizable.ZONES, linearizable.SWEEP, linearizable.SEARCH}
