"""A property test that names the previous class upgrades and rolls back its servers."""

import re

import pytest
from hypothesis import Phase, settings
from hypothesis.stateful import rule

from raftsim.scenario import InvariantBroken
from raftsim.scenario.language.load import load
from raftsim.scenario.runner import run_simulated
from raftsim.testing import ClusterStateMachine, VacuousTestWarning
from raftsim.testing.evidence_totals import collecting
from tests.replicated import quotas
from tests.replicated.quotas import Extended, Quotas

# These tests check what a short run reaches, so they need the same examples at every depth.
REPEATABLE = {"phases": [Phase.generate], "derandomize": True, "database": None}


@pytest.fixture(autouse=True)
def save_failures_in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.setattr(ClusterStateMachine, "failure_directory", tmp_path)


def run(current, examples=4, **attributes):
    """Run a test of an upgrade from `Quotas`, and return its evidence."""
    defaults = {"machine": current, "previous_machine": Quotas, "derive_calls": True, "nodes": 3}
    test = type("Upgrade", (ClusterStateMachine,), defaults | attributes)
    test.TestCase.settings = settings(
        test.TestCase.settings,
        max_examples=examples,
        stateful_step_count=10,
        **REPEATABLE,
    )
    with collecting() as totals:
        test.TestCase().runTest()
    return "\n".join(totals.summaries[0])


def count_in(evidence, noun):
    return int(re.search(rf"(\d+) {noun}", evidence)[1])


def test_a_compatible_version_passes_after_upgrades_and_rollbacks():
    evidence = run(Extended)
    assert count_in(evidence, "upgrade") >= 4
    assert count_in(evidence, "rollback") >= 1
    assert "note: the versions agreed on" in evidence


def test_a_rename_passes_with_a_note_about_rollbacks():
    evidence = run(quotas.Renamed, examples=10)
    assert count_in(evidence, "upgrade") >= 4
    assert re.search(r"note: the previous version .* stops at a snapshot.* state_version 2", evidence)


def test_a_raised_constant_fails_and_its_scenario_reproduces_it(tmp_path):
    with pytest.raises(InvariantBroken, match=r"disagree on 'grant .*\(Quotas in .*\(RaisedLimit in") as caught:
        run(quotas.RaisedLimit)
    file = tmp_path / "Upgrade.yaml"
    seed = int(re.search(r"-seed=(\d+)", file.read_text())[1])
    report = run_simulated(load(str(file)), seed, lambda _: None)
    assert report.verdict == "violated"
    assert re.search("the versions disagree.*", str(caught.value))[0] in report.reason


def test_a_case_that_only_the_current_version_has_is_found_without_a_cluster():
    with pytest.raises(InvariantBroken, match="disagree") as caught:
        run(quotas.FavorsRoot)
    assert "favorsroot.grant(name='root-user', amount=" in "".join(caught.value.__notes__)


def test_a_bug_in_the_previous_version_only_gets_a_note():
    evidence = run(Quotas, examples=1, previous_machine=quotas.Crashes)
    assert re.search(r"A search ended early, because 'grant .*Crashes.grant", evidence)


def test_a_tests_own_call_to_a_new_command_waits_for_the_upgrade():
    def set_up(self):
        self.cluster.call(Extended.freeze, is_frozen=True)

    @rule()
    def ask(self):
        outcome = self.cluster.call(Extended.frozen)
        assert "no query named" not in str(outcome.detail)

    quiet = dict.fromkeys(("inject_fault", "change_membership", "recover"))
    with pytest.warns(VacuousTestWarning, match="previous_machine: (upgrade|rollback) never took effect"):
        evidence = run(Extended, examples=2, derive_calls=False, set_up=set_up, ask=ask, **quiet)
    assert re.search(r"set_up: 2 ok", evidence)
