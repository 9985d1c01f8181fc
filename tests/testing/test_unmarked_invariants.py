"""A property test reports a check of its state machine that nothing calls, but not a helper."""

import sys
import warnings
from importlib import import_module
from textwrap import dedent, indent

import pytest

from raftsim.testing import VacuousTestWarning
from raftsim.testing.unmarked_invariants import unmarked_invariants
from tests.replicated.banks import Bank
from tests.testing.test_evidence import run

SOURCE = """
from hypothesis.stateful import rule
from raftsim.testing import ClusterStateMachine, on_every_replica
from tests.replicated.banks import Bank
from unmarked_helpers import Mixin, audit_with
CHECKS = []

class Base(Mixin, ClusterStateMachine):
    inject_fault = change_membership = recover = None
    machine = Bank

    @rule()
    def pay(self):
        self.cluster.call(Bank.transfer, "bob", "c", 1)

    @on_every_replica
    def marked(self, bank):
        assert bank

class Subject(Base):
"""
HELPERS = """
class Mixin:
    def for_other_tests(self, bank):
        assert bank

def audit_with(test, bank):
    test.audit(bank)
"""


@pytest.fixture
def load(tmp_path, monkeypatch):
    """Return a function that creates a test class with the given body."""

    def load(body):
        (tmp_path / "unmarked_helpers.py").write_text(HELPERS)
        (tmp_path / "unmarked_test.py").write_text(SOURCE + indent(dedent(body), "    "))
        monkeypatch.syspath_prepend(tmp_path)
        return import_module("unmarked_test").Subject

    yield load
    del sys.modules["unmarked_test"], sys.modules["unmarked_helpers"]


def test_uncalled_check_fails_under_a_plain_error_filter(load):
    test = load("def is_solvent(self, bank): assert not bank")
    with warnings.catch_warnings():
        warnings.resetwarnings()
        warnings.simplefilter("error")
        with pytest.raises(VacuousTestWarning, match=r"is_solvent never runs.* Add @on_every_replica"):
            run(test)


@pytest.mark.parametrize(
    "body",
    [
        "def check(self, it: Bank): assert it",
        "def check(self, it: 'banks.Bank'): assert it",
        "def check(self, it): assert it.balance('bob')",
        "def check(self, replica, limit=0): assert replica",
        "def _check(self, bank): assert bank",
        "def transfer(self, bank): assert bank.transfer",
        "def marked(self, bank): super().marked(bank)",
    ],
)
def test_method_that_takes_the_machine_is_reported(load, body):
    [message] = unmarked_invariants(load(body), Bank())
    assert body.startswith(f"def {message.split()[0]}(")


@pytest.mark.parametrize(
    "body",
    [
        "def check(self, bank): assert bank\n@on_every_replica\ndef caller(self, bank): self.check(bank)",
        "def check(self, bank): assert bank\nALL = [check]",
        "def check(self, bank): assert bank\ndef caller(self): getattr(self, 'check')",
        "def check_a(self, bank): assert bank\ndef caller(self): getattr(self, 'check_' + 'a')",
        "def check(self, bank): assert bank\ncheck = on_every_replica(check)",
        "@(lambda method: CHECKS.append(method) or method)\ndef check(self, bank): assert bank",
        "def audit(self, bank): assert bank",
        "def marked(self, bank): pass",
        "def check(self, amount): assert amount",
        "def check(self, state: list[Bank]): assert state",
        "def check(self, bank, amount): assert bank",
    ],
)
def test_other_method_is_not_reported(load, body):
    assert unmarked_invariants(load(body), Bank()) == []
