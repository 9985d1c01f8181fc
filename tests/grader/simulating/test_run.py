"""A single run can check an implementation that wasn't written with raftsim in mind."""

import sys

import pytest

from raftsim.grader.loading.implementation import implementation
from raftsim.grader.loading.state_facts import FactReader
from raftsim.grader.simulating.faults import Plan
from raftsim.grader.simulating.run import Options, Run
from tests.grader.boss import Boss
from tests.grader.my_raft import Raft as MyRaft


class Partial(Boss):
    def request(self, _command):
        return False


def violations(kind, seeds):
    endings = [Run(implementation(kind), seed).simulate() for seed in seeds]
    return {ending.violation and ending.violation.invariant for ending in endings}


def test_applied_entries_are_checked_without_any_exposed_state() -> None:
    assert violations(Boss, range(5)) & {"state machine safety", "apply order"}


def test_requests_must_eventually_be_served() -> None:
    assert violations(Partial, range(2)) == {"service"}


class ForThreeServers(MyRaft):
    def is_majority(self, servers):
        return servers >= 2


def test_default_cluster_has_three_servers() -> None:
    assert {Options().names(seed) for seed in range(12)} == {("n1", "n2", "n3")}
    assert violations(ForThreeServers, range(2)) == {None}


def test_server_applies_more_entries_while_its_snapshot_is_written() -> None:
    lags = []

    class Observed(MyRaft):
        def snapshot(self, index, state):
            lags.append(self.lastApplied - index)
            super().snapshot(index, state)

    ending = Run(implementation(Observed), 0, Options(only="snapshots"), Plan((), snapshot_time=1.0)).simulate()
    assert ending.violation is None
    assert max(lags) > 0


@pytest.mark.parametrize("is_cancelled", [False, True])
def test_crash_can_be_cancelled_while_its_call_waits_for_the_disk(*, is_cancelled: bool) -> None:
    """Nothing would restart a server that crashed after its fault had ended."""
    world = Run(implementation(MyRaft), 0).world
    world.start("n1")
    host = world.hosts["n1"]
    host.slow_disk(1.0)
    host.crash_in_call(0.75)  # between the two vote requests
    assert world.run_until(lambda: host.node.role == "candidate", 1.0)
    if is_cancelled:
        host.crash_in_call(None)
    world.run(1.1)
    assert (host.node is not None, host.messages_sent) == ((True, 2) if is_cancelled else (False, 1))


class Endless(Boss):
    def timeout(self):
        while True:
            pass


@pytest.mark.integration
def test_infinite_loop_is_interrupted_and_reported() -> None:
    ending = Run(implementation(Endless), 0).simulate()
    assert ending.violation is not None
    assert "in timeout(): the call didn't return within " in ending.violation.sentence
    assert ending.plan.faults == ()  # no faults had started


@pytest.mark.integration
def test_infinite_loop_is_interrupted_without_setitimer(monkeypatch) -> None:
    monkeypatch.delattr("signal.setitimer")  # as in a browser
    test_infinite_loop_is_interrupted_and_reported()


class Busy(Boss):
    def timeout(self):
        self.node.set_timer(0)


class Quitting(Boss):
    def timeout(self):
        sys.exit("bye")


class Circular(Boss):
    def timeout(self):
        message = {}
        message["itself"] = message
        self.node.send(self.node.peers[0], message)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("kind", "invariant", "message"),
    [
        (Busy, "service", "nonstop"),
        (Quitting, "no exception", "SystemExit: bye"),
        (Circular, "no exception", "ValueError: Circular reference"),
    ],
)
def test_code_that_cannot_make_progress_fails(kind, invariant, message) -> None:
    violation = Run(implementation(kind), 0).simulate().violation
    assert violation.invariant == invariant
    assert message in violation.sentence


class PollingNode:
    """A `node` wrapper that polls its timer every 10 ms and makes each timeout ten times longer."""

    def __init__(self, node):
        self.node = node
        self.deadline = 0.0
        node.set_timer(0.01)

    def __getattr__(self, name):
        return getattr(self.node, name)

    def set_timer(self, seconds):
        self.deadline = self.now + 10 * seconds


class Polling(MyRaft):
    def __init__(self, node, saved):
        super().__init__(PollingNode(node), saved)

    def timeout(self):
        self.node.node.set_timer(0.01)
        if self.node.now >= self.node.deadline:
            super().timeout()


@pytest.mark.integration
def test_timer_can_be_much_shorter_than_the_election_timeout() -> None:
    assert violations(Polling, range(3)) == {None}


def test_saved_vote_is_read_even_if_the_log_is_not_found() -> None:
    reader = FactReader({})
    memory = reader.read({"term": 10, "vote": "n1", "log": [[9, {}]]})
    saved = reader.saved({"term": 10, "vote": None, "rest": {"index": 0}}, memory)
    assert saved == memory._replace(vote=None)
