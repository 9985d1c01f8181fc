"""The lab checks fail a solution for the same reasons as the lab's own tests, and point to the responsible line."""

import json
import re
from pathlib import Path

import pytest

from raftsim.grader.lab import build, checks
from raftsim.grader.lab.checks import CHECKS, CheckRun, run_check, selected_checks
from raftsim.grader.lab.toolchain import GO_SOURCES
from raftsim.grader.results.check_recording import record_check
from raftsim.grader.results.source_files import SourceFiles
from raftsim.machine.variable_commands import decode_command
from raftsim.report.read_trace import read_trace
from raftsim.report.sections import statistics
from tests.grader.lab.test_lab import needs_go, run_grader
from tests.grader.lab_solutions import solution

BY_NAME = {check.name: check for check in CHECKS}
BY_VALUE = ("args := &AppendEntriesArgs{", "args := AppendEntriesArgs{")
# Each value is the check, a part of its message, a part of the line that it points to, and the edits.
FAILURES = {
    "slow election": ("InitialElection", "no leader was elected", "select {", "300+rand", "8000+rand"),
    "arguments by value": ("InitialElection", "labrpc would panic", ".Call(method", *BY_VALUE),
    "wrong service": ("InitialElection", "only knows the service", ".Call(", '"Raft.RequestVote', '"Node.RequestVote'),
    "followers never apply": (
        *("BasicAgree", "1 of the required 3 servers", "func (rf *Raft) AppendEntries"),
        *("rf.commit(min(args.LeaderCommit, index))", ""),
    ),
    "wrong term from Start": (
        *("ConcurrentStarts", "Start returned term 0", "func (rf *Raft) Start"),
        *("rf.lastIndex(), rf.currentTerm, true", "rf.lastIndex(), 0, true"),
    ),
    "fast heartbeats": ("Count", "RPCs", ".Call(method", "Reset(100 * time", "Reset(20 * time"),
    "whole log resent": ("RPCBytes", "bytes to replicate", ".Call(method", "rf.nextIndex[peer] - 1", "0"),
    "slow backtracking": (
        *("Figure8Unreliable", "has rejected the last", "rf.nextIndex[peer] ="),
        *("rf.retryIndex(index)", "index", "= next\n\t\trf.replicateTo(peer)", "= next"),
    ),
    "log never trimmed": (
        *("SnapshotBasic", "bytes of Raft state", "func (rf *Raft) Snapshot"),
        *("rf.keepSnapshot(index, rf.termAt(index), snapshot)", ""),
    ),
    "log.Fatal": ("InitialElection", "exited the program", "log.Fatalf(", "log.Printf(", "log.Fatalf("),
    "lock taken twice": (
        "InitialElection",
        "deadlock",
        "rf.mu.Lock() // again",
        "rf.role = leader\n",
        "rf.mu.Lock() // again\n",
    ),
}


@needs_go
@pytest.mark.parametrize("mistake", FAILURES)
def test_check_fails_at_the_responsible_line(tmp_path, mistake) -> None:
    name, message, code, *edits = FAILURES[mistake]
    directory = solution(tmp_path, *edits)
    run = run_check(build(str(directory), tmp_path), BY_NAME[name], seed=0)
    files = SourceFiles([directory])
    assert message in run.problem
    assert code in files.excerpt(run.place or files.innermost_frame(run.stacks)).code


@needs_go
def test_failed_check_gets_a_line_a_report_and_a_replay_command(tmp_path) -> None:
    result = run_grader(
        solution(tmp_path, "atomic.StoreInt32(&rf.dead, 1)", "make(chan int) <- 1"), "-only=3A", "-seeds=1", "-json"
    )
    assert result.returncode == 1, result.stderr
    failure = json.loads(result.stdout)["failure"]
    assert (failure["rule"], failure["place"].partition(":")[0]) == ("lab checks", "raft.go")
    assert failure["replay"].endswith("-seed=0")
    assert "make(chan int)" in Path(failure["page"].removeprefix("file://").partition("#")[0]).read_text()


@needs_go
def test_check_is_reproducible_and_warns_about_lowercase_fields(tmp_path) -> None:
    command = build(str(solution(tmp_path, "\tVoteGranted bool", "VoteGranted bool\nreason string")), tmp_path)
    first, second = (run_check(command, BY_NAME["Figure8Unreliable"], seed=1) for _ in range(2))
    assert first == second
    (warning,) = checks.run_round(command, (BY_NAME["InitialElection"],), 0).warnings
    assert "lower-case field reason of RequestVoteReply" in warning


def test_every_check_is_implemented() -> None:
    assert re.findall(r'^\t"(\w+)": ', (GO_SOURCES / "checks_a_b.go").read_text(), re.MULTILINE) == [*BY_NAME]


@pytest.mark.parametrize(("year", "count"), [(2018, 17), (2020, 18), (2021, 24), (2022, 25), (2023, 28), (2026, 28)])
def test_checks_are_selected_by_lab_year(year, count) -> None:
    assert len(selected_checks(year, "", has_snapshots=True)) == count


@pytest.mark.parametrize(
    ("outcomes", "fails", "warns"),
    [
        (["pass"], False, False),
        (["violation"], True, False),
        (["miss", "pass", "miss"], True, False),
        (["miss", *["pass"] * 5], False, True),
    ],
)
def test_miss_only_counts_if_it_recurs(monkeypatch, outcomes, fails, warns) -> None:
    runs = (CheckRun(CHECKS[0], outcome, "too slow", "", "", [], "") for outcome in outcomes)
    monkeypatch.setattr(checks, "run_check", lambda *_: next(runs))
    failure, warnings = checks.run_round.__wrapped__((), CHECKS[:1], 0)
    assert (failure is not None, bool(warnings)) == (fails, warns)


def test_failed_check_is_recorded_as_a_trace(tmp_path) -> None:
    events = [
        ["servers", 2],
        *(["start", name] for name in ("n1", "n2")),
        ["send", "n1", "n2", 0, "AppendEntries", "AppendEntries", 1],
        ["deliver", 0],
        *([kind, "n2"] for kind in ("disconnect", "crash", "connect", "start")),
    ]
    lines = [json.dumps([time, *event]).encode() for time, event in enumerate(events)]
    (tmp_path / "raft.go").write_text("first\nsecond\n")
    run = CheckRun(CHECKS[0], "miss", "too slow", "raft.go:2 in Start", "", lines, "")
    trace = str(tmp_path / "trace.jsonl")
    recorded = record_check(run, 0, directory=str(tmp_path), trace=trace, source="", output=None)
    assert [step for _, step in recorded.steps] == [
        "n2 is disconnected",
        "n2 crashes",
        "n2 is reconnected",
        "n2 restarts",
    ]
    assert recorded.clues[0].excerpt.code == "second"
    model, _ = read_trace(trace, recorded.ending.violation, decode_command)
    assert model.traffic.sent == {"CustomMessage": 1}
    assert model.traffic.entries is model.traffic.syncs is model.traffic.committed is None
    tiles = str(statistics(model.figures, model))
    assert (tiles.count("not recorded"), tiles.count("not measured")) == (2, 2)
    assert {span.server for span in model.faults} >= {"n2"}
