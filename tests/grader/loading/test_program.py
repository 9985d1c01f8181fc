"""Programs that exchange JSON lines are tested like Python implementations, and each failure identifies the call."""

import shlex
import shutil
import sys
from random import Random

import pytest

from raftsim.grader.loading.contract import Node, unpacked
from raftsim.grader.loading.implementation import BadImplementation, load_program
from raftsim.grader.loading.program import Log, ProgramRaft
from raftsim.grader.loading.program_process import Process, ProgramFailed
from raftsim.grader.loading.state_facts import FactReader
from raftsim.grader.simulating.run import Run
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


@pytest.mark.integration
def test_correct_program_passes_with_all_invariants_checked(javascript) -> None:
    user = load_program(javascript)
    endings = [Run(user, seed).simulate() for seed in range(3)]
    assert [ending.violation for ending in endings] == [None] * 3
    assert {"commit quorum", "log matching", "one vote per term"} <= endings[0].exercised


def failure(tmp_path, at_timeout):
    program = tmp_path / "program.py"
    program.write_text(PROGRAM % at_timeout)
    violation = Run(load_program(f"{sys.executable} {shlex.quote(str(program))}"), 0).simulate().violation
    assert violation is not None
    return violation.sentence


@pytest.mark.integration
@pytest.mark.parametrize(
    ("at_timeout", "reason"),
    [
        ("raise SystemExit(3)", "exited with code 3"),
        ("import os; os.abort()", "SIGABRT"),
        ("print('leader!')", "got: leader!"),
        ("answer = {}", 'must include "do"'),
        ("answer['do'] = [['send', 'n2']]", 'invalid action: ["send", "n2"]'),
        ("answer['do'] = [['send', 'n9', 1]]", "node.send: unknown peer 'n9'"),
        ("answer['do'] = [['set_timer', -1]]", "got -1"),
    ],
)
def test_failure_identifies_the_call(tmp_path, at_timeout, reason) -> None:
    sentence = failure(tmp_path, at_timeout)
    assert 'during the "timeout" call' in sentence
    assert reason in sentence


def test_unresponsive_program_is_killed() -> None:
    process = Process([sys.executable, "-c", "while True: pass"], first_s=0.2)
    with pytest.raises(ProgramFailed, match=r"no response within 0\.2 s"):
        process.request({"call": "start"})
    assert process.ended


def test_endless_stderr_output_still_times_out() -> None:
    code = "import sys\nprint('{}', flush=True)\nwhile True: print('x' * 999, file=sys.stderr)"
    process = Process([sys.executable, "-c", code], call_s=0.5)
    process.request({"call": "start"})  # on a busy machine, starting Python can take longer than the limit
    with pytest.raises(ProgramFailed, match="no response") as failed:
        process.request({"call": "timeout"})
    assert "xxx" in failed.value.printed


def test_long_call_is_written_while_the_program_prints() -> None:
    code = (
        "import sys\nprint('x' * 200_000, file=sys.stderr)\nfor line in sys.stdin: print('{\"size\":%d}' % len(line))"
    )
    process = Process([sys.executable, "-u", "-c", code])
    answer, printed = process.request({"call": "x" * 300_000})
    assert answer["size"] > 300_000
    assert printed
    process.close()


@pytest.mark.parametrize(
    ("command", "reason"),
    [
        ("/no/such/program", "can't start '/no/such/program': No such file or directory"),
        ("node 'raft.js", "No closing quotation"),
        ("", "can't start"),
    ],
)
def test_command_that_fails_to_start(command, reason) -> None:
    with pytest.raises(BadImplementation, match=reason):
        load_program(command)


def test_incremental_log_updates() -> None:
    log = Log()
    log.replace(1, ["a", "b", "c"])
    log.replace(3, ["d"])
    log.replace(9, [])  # nothing to truncate
    assert (log.first_index, log.entries) == (1, ["a", "b", "d"])
    log.replace(6, ["f"])  # a snapshot covers the earlier entries
    assert (log.first_index, log.entries) == (6, ["f"])
    assert log.padded() == [None] * 5 + ["f"]
    log.replace(7, ["g"])
    log.begin_after(6)
    assert (log.first_index, log.entries) == (7, ["g"])


class Scripted:
    """A fake process that returns the given responses."""

    def __init__(self, *responses):
        self.responses = iter(responses)

    def request(self, _call):
        return {"do": [], **next(self.responses)}, ""


@pytest.mark.parametrize(("held", "actions"), [(6, []), (6, [["restore", 8, []]]), (8, [["restore", 8, []]])])
def test_log_is_empty_after_a_snapshot(held, actions) -> None:
    logs = {"from": 1, "entries": [[1, None]] * held}, {"from": 9, "entries": None}
    process = Scripted({"state": {"log": logs[0]}}, {"state": {"log": logs[1]}, "do": actions})
    raft = ProgramRaft(process, Node("n1", (), Random(0)), None)
    raft.timeout()
    assert (raft.first_index, raft.log) == (9, [])


def test_string_state_with_an_incrementally_saved_log() -> None:
    node, reader = Node("n1", (), Random(0)), FactReader({})
    ProgramRaft(Scripted({"do": [["save", "gASV"], ["save_log", 1, [[3, None]]]]}), node, None)
    saved = reader.saved(unpacked(node.take_outputs()[-1].value), reader.read({"term": 3, "vote": "n2"}))
    assert (saved.term, saved.vote, saved.log) == (3, "n2", [[3, None]])
