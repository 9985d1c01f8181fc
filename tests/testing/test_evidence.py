"""A passing property test says what it did, and warns about each part that had no effect."""

import re
import warnings
from threading import Lock

import pytest
from hypothesis import Phase, assume, find, given, settings
from hypothesis import strategies as st
from hypothesis.stateful import Bundle, invariant, precondition, rule

from raftsim.replicated import command
from raftsim.scenario import Ended, InvariantBroken, RequestFailed
from raftsim.testing import (
    ClusterSettings,
    ClusterStateMachine,
    VacuousTestWarning,
    clusters,
    fault_steps,
    faults,
    membership_changes,
    simulate,
)
from raftsim.testing.evidence_totals import collecting
from tests.replicated.banks import Bank

SHORT = {"max_examples": 4, "phases": [Phase.generate], "derandomize": True, "database": None}


class Quiet(ClusterStateMachine):
    """Only has the rules of its subclasses, so that even a short search runs them."""

    inject_fault = change_membership = recover = write_variable = read_variable = None
    nodes = 3


class Idle(Quiet):
    @rule()
    def wait(self):
        self.cluster.run("1ms")


@pytest.fixture(autouse=True)
def save_failures_in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.setattr(ClusterStateMachine, "failure_directory", tmp_path)


def run(test, step_count=3):
    test.TestCase.settings = settings(test.TestCase.settings, stateful_step_count=step_count, **SHORT)
    with collecting() as totals:
        test.TestCase().runTest()
    [summary] = totals.summaries
    return summary


def warning_of(test, **options):
    with pytest.warns(VacuousTestWarning) as caught:
        run(test, **options)
    [warning] = caught
    return str(warning.message)


def with_rule(action, **attributes):
    class Subject(Quiet):
        @rule()
        def act(self):
            action(self.cluster)

    for name, value in attributes.items():
        setattr(Subject, name, value)
    return Subject


CUT_POWER = {"disk": {"node": "leader", "cut_power": 10}}


@pytest.mark.parametrize(
    ("action", "message"),
    [
        (lambda cluster: cluster.fault(CUT_POWER), r"cut_power leader never took effect .*disk_form="),
        (lambda cluster: cluster.fault({"crash": "follower:3"}), r"crash follower:3 never took .*match any server"),
        (lambda cluster: cluster.clock({"node": "n1", "rate": 1}), r"clock n1 never took .*already runs at this rate"),
        (lambda cluster: (cluster.isolate("n1"), cluster.heal()), r"isolate n1 never took .*no messages were dropped"),
        (lambda cluster: cluster.fault({"resume": "all"}), r"resume never took effect .*no selected server is paused"),
        (lambda cluster: cluster.write("order", 100), r"write never succeeded .*invalid"),
        (lambda cluster: (cluster.value("a"), cluster.write("a:1", "b")), r"write never succeeded .*invalid"),
        (lambda cluster: cluster.write("a", "b", cas=999), r"command never succeeded .*check-and-set"),
        (lambda cluster: cluster.remove_peer("follower:3"), r"remove never succeeded .*match any server"),
    ],
)
def test_action_without_an_effect_gets_a_warning(action, message):
    assert re.match(f"Subject: act: {message}", warning_of(with_rule(action)))


def refused_write(cluster):
    return cluster.write("a:", "b")


def test_filter_for_all_warnings_only_shows_a_gap_that_may_be_intended():
    with warnings.catch_warnings(record=True) as shown:
        warnings.resetwarnings()
        warnings.simplefilter("error")
        run(with_rule(refused_write, servers=5))
    assert [warning.category for warning in shown] == [VacuousTestWarning] * 2


@pytest.mark.parametrize("selection", [{"category": VacuousTestWarning}, {"message": ".*never succeeded"}])
def test_filter_that_selects_the_warning_makes_it_an_error(selection):
    with warnings.catch_warnings():
        warnings.resetwarnings()
        warnings.filterwarnings("error", **selection)
        warnings.simplefilter("error")
        with pytest.raises(VacuousTestWarning, match="never succeeded"):
            run(with_rule(refused_write))


@pytest.mark.parametrize("attributes", [{"teardown": lambda _: None}, {"check_final_state": lambda _: (yield)}])
def test_filter_for_all_warnings_fails_a_skipped_check(attributes):
    with warnings.catch_warnings():
        warnings.resetwarnings()
        warnings.simplefilter("error")
        with pytest.raises(VacuousTestWarning, match=r"never r[au]n"):
            run(with_rule(lambda _: None, **attributes))


@pytest.mark.parametrize("mutant", ["", "half-is-enough"])
def test_failed_outcome_is_false(mutant):
    def action(cluster):
        assert cluster.write("a", "b")
        assert not refused_write(cluster)

    assert not run(with_rule(action, mutant=mutant))[2:]


@pytest.mark.parametrize("tier", ["protocol", "agent"])
def test_exception_in_a_query_is_a_note(tier):
    def action(cluster):
        cluster.call(Bank.transfer, "bob", "c", 1)
        cluster.call(Bank.balance, "c")
        cluster.call(Bank.balance, 1)  # An invalid argument is the caller's mistake.
        cluster.call(Bank.balance, "nobody")

    [note] = run(with_rule(action, machine=Bank, tier=tier))[2:]
    assert "query raised KeyError: 'nobody' (Bank.balance at banks.py:" in note


def test_skipped_replay_gets_a_warning():
    class LocalBank(Bank):
        LOCK = Lock()  # It can't be pickled.

    test = with_rule(lambda cluster: cluster.call(Bank.transfer, "bob", "c", 1), machine=LocalBank)
    assert "hash seed wasn't checked" in warning_of(test)


@pytest.mark.hypothesis
def test_example_that_never_verifies_is_replayed():
    class Hasher(Bank):
        @command
        def hash_of(self, text: str) -> int:
            return hash(text) % 1000

    @settings(**SHORT, deadline=None)
    @given(clusters(Hasher, nodes=3))
    def check(cluster):
        cluster.wait_for_leader()
        cluster.call(Hasher.hash_of, "a")

    with pytest.raises(InvariantBroken, match="two processes differ"):
        check()


def test_other_faults_do_not_hide_one_that_is_never_possible():
    def action(cluster):
        cluster.restart(cluster.kill("n1"))
        for _ in range(5):
            cluster.fault({"crash": "follower:3"})

    assert "crash follower:3 never took effect" in warning_of(with_rule(action))


def generated(strategy, step):
    """Return the strategy's own copy of a step."""
    options = settings(**SHORT | {"max_examples": 1000})  # enough to try every step
    return find(strategy, lambda candidate: candidate == step, settings=options)


@pytest.mark.parametrize("mutant", ["", "half-is-enough"])
def test_generated_step_may_always_be_impossible(mutant):
    [possible] = generated(faults(1), [{"crash": "leader"}])
    [impossible] = generated(faults(1), [{"crash": "follower"}])

    def action(cluster):
        cluster.fault(possible)
        cluster.kill("all")
        for _ in range(5):
            cluster.fault(impossible)
        cluster.repair()

    assert run(with_rule(action, mutant=mutant))[1].startswith("faults: 16 crash")
    impossible = dict(impossible)
    assert "crash follower never took effect in 40 attempts" in warning_of(with_rule(action, mutant=mutant))


def test_generated_faults_that_never_take_effect_get_one_warning():
    steps = [generated(fault_steps(), {verb: "leader"}) for verb in ("isolate", "pause")]

    def action(cluster):
        cluster.kill("all")
        for step in steps * 2:
            cluster.fault(step)
        cluster.repair()

    assert "act: generated faults never took effect in 32 attempts" in warning_of(with_rule(action))


def test_generated_membership_changes_only_get_a_warning_if_none_succeeds():
    impossible, possible = (
        generated(membership_changes(), {"attempt": request, "within": "2s"})
        for request in ({"promote": "all"}, {"add": 1})
    )
    test = with_rule(lambda cluster: cluster.fault(impossible))
    assert "act: generated membership changes never succeeded" in warning_of(test)
    test = with_rule(lambda cluster: (cluster.fault(impossible), cluster.fault(possible)))
    assert "4 ok" in run(test, step_count=2)[0]


def test_named_setting_makes_the_fault_possible():
    def action(cluster):
        cluster.fault(CUT_POWER)
        cluster.attempt({"remove": "follower:1"}, wait=False)
        cluster.run("100ms")

    _, effects = run(with_rule(action, cluster_settings=ClusterSettings(disk_form="bytes")), step_count=2)
    assert "cut_power" in effects


def test_rules_that_never_run_get_warnings():
    class Blocked(Idle):
        accounts = Bundle("accounts")

        @rule(account=accounts)
        def close_account(self, account):
            raise AssertionError(account)

        @precondition(lambda _: False)
        @rule()
        def audit(self):
            raise AssertionError

    with pytest.warns(VacuousTestWarning, match="(audit|close_account) never ran") as caught:
        run(Blocked)
    assert len(caught) == 2


@pytest.mark.parametrize(
    ("attributes", "message"),
    [
        ({"check_final": lambda _: None}, "Did you mean check_final_state?"),
        ({"setUp": lambda _: None}, "Did you mean set_up?"),
        ({"servers": 5}, "Did you mean nodes?"),
        ({"background": {"every": "1s"}}, 'Use head = {"background": ...}'),
        ({"latency": "1ms"}, "ClusterSettings(delay=...)"),
        ({"max_examples": 500}, "Set max_examples in TestCase.settings"),
        ({"settings": ClusterSettings(loss="1%")}, "Assign it to cluster_settings"),
        ({"cluster_settings": {"loss": "1%"}}, "isn't a ClusterSettings"),
        ({"place_order": lambda self: self.cluster.write("a", "b")}, "add @rule()"),
        ({"write": lambda self: self.cluster.write("a", "b")}, "add @rule()"),
        ({"holds": precondition(lambda _: False)(invariant()(lambda _: None))}, "never ran"),
        ({"holds": invariant()(lambda self: self.cluster.attempt({"remove": "follower:3"}))}, "never succeeded"),
        ({"check_final_state": lambda _: (yield)}, "never runs"),
        ({"teardown": lambda _: None}, "call super().teardown()"),
        ({"head": {"cluster": {"nodes": 5}}}, "nodes has no effect"),
        ({"head": {"violates": "election safety"}}, "Use pytest.raises"),
        ({"head": {"expect": {"acked": "present"}}}, "nothing to verify"),
    ],
)
def test_ignored_setting_gets_a_warning(attributes, message):
    assert message in warning_of(type("Subject", (Idle,), {"__module__": __name__, **attributes}))


def test_names_that_the_test_uses_get_no_warning():
    class Helpful(Idle):
        clients = Bundle("clients")
        heartbeat = "1ms"

        @invariant()
        def has_a_leader(self):
            assert self.find_leader()

        def find_leader(self):
            self.cluster.run(self.heartbeat)
            return self.cluster.leader

    assert run(Helpful)[0] == "4 examples; has_a_leader: 12 runs; wait: 8 runs"


@pytest.mark.parametrize(
    "attributes", [{"head": {"expect": {"voters": 99}}}, {"cluster_settings": ClusterSettings(expect={"voters": 99})}]
)
def test_expect_is_checked(attributes):
    with pytest.raises(Ended, match="voters: 99"):
        run(with_rule(lambda _: None, **attributes))


def test_setting_a_key_twice_is_an_error():
    test = with_rule(lambda _: None, head={"network": {"loss": "2%"}}, cluster_settings=ClusterSettings(loss="1%"))
    with pytest.raises(ValueError, match=r"head also sets network\.loss"):
        run(test)


def test_every_named_setting_reaches_the_cluster():
    chosen = ClusterSettings(
        loss="1%",
        duplicate=0.02,
        reorder=True,
        delay=("1ms", "3ms"),
        sync=("1ms", "2ms"),
        heartbeat="20ms",
        election=("200ms", "300ms"),
        raft_protocol=3,
        always={"term": "< 99"},
    )
    test = with_rule(lambda _: None, cluster_settings=chosen, head={"network": {"queue_bytes": 100_000}})
    scenario = test().cluster_for(seed=0, nodes=3, snapshot_threshold=2)._scenario
    network, raft = scenario.network.model, scenario.cluster.settings
    assert (network.loss, network.duplicate, network.fifo, network.queue_bytes) == (0.01, 0.02, False, 100_000)
    assert (raft.heartbeat_interval_s, raft.election_timeout_max_s, scenario.cluster.raft_protocol) == (0.02, 0.3, 3)
    assert (scenario.disks.model.sync_max_s, len(scenario.always)) == (0.002, 1)
    assert test.head == {"network": {"queue_bytes": 100_000}}


@pytest.mark.parametrize("tier", ["protocol", "agent"])
@pytest.mark.hypothesis
def test_summary_counts_what_happened_in_complete_examples(tier):
    @settings(**SHORT | {"max_examples": 2}, deadline=None)
    @given(clusters(nodes=3, tier=tier, cluster={"snapshot": {"threshold": 2}}), st.booleans())
    def check(cluster, is_wanted):
        assume(is_wanted)
        cluster.wait_for_leader()
        cluster.write("a", "b").unwrap()
        cluster.write("a:", "b")
        old = cluster.kill("leader")
        cluster.fault({"crash": old})
        cluster.wait_for_leader(other_than=old)
        cluster.remove_peer(old).unwrap()

    with collecting() as totals:
        check()
    [(requests, effects)] = totals.summaries
    assert requests == "2 examples; test: 4 ok, 2 refused"
    assert re.match(r"faults: 2 crash; 4 elections, 2 removals, [1-9]\d* snapshots", effects)


@pytest.mark.hypothesis
def test_strategy_warns_if_nothing_checks_its_expect():
    @settings(**SHORT, deadline=None)
    @given(clusters(expect={"voters": 99}))
    def check(cluster):
        cluster.wait_for_leader()

    with pytest.warns(VacuousTestWarning, match="call check_expectations"), collecting():
        check()


def test_rule_may_return_the_result_of_a_fault():
    class Restarts(Quiet):
        @rule()
        def bounce(self):
            return self.cluster.restart(self.cluster.kill("n1"))

    assert run(Restarts)[1].startswith("faults: 8 crash")


def test_cluster_with_a_mutant_raises_the_public_exception():
    test = with_rule(lambda _: None, mutant="half-is-enough")
    cluster = test().cluster_for(seed=0, nodes=3, snapshot_threshold=2)
    with pytest.raises(RequestFailed):
        cluster.write("a:", "b").unwrap()


def test_a_warning_blames_rejections_and_points_to_the_rule():
    def action(cluster):
        cluster.call(Bank.transfer, "bob", "c", 500)
        cluster.pause("all")
        for _ in range(2):
            cluster.call(Bank.transfer, "bob", "c", 1)
        cluster.repair()

    with pytest.warns(VacuousTestWarning, match=r"\(\d+ unknown, \d+ rejected\): Declined") as caught:
        run(with_rule(action, machine=lambda: Bank({})), step_count=2)
    assert caught[0].filename == __file__


def test_final_check_that_returns_false_fails():
    with pytest.raises(AssertionError, match="check_final_state returned False"):
        run(with_rule(lambda _: None, check_final_state=lambda _: False))


def test_simulate_notes_a_skipped_replay():
    async def main(cluster):
        await cluster.call(Bank.transfer, "bob", "c", 1)

    lock = Lock()  # It can't be pickled.
    with collecting() as totals, pytest.warns(VacuousTestWarning, match="hash seed"):
        simulate(main, machine=lambda: lock and Bank())
    assert "hash seed wasn't checked" in totals.summaries[0][0]
