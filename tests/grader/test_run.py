"""One run judges an implementation that knows nothing of raftsim."""

from __future__ import annotations

import sys

import pytest

from raftsim.grader.implementation import implementation
from raftsim.grader.run import Run
from raftsim.grader.state_facts import FactReader
from tests.grader.boss import Boss
from tests.grader.my_raft import Raft as MyRaft


class Partial(Boss):
    def request(self, _command):
        return False


def broken(kind, seeds):
    endings = [Run(implementation(kind), seed).play() for seed in seeds]
    return {ending.violation and ending.violation.invariant for ending in endings}


def test_what_servers_apply_is_checked_without_any_fact() -> None:
    assert broken(Boss, range(5)) & {"state machine safety", "apply order"}


def test_requests_must_be_answered_in_the_end() -> None:
    assert broken(Partial, range(2)) == {"service"}


class Endless(Boss):
    def timeout(self):
        while True:
            pass


def test_an_endless_loop_is_ended_and_named() -> None:
    ending = Run(implementation(Endless), 0).play()
    assert ending.violation is not None
    assert "timeout: the call did not return within " in ending.violation.sentence
    assert ending.plan.faults == ()  # none had begun


@pytest.mark.skipif(not hasattr(sys, "monitoring"), reason="needs Python 3.12")
def test_an_endless_loop_is_ended_without_an_alarm_too(monkeypatch) -> None:
    monkeypatch.delattr("signal.setitimer")  # as in a browser
    test_an_endless_loop_is_ended_and_named()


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


@pytest.mark.parametrize(
    ("kind", "rule", "sentence"),
    [
        (Busy, "service", "n1 is called again and again"),
        (Quitting, "no exception", "n1 failed: SystemExit: bye"),
        (Circular, "no exception", "n1 failed: ValueError: Circular reference"),
    ],
)
def test_code_that_cannot_go_on_is_a_failure(kind, rule, sentence) -> None:
    violation = Run(implementation(kind), 0).play().violation
    assert violation.invariant == rule
    assert sentence.partition(" ")[2] in violation.sentence


class Often:
    """Offers a Raft one timer, as `node` does, and looks every 10 ms whether it has run out. Its seconds last ten."""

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
        super().__init__(Often(node), saved)

    def timeout(self):
        self.node.node.set_timer(0.01)
        if self.node.now >= self.node.deadline:
            super().timeout()


def test_a_timer_can_be_much_shorter_than_the_election_timeout() -> None:
    assert broken(Polling, range(3)) == {None}


def test_a_saved_vote_is_read_although_the_log_may_hide_elsewhere() -> None:
    reader = FactReader({})
    memory = reader.read({"term": 10, "vote": "n1", "log": [[9, {}]]})
    saved = reader.saved({"term": 10, "vote": None, "rest": {"index": 0}}, memory)
    assert saved == memory._replace(vote=None)
