"""`ClusterStateMachine` passes on correct servers, and saves a short scenario if it finds a bug."""

import shlex
from collections import Counter
from itertools import count
from runpy import run_path

import pytest
from hypothesis import Phase, settings
from hypothesis import strategies as st
from hypothesis.errors import FailedHealthCheck
from hypothesis.stateful import Bundle, initialize, invariant, rule, run_state_machine_as_test

from raftsim.cli.main import main
from raftsim.scenario import InvariantBroken
from raftsim.scenario.language.load import load
from raftsim.testing import ClusterStateMachine
from tests.depth import scaled
from tests.docs.pages import REPOSITORY, blocks
from tests.machine.tickets import Forgetful, Tickets


@pytest.fixture(autouse=True)
def save_failures_in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.setattr(ClusterStateMachine, "failure_directory", tmp_path)


def replay(error):
    """Run the command that a failure printed, and return its exit code."""
    (note,) = (note for note in error.__notes__ if note.startswith("To replay: "))
    return main(shlex.split(note.removeprefix("To replay: raftsim ")))


@pytest.mark.hypothesis
def test_correct_servers_pass(tmp_path):
    reached = Counter()

    class Membership(ClusterStateMachine):
        def set_up(self):
            self.founders = set(self.cluster.names)
            self.first_leader = self.cluster.leader

        def check_final_state(self):
            members = set(self.cluster.configuration().members)
            reached["removal"] += bool(self.founders - members)
            reached["addition"] += bool(members - self.founders)
            reached["leader change"] += self.cluster.leader != self.first_leader
            reached["write"] += bool(self.cluster._context.expected_values())

    run_state_machine_as_test(Membership)
    assert min(reached.values()) >= 2, reached
    assert not list(tmp_path.iterdir())


@pytest.mark.hypothesis
def test_membership_bug_shrinks_to_a_short_scenario(tmp_path, capsys):
    class Buggy(ClusterStateMachine):
        mutant = "removed-leader-counts-itself"

    with pytest.raises(Exception, match="commit quorum") as raised:
        run_state_machine_as_test(
            Buggy, settings=settings(Buggy.TestCase.settings, max_examples=scaled(500, at_least=500))
        )
    assert len(load(str(tmp_path / "Buggy.yaml")).steps) <= 6
    assert replay(raised.value) == 1
    assert "commit quorum" in capsys.readouterr().out


@pytest.mark.hypothesis
def test_bug_in_a_custom_machine_replays(capsys):
    class Sales(ClusterStateMachine):
        machine = Forgetful

        @rule()
        def sell(self):
            self.cluster.command(b"sell")

    with pytest.raises(InvariantBroken, match="snapshot is missing") as raised:
        run_state_machine_as_test(
            Sales,
            settings=settings(Sales.TestCase.settings, max_examples=scaled(500, at_least=500), phases=[Phase.generate]),
        )
    assert replay(raised.value) == 1
    assert "snapshot is missing" in " ".join(capsys.readouterr().out.split())


@pytest.mark.hypothesis
def test_final_checks_run_inside_an_except_block(tmp_path):
    class Failing(ClusterStateMachine):
        def check_final_state(self):
            raise AssertionError("final check")

    try:
        int("not a number")
    except ValueError:
        with pytest.raises(AssertionError, match=r"(?s)final check.*rerun this test"):
            run_state_machine_as_test(Failing, settings=settings(Failing.TestCase.settings, phases=[Phase.generate]))
    assert (tmp_path / "Failing.yaml").exists()


@pytest.mark.hypothesis
@pytest.mark.parametrize(
    ("examples", "run"), [(3, lambda test: test.TestCase().runTest()), (100, run_state_machine_as_test)]
)
def test_custom_machine_without_an_acknowledged_command_fails(examples, run, tmp_path):
    class Idle(ClusterStateMachine):
        machine = Tickets

    Idle.TestCase.settings = settings(Idle.TestCase.settings, max_examples=examples, stateful_step_count=2)
    with pytest.raises(FailedHealthCheck, match="no command was acknowledged"):
        run(Idle)
    assert not list(tmp_path.iterdir())


@pytest.mark.hypothesis
def test_one_example_with_an_acknowledged_command_is_enough():
    examples = count()

    class Rare(ClusterStateMachine):
        machine = Tickets

        def check_final_state(self):  # Unlike `set_up`, this never runs in an example that Hypothesis abandons.
            if next(examples) == 2:
                assert self.cluster.command(b"sell").kind == "ok"

    Rare.TestCase.settings = settings(
        Rare.TestCase.settings, max_examples=scaled(60, at_least=60), stateful_step_count=2
    )
    Rare.TestCase().runTest()


@pytest.mark.hypothesis
def test_readme_example_passes(tmp_path):
    (example,) = (block for block in blocks(REPOSITORY / "README.md") if "ClusterStateMachine" in "".join(block.body))
    file = tmp_path / "example.py"
    file.write_text("\n".join(example.body), encoding="utf-8")
    test = run_path(str(file))["TestLossyCluster"]
    test.settings = settings(test.settings, max_examples=scaled(10, at_least=10))
    test().runTest()


class Accounts(ClusterStateMachine):
    accounts = Bundle("accounts")

    def set_up(self):
        self.deposits = []

    @initialize(target=accounts, name=st.sampled_from("xy"))
    def add_account(self, name):
        assert self.deposits == []
        self.cluster.write(name, "line 1\nline 2").unwrap()
        return name

    @invariant(check_during_init=True)
    def starts_with_set_up(self):
        assert hasattr(self, "cluster") == hasattr(self, "deposits")

    @rule(account=accounts)
    def deposit(self, account):
        self.deposits.append((self.cluster.write(account, "1").kind, self.cluster.now))


class FailsInInvariant(Accounts):
    @invariant()
    def has_few_deposits(self):
        assert len(self.deposits) < 3, self.deposits


class FailsAtTheEnd(Accounts):
    def check_final_state(self):
        assert len(self.deposits) < 3, self.deposits


class FailsWithAgents(FailsAtTheEnd):
    tier = "agent"
    inject_fault = change_membership = None


@pytest.mark.hypothesis
@pytest.mark.parametrize("test", [FailsInInvariant, FailsAtTheEnd, FailsWithAgents])
def test_printed_steps_fail_in_the_same_way(test):
    options = settings(
        test.TestCase.settings, max_examples=scaled(100, at_least=100), stateful_step_count=15, phases=[Phase.generate]
    )
    with pytest.raises(AssertionError, match="< 3") as original:
        run_state_machine_as_test(test, settings=options)
    output = "\n".join(original.value.__notes__)
    steps = output[output.index("state = ") : output.index("To replay")]
    assert steps.index("state.start_cluster") < steps.index("state.add_account")
    with pytest.raises(AssertionError) as pasted:
        exec(steps, {test.__name__: test})
    assert str(pasted.value).splitlines()[0] == str(original.value).splitlines()[0]
