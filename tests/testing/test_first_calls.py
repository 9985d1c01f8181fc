"""A test with `derive_calls` tests its class without a cluster first, and keeps the meaning of its own code."""

import re
from dataclasses import dataclass

import pytest
from hypothesis import Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import initialize, invariant, rule

from raftsim.cli.main import main
from raftsim.replicated import Replicated, command
from raftsim.scenario import InvariantBroken
from raftsim.testing import ClusterStateMachine, VacuousTestWarning, on_every_replica, state_machine
from raftsim.testing.class_search import search
from raftsim.testing.evidence_totals import collecting
from tests.replicated.banks import Bank
from tests.testing.class_search import shops
from tests.testing.class_search.shops import Shop


class Shopping(ClusterStateMachine):
    machine = Shop
    derive_calls = True
    nodes = 3
    inject_fault = change_membership = None

    @on_every_replica
    def balanced(self, shop):
        return shop.is_balanced()


class Refunding(Shopping):
    machine = shops.RefundsTwice


@pytest.fixture(autouse=True)
def short_search(tmp_path, monkeypatch):
    monkeypatch.setattr(ClusterStateMachine, "failure_directory", tmp_path)
    monkeypatch.setattr(search, "CALLS_PER_EXAMPLE", 100)
    monkeypatch.setattr(search, "_MIN_CALLS", 0)


def run(test, examples=3, **changes):
    options = {"max_examples": examples, "stateful_step_count": 4, "derandomize": True, "database": None} | changes
    case = test.TestCase()
    case.settings = settings(case.settings, phases=[Phase.generate], **options)
    with collecting() as totals:
        case.runTest()
    return "\n".join(totals.summaries[0])


def test_a_failure_can_be_pasted():
    with pytest.raises(InvariantBroken, match="balanced failed") as raised:
        run(Refunding, examples=20, stateful_step_count=1)
    lines = "\n".join(raised.value.__notes__).splitlines()
    names = {"refundstwice": shops.RefundsTwice(), "Refunding": Refunding}
    calls = [line.strip() for line in lines if line.startswith("    refundstwice.")]
    exec("\n".join(calls), names)
    assert (len(calls), names["refundstwice"].is_balanced()) == (4, False)
    with pytest.raises(InvariantBroken, match="balanced failed"):
        exec("\n".join(line for line in lines if line.startswith("state")), names)


def test_the_saved_scenario_has_the_first_calls(tmp_path, capsys):
    class Late(Shopping):
        machine = shops.RejectsLate

    with pytest.raises(InvariantBroken):
        run(Late, examples=20)
    assert main(["run", str(tmp_path / "Late.yaml")]) == 1
    assert "changed the state before it raised" in capsys.readouterr().out


def test_examples_start_from_deep_states():
    starts = []

    class Deep(Shopping):
        def check_final_state(self):
            starts.append(len(self.cluster._context.target.reference.users_object().orders))

    summary = run(Deep, examples=8, stateful_step_count=1)
    assert re.search(r"without a cluster: [\d,]+ calls; order: \d+ ok, \d+ rejected", summary)
    assert max(starts) > 1


@pytest.mark.parametrize("decorator", [rule(), initialize(), lambda method: method])
def test_own_code_keeps_the_initial_state(decorator):
    class Own(Shopping):
        machine = Bank
        balanced = None
        locals()["set_up" if decorator.__name__ == "<lambda>" else "own"] = decorator(lambda _: None)

        def check_final_state(self):
            assert not self.cluster._recorder.evidence.outcomes().get("built-in rules")

    assert "without a cluster" in run(Own, examples=5, stateful_step_count=12)


@dataclass
class Meter(Replicated):
    unit: int = 0
    total: int = 0

    @command
    def configure(self, unit: int) -> None:
        self.unit = unit

    @command
    def add(self) -> None:
        self.total += 10 // self.unit


def test_invariants_may_use_the_cluster_and_the_tests_attributes():
    class Metering(Shopping):
        machine = Meter
        derive_calls = (Meter.add,)
        balanced = None

        def set_up(self):
            self.totals = {}
            self.most = 0

        @initialize(unit=st.integers(1, 5))
        def configure(self, unit):
            self.unit = unit
            self.cluster.call(Meter.configure, unit).unwrap()

        @invariant()
        def count_steps(self):
            self.most += 10

        @on_every_replica
        def never_decreases(self, meter):
            assert meter.unit == self.unit
            assert meter.total >= self.totals.get(id(meter), (0, meter))[0]
            self.totals[id(meter)] = meter.total, meter

        @on_every_replica
        def follows_the_clock(self, _meter):
            assert self.cluster.now > 0

        @on_every_replica
        def follows_the_steps(self, meter):
            assert meter.total <= self.most

    summary = run(Metering, stateful_step_count=8)
    assert set(re.findall(r"(\w+) depends on the cluster", summary)) == {"follows_the_clock", "follows_the_steps"}
    assert re.search(r"without a cluster: \d\d+ calls; add: \d+ ok$", summary, re.MULTILINE)


def test_a_rule_that_is_turned_off_gets_no_calls():
    class NoRefunds(Refunding):
        call_refund = None

    assert "refund" not in run(NoRefunds)


def test_a_warning_points_to_a_method_that_never_succeeded():
    class OnlyRefunds(Shopping):
        derive_calls = (Shop.refund,)

    with pytest.warns(VacuousTestWarning, match=r"call_refund never succeeded .* rejected.*Refused: order") as caught:
        run(OnlyRefunds, stateful_step_count=10)
    assert (caught[0].filename, caught[0].lineno) == (shops.__file__, Shop.refund.__code__.co_firstlineno)


def test_only_the_default_number_of_examples_is_reduced(monkeypatch):
    def examples(**attributes):
        return type("Test", (Shopping,), attributes).TestCase.settings.max_examples

    default = settings().max_examples
    monkeypatch.setattr(state_machine, "_DEFAULT_EXAMPLES", default)
    monkeypatch.setattr(state_machine, "_DERIVED_EXAMPLES", 7)
    monkeypatch.setattr(state_machine, "has_custom_profile", lambda: False)
    assert (examples(), examples(own=rule()(lambda _: None))) == (7, default)
    monkeypatch.setattr(state_machine, "has_custom_profile", lambda: True)
    assert examples() == default
