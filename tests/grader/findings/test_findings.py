"""`raftsim test -keep-going` groups the failing seeds by symptom and reports each group."""

import gzip
import json
from contextlib import redirect_stdout
from io import StringIO
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.grader.findings.stack_traces import Crash, read_crash, read_stacks
from raftsim.grader.loading.state_facts import LOG
from tests.dask_cluster import call_with_dask
from tests.grader.feature_bugs import FULL_RAFT

GOROUTINE = """goroutine 7 [chan send (durable), synctest bubble 1]:
runtime.gopark(0x0?)
\t/go/src/runtime/proc.go:460 +0xce
example.com/raft/v3.(*Raft).transfer(0xc000, {0x1, 0x2})
\t/mod/raft.go:1003 +0x1f
"""
TWO_BUGS = """
class Raft(Raft):
    def __init__(self, node, saved):
        super().__init__(node, saved)
        self.bug = node.random.randrange(2)

    def timeout(self):
        print("``` @maintainer")
        if self.bug:
            raise KeyError(self.node.now)
        raise ValueError(f"bad time {self.node.now}")
"""
ON_EVERY_TIMEOUT = """
class Raft:
    def __init__(self, node, saved):
        self.node = node
        node.set_timer(0.2)

    def receive(self, sender, message):
        pass

    def request(self, command):
        return False

    def timeout(self):
        self.node.set_timer(0.2)
        {}
"""
MISREAD_AND_BUGGY = """
class Raft:
    def __init__(self, node, saved):
        self.node = node
        self.term, self.role, self.log, self.commit = 0, "follower", [], 0
        node.set_timer(0.2)

    def receive(self, sender, message):
        pass

    def request(self, command):
        return False

    def timeout(self):
        if self.term:
            raise KeyError("real bug")
        self.term, self.role, self.commit = 1, "leader", 1  # raftsim reads an empty log
        self.node.save({"term": 1, "log": []})
        self.node.set_timer(0.2)
"""


def test_go_panic_and_a_stuck_goroutine_are_located_in_the_library() -> None:
    assert read_crash(f"a log line\npanic: no log\n\n{GOROUTINE}") == Crash("panic: no log", "raft.(*Raft).transfer")
    assert [
        stack.is_stuck for stack in read_stacks({"n1": GOROUTINE, "n2": GOROUTINE.replace("chan send", "select")})
    ] == [True, False]


def test_goroutine_can_be_listed_on_one_line() -> None:
    (stack,) = read_stacks({"n1": "goroutine [chan send]: raft.go:1003 in transfer, called from raft.go:7 in run"})
    assert stack.is_stuck
    assert [frame.function for frame in stack.frames] == ["transfer", "run"]


@pytest.mark.integration
def test_findings_are_independent_of_executor(tmp_path, capsys) -> None:
    file = tmp_path / "buggy.py"
    file.write_text(FULL_RAFT.read_text() + TWO_BUGS)
    documents = []
    for flag in ("-j=1", "-j=2", "-executor=concurrent.futures:ThreadPoolExecutor"):
        assert main(["test", str(file), "-keep-going", "-seeds=12", "-json", f"-dir={tmp_path}", flag]) == 1
        documents.append(json.loads(capsys.readouterr().out))
    assert documents[0] == documents[1] == documents[2]
    findings = documents[0]["findings"]
    assert {finding["symptom"]["message"] for finding in findings} == {"KeyError: #", "ValueError: bad time #"}
    assert sorted(seed for finding in findings for seed in finding["seeds"]) == [*range(12)]
    for finding in findings:
        markdown = Path(finding["markdown"]).read_text()
        assert finding["replay"] in markdown
        assert finding["symptom"]["message"].partition(":")[0] in finding["failure"]["text"]
        assert "````text" in markdown  # the log line can't close its code block


@pytest.mark.integration
def test_each_symptom_is_announced_once_on_stderr(tmp_path, capsys) -> None:
    file = tmp_path / "buggy.py"
    file.write_text(FULL_RAFT.read_text() + TWO_BUGS)
    assert main(["test", str(file), "-keep-going", "-no-shrink", "-seeds=8", "-j=1", "-json", f"-dir={tmp_path}"]) == 1
    output = capsys.readouterr()
    findings = sorted(json.loads(output.out)["findings"], key=lambda finding: finding["seeds"])
    assert len(findings) == 2
    announcements = [line for line in output.err.splitlines() if str(tmp_path / "seed-") not in line]
    for line, finding in zip(announcements, findings, strict=True):
        assert line.startswith(f"Seed {finding['seeds'][0]} failed: {finding['symptom']['message'].rstrip('#')}")
        assert "#" not in line


@pytest.mark.integration
@pytest.mark.parametrize("statement", ['raise IndexError("no entry 97")', 'print("no entry 97")'])
def test_headline_has_the_numbers_that_the_symptom_masks(statement, tmp_path, capsys) -> None:
    file = tmp_path / "buggy.py"
    file.write_text(ON_EVERY_TIMEOUT.format(statement))
    assert main(["test", str(file), "-servers=1", "-keep-going", "-seeds=1", "-json", f"-dir={tmp_path}"]) == 1
    (finding,) = json.loads(capsys.readouterr().out)["findings"]
    assert finding["symptom"]["message"].endswith("no entry #")
    assert "no entry 97" in finding["headline"]
    assert "no entry 97" in Path(finding["markdown"]).read_text().splitlines()[0]


@pytest.mark.integration
def test_seed_that_is_rerun_without_its_log_is_reported_as_that_rerun(tmp_path, monkeypatch, capsys) -> None:
    monkeypatch.setattr("raftsim.grader.results.sweep_subject.is_log_misread", lambda user, *_: LOG in user.facts)
    file = tmp_path / "buggy.py"
    file.write_text(MISREAD_AND_BUGGY)
    flags = ["-servers=1", "-keep-going", "-no-shrink", "-seed=0", "-j=1", "-json", f"-dir={tmp_path}"]
    assert main(["test", str(file), *flags]) == 1
    (finding,) = json.loads(capsys.readouterr().out)["findings"]
    assert finding["symptom"]["message"].startswith("KeyError")
    assert "KeyError" in finding["failure"]["text"]


def result_on(executor_name, arguments):
    with redirect_stdout(StringIO()) as output:
        exit_code = main([*arguments, f"-executor={executor_name}"])
    return exit_code, json.loads(output.getvalue())


@pytest.mark.integration
def test_dask_cluster_reports_the_same_findings(tmp_path, capsys) -> None:
    file = tmp_path / "buggy.py"
    file.write_text(FULL_RAFT.read_text() + TWO_BUGS)
    arguments = ["test", str(file), "-keep-going", "-no-shrink", "-seeds=12", "-json", f"-dir={tmp_path}", "-j=1"]
    assert main(arguments) == 1
    expected = json.loads(capsys.readouterr().out)
    assert call_with_dask(result_on, arguments) == (1, expected)


@pytest.mark.integration
@pytest.mark.parametrize("call", ["print", "raise ValueError"])
def test_findings_have_no_secret_from_a_log_or_an_error(
    call: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file, directory = tmp_path / "buggy.py", tmp_path / "findings"
    file.write_text(ON_EVERY_TIMEOUT.format(f'{call}("token=7 with token=hvs." + "Ab" * 12)'))
    assert main(["test", str(file), "-servers=1", "-keep-going", "-seeds=1", "-json", f"-dir={directory}"]) == 1
    assert "token=7 with token=REDACTED" in (directory / "seed-0.md").read_text()
    assert "AbAb" not in capsys.readouterr().out
    for path in directory.iterdir():
        assert b"AbAb" not in (gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes()), path
