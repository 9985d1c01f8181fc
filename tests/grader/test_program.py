"""Programs that answer lines of JSON are judged as Python implementations are. Each failure names the call."""

import shlex
import shutil
import sys
from random import Random

import pytest

from raftsim.grader.contract import Node, unpacked
from raftsim.grader.implementation import BadImplementation, load_program
from raftsim.grader.program import Log, ProgramRaft
from raftsim.grader.program_process import Process, ProgramFailed
from raftsim.grader.run import Run
from raftsim.grader.state_facts import FactReader
from tests.grader.javascript import javascript_program

PROGRAM = """
import json, sys
for line in sys.stdin:
    call = json.loads(line)
    name = call["call"]
    answer = {"do": [["set_timer", 0.1]], "accepted": False}
    if name == "timeout":
        %s
    print(json.dumps(answer), flush=True)
"""


@pytest.fixture
def javascript(tmp_path):
    if shutil.which("node") is None:
        pytest.skip("node is not installed")
    return javascript_program(tmp_path)


def test_a_right_program_passes_with_all_rules_checked(javascript) -> None:
    user = load_program(javascript)
    endings = [Run(user, seed).play() for seed in range(3)]
    assert [ending.violation for ending in endings] == [None] * 3
    assert {"commit quorum", "log matching", "one vote per term"} <= endings[0].judged


def failure(tmp_path, at_timeout):
    program = tmp_path / "program.py"
    program.write_text(PROGRAM % at_timeout)
    violation = Run(load_program(f"{sys.executable} {shlex.quote(str(program))}"), 0).play().violation
    assert violation is not None
    return violation.sentence


@pytest.mark.parametrize(
    ("at_timeout", "reason"),
    [
        ("raise SystemExit(3)", "the program ended with exit code 3"),
        ("import os; os.abort()", "the program ended with SIGABRT"),
        ("print('leader!')", "the answer must be one JSON object in one line, but is: leader!"),
        ("answer = {}", 'its answer must have "do", a list'),
        ("answer['do'] = [['send', 'n2']]", '"do" has an action ["send", "n2"], which raftsim does not know'),
        ("answer['do'] = [['send', 'n9', 1]]", "node.send: there is no peer 'n9'; the peers of"),
        ("answer['do'] = [['set_timer', -1]]", "node.set_timer: the seconds must be a number from 0 on, not -1"),
    ],
)
def test_a_failure_names_the_call(tmp_path, at_timeout, reason) -> None:
    sentence = failure(tmp_path, at_timeout)
    assert 'the call "timeout"' in sentence
    assert reason in sentence


def test_a_program_without_an_answer_is_ended() -> None:
    process = Process([sys.executable, "-c", "while True: pass"], first_s=0.2)
    with pytest.raises(ProgramFailed, match=r"no answer within 0\.2 s"):
        process.ask({"call": "start"})
    assert process.ended


def test_endless_printing_is_no_answer() -> None:
    process = Process([sys.executable, "-c", "import sys\nwhile True: print('x' * 999, file=sys.stderr)"], first_s=0.5)
    with pytest.raises(ProgramFailed, match="no answer") as failed:
        process.ask({"call": "start"})
    assert "xxx" in failed.value.printed


def test_a_long_call_is_written_while_the_program_prints() -> None:
    code = (
        "import sys\nprint('x' * 200_000, file=sys.stderr)\nfor line in sys.stdin: print('{\"size\":%d}' % len(line))"
    )
    process = Process([sys.executable, "-u", "-c", code])
    answer, printed = process.ask({"call": "x" * 300_000})
    assert answer["size"] > 300_000
    assert printed
    process.close()


@pytest.mark.parametrize(
    ("command", "reason"),
    [
        ("/no/such/program", "/no/such/program cannot be started: No such file or directory"),
        ("node 'raft.js", "No closing quotation"),
        ("", "cannot be started"),
    ],
)
def test_a_command_that_cannot_be_started(command, reason) -> None:
    with pytest.raises(BadImplementation, match=reason):
        load_program(command)


def test_a_log_in_parts() -> None:
    log = Log()
    log.replace(1, ["a", "b", "c"])
    log.replace(3, ["d"])
    log.replace(9, [])  # nothing to cut off
    assert (log.first_index, log.entries) == (1, ["a", "b", "d"])
    log.replace(6, ["f"])  # a snapshot has the entries before
    assert (log.first_index, log.entries) == (6, ["f"])
    assert log.padded() == [None] * 5 + ["f"]
    log.replace(7, ["g"])
    log.begin_after(6)
    assert (log.first_index, log.entries) == (7, ["g"])


class Scripted:
    """Stands for a process: it gives these answers."""

    def __init__(self, *answers):
        self.answers = iter(answers)

    def ask(self, _call):
        return {"do": [], **next(self.answers)}, ""


@pytest.mark.parametrize(("held", "actions"), [(6, []), (6, [["restore", 8, []]]), (8, [["restore", 8, []]])])
def test_the_log_is_empty_after_a_snapshot(held, actions) -> None:
    logs = {"from": 1, "entries": [[1, None]] * held}, {"from": 9, "entries": None}
    process = Scripted({"state": {"log": logs[0]}}, {"state": {"log": logs[1]}, "do": actions})
    raft = ProgramRaft(process, Node("n1", (), Random(0)), None)
    raft.timeout()
    assert (raft.first_index, raft.log) == (9, [])


def test_a_state_that_is_a_text_beside_a_log_in_parts() -> None:
    node, reader = Node("n1", (), Random(0)), FactReader({})
    ProgramRaft(Scripted({"do": [["save", "gASV"], ["save_log", 1, [[3, None]]]]}), node, None)
    saved = reader.saved(unpacked(node.take_outputs()[-1].value), reader.read({"term": 3, "vote": "n2"}))
    assert (saved.term, saved.vote, saved.log) == (3, "n2", [[3, None]])
