"""`raftsim test -lab` judges a solution of the MIT lab as it is: in each layout and form, and the same each time."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys

import pytest

from raftsim.grader.implementation import BadImplementation, implementation
from raftsim.grader.lab import LabServer, build
from raftsim.grader.program import Programs
from raftsim.grader.run import MIXED, Options, Run
from raftsim.grader.sweep_subject import UserRaft
from tests.docs.pages import DOCS, blocks
from tests.grader.lab_solutions import FORMS, FROM_0, MISTAKES, UNSAVED, solution

COMMAND = [sys.executable, "-m", "raftsim", "test"]
ALL_FACTS = {"term", "role", "vote", "commit", "log", "messages", "snapshot"}


def needs_go(test):
    """All in one process: the first build compiles Go's library, and the others would do so at the same time."""
    installed = pytest.mark.skipif(shutil.which("go") is None, reason="Go is not installed")
    return pytest.mark.slow(pytest.mark.xdist_group("lab")(installed(test)))


def loaded(folder):
    (into := folder.parents[1] / "built").mkdir()
    return UserRaft(str(folder), Options(MIXED), is_program=True, lab=build(str(folder), into)).load()


def first_violation(user, seeds):
    endings = (Run(user, seed, Options(MIXED)).play() for seed in range(seeds))
    return next((ending for ending in endings if ending.violation), None)


def judged(folder, *options, **settings):
    command = [*COMMAND, f"-lab={folder}", "-j=1", *options]
    return subprocess.run(command, capture_output=True, text=True, check=False, **settings)


def contents(root):
    return {file: file.read_bytes() for file in root.rglob("*") if file.is_file()}


@needs_go
@pytest.mark.parametrize("year", [2020, 2023, 2025])
def test_a_right_solution_passes_and_its_folder_stays_as_it_is(tmp_path, year) -> None:
    folder = solution(tmp_path, year=year)
    before = contents(tmp_path / "src")
    result = judged(folder, "-seeds=3", "-json")
    assert result.returncode == 0, result.stdout + result.stderr
    assert not [group for group in json.loads(result.stdout)["not_checked"] if group["needs"]]
    assert contents(tmp_path / "src") == before


@needs_go
@pytest.mark.parametrize("form", FORMS)
def test_a_right_solution_passes_in_each_form(tmp_path, form) -> None:
    user = loaded(solution(tmp_path, *FORMS[form]))
    assert user.facts == ALL_FACTS
    assert first_violation(user, 4) is None


LOGGER = """package logger
import ("log"; "os"; "syscall")
var Out = log.New(os.Stdout, os.Getenv("TOPIC"), 0)
var limit syscall.Rlimit
func init() { os.Create("raft.log"); syscall.Getrlimit(syscall.RLIMIT_CPU, &limit); Out.Print("limit ", limit.Max) }
"""


@needs_go
def test_a_folder_as_people_have_it(tmp_path) -> None:
    """A path with a space, a link to it, an editor's lock, and a package for the log that reads the environment."""
    folder = solution(tmp_path / "my labs", '"log"', '"lab/logger"', "log.Printf(", "logger.Out.Printf(")
    (folder / ".#raft.go").symlink_to("nowhere")
    folder.with_name("logger").mkdir()
    (folder.with_name("logger") / "logger.go").write_text(LOGGER)
    (link := tmp_path / "link").symlink_to(folder.parent)
    before = contents(folder.parent)
    result = judged("raft", "-only=3A", "-seed=0", cwd=link, env=os.environ | {"PWD": str(link), "TOPIC": "vote: "})
    assert result.returncode == 0, result.stdout + result.stderr
    assert "vote: leads in term" in result.stdout
    assert "limit 120" in result.stdout  # an endless loop does not outlive a raftsim that was killed
    assert contents(folder.parent) == before


@needs_go
def test_an_empty_snapshot_does_not_pass_3d(tmp_path) -> None:
    result = judged(
        solution(tmp_path, "rf.keepSnapshot(index, rf.termAt(index), snapshot)", ""), "-only=3D", "-seeds=1"
    )
    assert result.returncode == 2, result.stdout
    assert "a method Snapshot that shortens the log" in result.stderr


@needs_go
def test_commands_count_from_1(tmp_path) -> None:
    assert "the lab counts from 1" in first_violation(loaded(solution(tmp_path, *FROM_0)), 1).violation.sentence


@needs_go
@pytest.mark.parametrize("form", UNSAVED)
def test_a_part_passes_before_anything_is_persisted(tmp_path, form) -> None:
    part, *edits = UNSAVED[form]
    folder = solution(tmp_path, *edits, "rf.persister.Save(state.Bytes(), rf.snapshot)", "")
    result = judged(folder, f"-only={part}", "-seeds=2")
    assert result.returncode == 0, result.stdout + result.stderr


@needs_go
def test_a_seed_repeats_its_run(tmp_path) -> None:
    user = loaded(solution(tmp_path, *FORMS["chance from maps and the clock"]))

    def events(seed):
        seen = []
        Run(user, seed, Options(MIXED), observers=[lambda event: seen.append(repr(event))]).play()
        return seen

    seed = next(seed for seed in range(20) if Run(user, seed).plan.stall)
    assert events(seed) == events(seed) != events(seed + 1)


@needs_go
def test_a_failure_has_the_rule_the_line_and_the_log(tmp_path) -> None:
    folder = solution(tmp_path, *MISTAKES["every AppendEntries truncates"], year=2025)
    result = judged(folder, "-only=3B", "-seeds=300")
    assert result.returncode == 1, result.stderr
    (example,) = (
        block.body for block in blocks(DOCS / "how-to" / "test-an-mit-lab-solution.md") if block.language == "text"
    )
    assert f"{example[1]}\n" in result.stdout  # the rule
    assert f"{example[3]}\n    rf.persister.Save(" in result.stdout
    assert "Last lines printed by your code:" in result.stdout
    assert f"Replay: raftsim test -lab={folder} -only=replication -seed=" in result.stdout


@needs_go
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_seeds_go_on_until_a_signal_and_leave_no_folder(tmp_path, monkeypatch, number) -> None:
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    command = [*COMMAND, f"-lab={solution(tmp_path)}", "-only=3A", "-j=2"]
    pipe = subprocess.PIPE
    with subprocess.Popen(command, stdout=pipe, stderr=pipe, text=True, preexec_fn=_heed_ctrl_c) as process:  # noqa: PLW1509
        try:
            assert "No bugs found in 10 seeds" in next(line for line in process.stderr if line.strip())
        finally:
            process.send_signal(number)
        assert process.stdout.read().startswith("PASS")
    assert process.returncode == 0
    assert not [*tmp_path.glob("raftsim-lab-*")]


def _heed_ctrl_c() -> None:
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # a job in the background ignores it


@needs_go
@pytest.mark.parametrize(
    ("statement", "told", "stack"),
    [
        ("_ = rf.log[9]", "panic: runtime error: index out of range [9]", "in lead, called from raft.go:"),
        ("rf.mu.Lock()", "deadlock: GetState has waited for 10s", "[sync.Mutex.Lock]: raft.go:"),
        ("for rf.me >= 0 {\n}", "a loop never sleeps", ""),
    ],
    ids=["panic", "deadlock", "endless loop"],
)
def test_a_crash_is_told_with_the_lines_of_the_solution(tmp_path, statement, told, stack) -> None:
    folder = solution(tmp_path, "rf.role = leader\n", f"{statement}\nrf.role = leader\n")
    programs = Programs(build(str(folder), tmp_path), LabServer)
    ending = Run(implementation(programs.start, limit_s=0), 0).play()
    assert told in ending.violation.sentence
    assert stack in ending.tracebacks[-1]
    assert "runtime/" not in ending.tracebacks[-1]


@needs_go
def test_a_mistake_of_syntax_is_told_with_its_line(tmp_path) -> None:
    with pytest.raises(BadImplementation, match=r"raft.go:\d+:\d+: undefined: nothing"):
        loaded(solution(tmp_path, "rf.currentTerm++", "nothing++"))


@needs_go
@pytest.mark.soak
@pytest.mark.timeout(0)
@pytest.mark.parametrize("mistake", MISTAKES)
def test_each_usual_mistake_is_found(tmp_path, mistake) -> None:
    assert first_violation(loaded(solution(tmp_path, *MISTAKES[mistake])), 300) is not None


@pytest.mark.parametrize(
    ("version", "told"),
    [(None, "there is no command go"), ("go1.22.5", "go1.22.5 does not have"), ("go1.99", "no run could be repeated")],
)
def test_without_the_right_go_the_way_to_it_is_told(tmp_path, monkeypatch, version, told) -> None:
    if version:
        (tmp_path / "go").write_text(f"#!/bin/sh\necho '{tmp_path}'; echo {version}\n")
        (tmp_path / "go").chmod(0o755)
    monkeypatch.setitem(os.environ, "PATH", str(tmp_path))
    with pytest.raises(BadImplementation, match=f"{told}.* Install Go 1.25"):
        build(str(solution(tmp_path)), tmp_path)


def test_a_folder_without_a_solution_is_refused(tmp_path) -> None:
    with pytest.raises(BadImplementation, match="such as src/raft or src/raft1"):
        build(str(solution(tmp_path).parent), tmp_path)
