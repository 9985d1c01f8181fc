"""A stateful test that uses only public names passes on correct servers, and finds membership bugs."""

import shlex

import pytest
from hypothesis import settings
from hypothesis.stateful import rule, run_state_machine_as_test

from raftsim.cli.main import main
from raftsim.scenario.language.load import load
from raftsim.testing import ClusterStateMachine, saved_failure
from tests.depth import scaled

pytestmark = pytest.mark.hypothesis


class Orders(ClusterStateMachine):
    def set_up(self) -> None:
        self.outcomes: dict[str, str] = {}

    @rule()
    def place_order(self) -> None:
        key = f"orders/{len(self.outcomes)}"
        self.outcomes[key] = self.cluster.write(key, "placed").kind

    def check_final_state(self) -> None:
        for key, outcome in self.outcomes.items():
            if outcome != "unknown":
                assert (self.cluster.value(key) == "placed") == (outcome == "ok")


@pytest.fixture(autouse=True)
def save_failures_in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.setattr(Orders, "failure_directory", tmp_path)


def run_examples(count):
    run_state_machine_as_test(Orders, settings=settings(Orders.TestCase.settings, max_examples=count))


def test_correct_servers_pass():
    run_examples(scaled(10, at_least=10))


@pytest.mark.soak
@pytest.mark.timeout(1800)
def test_correct_servers_pass_1000_examples():
    run_examples(1000)


@pytest.mark.soak
@pytest.mark.timeout(3600)
@pytest.mark.parametrize(
    "mutant",
    ["removed-leader-counts-itself", "two-changes", "joint-commit-by-one-half", "learners-count", "early-change"],
)
def test_mutant_shrinks_to_a_scenario_that_replays(mutant, tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(saved_failure, "SHRINK_TIMEOUT_S", 1800)  # The result shouldn't depend on the machine's speed.
    monkeypatch.setattr(Orders, "mutant", mutant)
    with pytest.raises(Exception, match=r", at \d") as raised:
        run_examples(1000)
    violated = f"invariant {raised.value.violation.invariant}"
    assert len(load(str(tmp_path / "Orders.yaml")).steps) <= 12
    (note,) = (note for note in raised.value.__notes__ if note.startswith("To replay: "))
    arguments = shlex.split(note.removeprefix("To replay: raftsim "))
    assert main(arguments) == 1
    assert violated in capsys.readouterr().out
    # Which check fires first depends on the examples, so only correct servers can show that the mutant is to blame.
    arguments.remove(f"-mutant={mutant}")
    main(arguments)
    assert "invariant" not in capsys.readouterr().out
