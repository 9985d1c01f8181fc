"""`raftsim test` judges implementations that know nothing of raftsim."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from pathlib import Path
from random import Random

import pytest

from raftsim.experiments.user_raft.implementation import BadImplementation, implementation
from raftsim.experiments.user_raft.judgement import UserRaft, judge_text
from raftsim.experiments.user_raft.state_facts import FactReader
from raftsim.experiments.user_raft.user_run import Options, Run
from raftsim.trace.file import TraceReader
from tests.experiments.user_raft.my_raft import Raft as MyRaft
from tests.forked import command

SOURCE = Path(__file__).read_text()


class Boss:
    """n1 leads for ever, and applies commands that nobody else has."""

    def __init__(self, node, _saved):
        self.node = node
        self.index = 0
        assert isinstance(node.random, Random)
        node.set_timer(0.1)

    def receive(self, _sender, message):
        self.index += 1
        self.node.apply(self.index, message)

    def timeout(self):
        self.node.set_timer(0.1)

    def request(self, command):
        if self.node.id != "n1":
            return False
        self.index += 1
        self.node.apply(self.index, command)
        for peer in self.node.peers:
            self.node.send(peer, command)
        return True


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


def test_the_command_explains_the_shortest_run(tmp_path) -> None:
    (tmp_path / "boss.py").write_text(SOURCE)
    arguments = ("test", "boss.py:Boss", "-j=1", "-trace=run.jsonl", "-json")
    home = {**os.environ, "RAFTSIM_HOME": str(tmp_path / "home")}
    words = [*command(), *arguments]
    result = subprocess.run(words, cwd=tmp_path, env=home, capture_output=True, text=True, check=False)
    answer = json.loads(result.stdout)
    failure = answer["failure"]
    assert (result.returncode, answer["verdict"], result.stderr) == (1, "fail", "")
    line = int(re.match(r"boss.py:(\d+) in ", failure["place"])[1])
    assert "self.node.apply" in SOURCE.splitlines()[line - 1]
    assert "election safety" in {rule for group in answer["not_checked"] for rule in group["rules"]}
    with TraceReader(str(tmp_path / "run.jsonl")) as trace:
        assert len(list(trace)) >= int(failure["page"].rpartition("=")[2])


def test_a_run_is_the_same_in_every_process_although_sets_are_not(tmp_path) -> None:
    (tmp_path / "sets.py").write_text(SOURCE.replace("in self.node.peers", "in set(self.node.peers)"))
    words = [sys.executable, "-m", "raftsim", "test", "sets.py:Boss", "-seed=1", "-servers=7", "-trace=run.jsonl"]
    home = {**os.environ, "RAFTSIM_HOME": str(tmp_path / "home")}
    home.pop("PYTHONHASHSEED", None)
    digests = set()
    for _ in range(2):
        assert subprocess.run(words, cwd=tmp_path, env=home, capture_output=True, check=False).returncode == 1
        with TraceReader(str(tmp_path / "run.jsonl")) as trace:
            list(trace)
            digests.add(trace.ending.digest)
    assert len(digests) == 1


def test_a_text_is_judged_as_the_command_judges_a_file(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    progress = []
    text = SOURCE.replace("class Boss", "class Raft").replace("(Boss)", "(Raft)")
    answer = judge_text(text, "", progress.append)
    words = [*command(), "test", "my_raft.py", "-j=1", "-trace=command.jsonl", "-json"]
    home = {**os.environ, "RAFTSIM_HOME": str(tmp_path / "home")}
    result = json.loads(subprocess.run(words, env=home, capture_output=True, text=True, check=False).stdout)
    assert result["verdict"] == "fail"
    assert result["failure"].pop("page")
    assert answer["failure"].pop("page") == ""
    assert answer.pop("trace") == Path("command.jsonl").read_text()
    assert answer.pop("printed") == ""
    assert answer == result
    assert "seed 0 breaks the rule 'state machine safety'; looking for the shortest run: 1" in progress


class Busy(Boss):
    def timeout(self):
        self.node.set_timer(0)


class Quitting(Boss):
    def timeout(self):
        sys.exit("bye")


@pytest.mark.parametrize(
    ("kind", "rule", "sentence"),
    [
        (Busy, "service", "n1 is called again and again"),
        (Quitting, "no exception", "n1 failed: SystemExit: bye"),
    ],
)
def test_code_that_cannot_go_on_is_a_failure(kind, rule, sentence) -> None:
    violation = Run(implementation(kind), 0).play().violation
    assert violation.invariant == rule
    assert sentence.partition(" ")[2] in violation.sentence


def test_code_with_random_numbers_of_its_own_is_refused(tmp_path) -> None:
    file = tmp_path / "dice.py"
    file.write_text(SOURCE.replace("set_timer(0.1)", "set_timer(Random().random())"))
    with pytest.raises(BadImplementation, match="its runs cannot be repeated"):
        UserRaft(f"{file}:Boss", Options()).load()


def test_code_with_a_real_clock_is_refused(tmp_path) -> None:
    (tmp_path / "real_timer.py").write_text("from time import time\n\ndef wait(node): node.set_timer(time() % 1)\n")
    file = tmp_path / "mine.py"
    file.write_text(SOURCE.replace("self.node.set_timer(0.1)", "__import__('real_timer').wait(self.node)"))
    with pytest.raises(BadImplementation, match=r"real_timer\.py:3 calls time\(\)\. Its runs are in virtual time"):
        UserRaft(f"{file}:Boss", Options()).load()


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


@pytest.mark.parametrize("name", ["Raft", "Often"])
def test_a_class_without_the_methods_gets_a_hint(tmp_path, name) -> None:
    (tmp_path / "mine.py").write_text("class Often: pass")
    with pytest.raises(BadImplementation, match="'raftsim guide write-your-own-raft' shows how"):
        UserRaft(f"{tmp_path}/mine.py:{name}", Options()).load()


def test_a_saved_vote_is_read_although_the_log_may_hide_elsewhere() -> None:
    reader = FactReader({})
    memory = reader.read({"term": 10, "vote": "n1", "log": [[9, {}]]})
    saved = reader.saved({"term": 10, "vote": None, "rest": {"index": 0}}, memory)
    assert saved == memory._replace(vote=None)
