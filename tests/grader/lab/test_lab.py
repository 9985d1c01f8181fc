"""`raftsim test -lab` tests an unmodified MIT lab solution, in any layout or style, with reproducible results."""

import json
import os
import shutil
import signal
import subprocess
import sys

import pytest

from raftsim.grader.lab import LabServer, build
from raftsim.grader.lab.hooks import with_hooks
from raftsim.grader.loading.implementation import BadImplementation, implementation
from raftsim.grader.loading.program import Programs
from raftsim.grader.results.misread_logs import MISREAD_LOG
from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.grader.simulating.run import MIXED, Options, Run
from tests.docs.pages import DOCS, blocks
from tests.grader.lab_solutions import (
    DEAD_TAIL,
    DEPARTURES,
    FORMS,
    FROM_0,
    HIDDEN_DEAD_TAIL,
    MISTAKES,
    OVERSIZED_QUORUMS,
    QUEUED_VOTES,
    SENDS_BEFORE_SAVING,
    STALE_LOG_END,
    UNSAVED,
    solution,
)

COMMAND = [sys.executable, "-m", "raftsim", "test"]
ALL_FACTS = {"term", "role", "vote", "commit", "log", "messages", "snapshot"}


def needs_go(test):
    """Give a test the `go` marker, and skip it if Go isn't installed."""
    installed = pytest.mark.skipif(shutil.which("go") is None, reason="Go is not installed")
    return pytest.mark.go(installed(test))


def subject_in(directory):
    (into := directory.parents[1] / "built").mkdir()
    return UserRaft(str(directory), Options(MIXED), is_program=True, lab=build(str(directory), into))


def loaded(directory):
    return subject_in(directory).load()


def first_violation(user, seeds):
    endings = (Run(user, seed, Options(MIXED)).simulate() for seed in range(seeds))
    return next((ending for ending in endings if ending.violation), None)


def run_grader(directory, *options, **settings):
    command = [*COMMAND, f"-lab={directory}", "-j=1", *options]
    return subprocess.run(command, capture_output=True, text=True, check=False, **settings)


def contents(root):
    return {file: file.read_bytes() for file in root.rglob("*") if file.is_file()}


@needs_go
@pytest.mark.parametrize("year", [2020, 2023, 2025])
def test_correct_solution_passes_and_its_directory_is_unchanged(tmp_path, year) -> None:
    directory = solution(tmp_path, year=year)
    before = contents(tmp_path / "src")
    result = run_grader(directory, "-seeds=3", "-json")
    assert result.returncode == 0, result.stdout + result.stderr
    assert not [group for group in json.loads(result.stdout)["not_checked"] if group["needs"]]
    assert contents(tmp_path / "src") == before


@needs_go
@pytest.mark.parametrize("form", FORMS)
def test_correct_solution_passes_in_every_style(tmp_path, form) -> None:
    user = loaded(solution(tmp_path, *FORMS[form]))
    assert user.facts == ALL_FACTS
    assert first_violation(user, 4) is None


@needs_go
@pytest.mark.parametrize("form", OVERSIZED_QUORUMS)
def test_oversized_quorum_only_fails_while_a_minority_is_down(tmp_path, form) -> None:
    user = loaded(solution(tmp_path, *OVERSIZED_QUORUMS[form]))
    assert user.facts == ALL_FACTS
    violations = [Run(user, seed, Options(MIXED)).simulate().violation for seed in range(4)]
    failures = {(violation.invariant, violation.sentence.endswith(" down")) for violation in violations if violation}
    assert failures == {("service", True)}


@needs_go
@pytest.mark.parametrize("edits", [*DEPARTURES.values(), DEAD_TAIL], ids=[*DEPARTURES, "truncation lowers an index"])
def test_harmless_departure_from_figure_2_passes(tmp_path, edits) -> None:
    user = loaded(solution(tmp_path, *edits))
    assert user.facts == ALL_FACTS
    ending = first_violation(user, 8)
    assert ending is None, ending.violation.sentence


@needs_go
def test_vote_is_checked_against_the_log_that_it_was_saved_with(tmp_path) -> None:
    user = loaded(solution(tmp_path, *QUEUED_VOTES))
    assert user.facts == ALL_FACTS
    ending = first_violation(user, 4)
    assert ending is None, ending.violation.sentence


@needs_go
def test_queued_vote_for_an_outdated_log_fails(tmp_path) -> None:
    only_n1_ignores_the_log = (" && upToDate {", " && (upToDate || rf.me == 0) {")
    appends_first = ("{ drain() }", "{ defer drain() }")
    user = loaded(solution(tmp_path, *QUEUED_VOTES, *only_n1_ignores_the_log, *appends_first))
    assert first_violation(user, 4).violation.invariant == "up-to-date votes"


@needs_go
def test_seed_is_rerun_without_a_log_that_the_solution_contradicts(tmp_path) -> None:
    directory = solution(tmp_path, *HIDDEN_DEAD_TAIL)
    subject = subject_in(directory)
    results = [subject.run(seed) for seed in range(12) if not subject.lab_checks(seed)]
    assert [result.text for result in results if result.failed_check] == []
    seed = next(result.seed for result in results if MISREAD_LOG in result.facts)
    replay = run_grader(directory, f"-seed={seed}")
    assert replay.returncode == 0, replay.stdout + replay.stderr
    assert f"the log in seed {seed} (your RPCs contradicted" in replay.stdout.partition("Not checked:")[2]


@needs_go
@pytest.mark.parametrize(
    "edits",
    [
        (
            "rf.log = append(rf.log[:index-rf.base], entry)",
            "if index > rf.lastIndex() {\nrf.log = append(rf.log, entry)\n}\nrf.log[index-rf.base] = entry",
        ),
        ("rf.me, rf.lastIndex(), rf.termAt(rf.lastIndex())}", "rf.me, rf.lastIndex(), rf.currentTerm}"),
        MISTAKES["a follower does not persist entries"],
    ],
    ids=["a conflict doesn't truncate", "wrong LastLogTerm", "unsaved entries"],
)
def test_real_bug_is_not_mistaken_for_a_misread_log(tmp_path, edits) -> None:
    subject = subject_in(solution(tmp_path, *edits))
    endings = ((seed, Run(subject.load(), seed, subject.options).simulate()) for seed in range(20))
    seed, ending = next((seed, ending) for seed, ending in endings if ending.violation)
    result = subject.result(seed, ending)
    assert result.failed_check == ending.violation.invariant
    assert MISREAD_LOG not in result.facts


@needs_go
def test_stale_log_end_is_not_mistaken_for_misread_log(tmp_path) -> None:
    subject = subject_in(solution(tmp_path, *STALE_LOG_END))
    results = [subject.run(seed) for seed in range(8) if not subject.lab_checks(seed)]
    assert any(result.failed_check for result in results)
    assert [result.seed for result in results if MISREAD_LOG in result.facts] == []


def test_atomic_write_through_a_local_pointer_is_recorded_as_its_field() -> None:
    source = b"func f() {\np := (*uint32)(&rf.role)\natomic.StoreUint32(p, 1)\n}\nfunc g() {\natomic.AddInt32(p, 1)\n}"
    assert with_hooks(source, iter(())) == source.replace(b"atomic.Store", b'raftsimAt("rf.role"); atomic.Store')


@needs_go
def test_lab_without_part_d_does_not_ask_for_snapshots(tmp_path) -> None:
    directory = solution(tmp_path, ") Snapshot(", ") unused(", "SnapshotValid", "IsSnapshot", year=2020)
    result = run_grader(directory, "-seed=1")
    assert result.returncode == 0, result.stdout + result.stderr
    assert "snapshot" not in result.stdout.partition("Not checked:")[2].lower()


@needs_go
def test_leader_that_counts_its_unsaved_entries_is_blamed_for_the_commit(tmp_path) -> None:
    result = run_grader(solution(tmp_path, *SENDS_BEFORE_SAVING), "-seed=0")
    assert "acknowledgments that weren't durable" in result.stdout
    assert "Invariant (commit quorum)" in result.stdout
    assert "\n    rf.commitIndex = index\n" in result.stdout


LOGGER = """package logger
import ("log"; "os"; "syscall")
var Out = log.New(os.Stdout, os.Getenv("TOPIC"), 0)
var limit syscall.Rlimit
func init() { os.Create("raft.log"); syscall.Getrlimit(syscall.RLIMIT_CPU, &limit); Out.Print("limit ", limit.Max) }
"""


@needs_go
def test_realistic_solution_directory(tmp_path) -> None:
    """Cover a path with a space, a symlink, an editor lock file, and a logging package that reads the environment."""
    directory = solution(tmp_path / "my labs", '"log"', '"lab/logger"', "log.Printf(", "logger.Out.Printf(")
    (directory / ".#raft.go").symlink_to("nowhere")
    directory.with_name("logger").mkdir()
    (directory.with_name("logger") / "logger.go").write_text(LOGGER)
    (link := tmp_path / "link").symlink_to(directory.parent)
    before = contents(directory.parent)
    result = run_grader("raft", "-only=3A", "-seed=0", cwd=link, env=os.environ | {"PWD": str(link), "TOPIC": "vote: "})
    assert result.returncode == 0, result.stdout + result.stderr
    assert "vote: leads in term" in result.stdout
    assert "limit 120" in result.stdout  # the CPU limit stops an infinite loop even if raftsim is killed
    assert contents(directory.parent) == before


@needs_go
def test_empty_snapshot_does_not_pass_3d(tmp_path) -> None:
    result = run_grader(
        solution(tmp_path, "rf.keepSnapshot(index, rf.termAt(index), snapshot)", ""), "-only=3D", "-seeds=1"
    )
    assert result.returncode == 2, result.stdout
    assert "a Snapshot method that trims the log" in result.stderr


@needs_go
def test_log_indexes_must_start_at_1(tmp_path) -> None:
    assert (
        "the lab's log indexes start at 1" in first_violation(loaded(solution(tmp_path, *FROM_0)), 1).violation.sentence
    )


@needs_go
def test_entry_from_a_deposed_leader_is_blamed_on_start(tmp_path) -> None:
    append = "rf.log = append(rf.log, Entry{rf.currentTerm, command})"
    directory = solution(tmp_path, append, f"rf.mu.Unlock()\ntime.Sleep(time.Second)\nrf.mu.Lock()\n{append}")
    ending = first_violation(loaded(directory), 8)
    assert "isn't the leader in that term" in ending.violation.sentence
    line = [text.strip() for text in (directory / "raft.go").read_text().splitlines()].index(append) + 1
    assert f"\nat raft.go:{line} in Start" in ending.tracebacks[-1]


@needs_go
@pytest.mark.parametrize(
    "condition", ["term != rf.currentTerm", "term > rf.currentTerm || term < rf.currentTerm && rf.role == follower"]
)
def test_term_that_decreases_is_blamed_on_the_assignment(tmp_path, condition) -> None:
    assignment = "rf.currentTerm, rf.votedFor = term, -1"
    directory = solution(tmp_path, "if term > rf.currentTerm {", f"if {condition} {{")
    result = run_grader(directory, "-only=3A", "-seed=1")
    assert "went back from term" in result.stdout
    assert f"\n    {assignment}\n" in result.stdout


@needs_go
def test_one_missing_persist_is_not_mistaken_for_no_persistence(tmp_path) -> None:
    result = run_grader(solution(tmp_path, "candidate, rf.me\n\trf.persist()", "candidate, rf.me"), "-seed=1")
    assert "its own vote was never saved" in result.stdout
    assert "\n    rf.role = leader\n" in result.stdout
    assert "haven't written persistence" not in result.stdout


@needs_go
@pytest.mark.parametrize("form", UNSAVED)
def test_part_passes_before_anything_is_persisted(tmp_path, form) -> None:
    part, *edits = UNSAVED[form]
    directory = solution(tmp_path, *edits, "rf.persister.Save(state.Bytes(), rf.snapshot)", "")
    result = run_grader(directory, f"-only={part}", "-seeds=2")
    assert result.returncode == 0, result.stdout + result.stderr


@needs_go
def test_same_seed_reproduces_the_run(tmp_path) -> None:
    user = loaded(solution(tmp_path, *FORMS["chance from maps and the clock"]))

    def events(seed):
        seen = []
        Run(user, seed, Options(MIXED), observers=[lambda event: seen.append(repr(event))]).simulate()
        return seen

    seed = next(seed for seed in range(20) if Run(user, seed).plan.stall)
    assert events(seed) == events(seed) != events(seed + 1)


@needs_go
def test_failure_shows_the_invariant_line_and_output(tmp_path) -> None:
    directory = solution(tmp_path, *MISTAKES["every AppendEntries truncates"], year=2025)
    result = run_grader(directory, "-only=3B", "-seeds=300")
    assert result.returncode == 1, result.stderr
    (example,) = (
        block.body for block in blocks(DOCS / "how-to" / "test-an-mit-lab-solution.md") if block.language == "text"
    )
    assert f"{example[1]}\n" in result.stdout  # the invariant
    assert f"{example[3]}\n    rf.log = append(rf.log[:" in result.stdout
    assert "Last lines printed by your code:" in result.stdout
    assert f"Replay: raftsim test -lab={directory} -only=replication -seed=" in result.stdout


@needs_go
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_seeds_run_until_a_signal_and_temp_files_are_removed(tmp_path, monkeypatch, number) -> None:
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    command = [*COMMAND, f"-lab={solution(tmp_path)}", "-only=3A", "-j=2"]
    pipe = subprocess.PIPE
    with subprocess.Popen(command, stdout=pipe, stderr=pipe, text=True, preexec_fn=_restore_sigint) as process:  # noqa: PLW1509
        try:
            assert "No bugs found in 10 seeds" in next(line for line in process.stderr if line.strip())
        finally:
            process.send_signal(number)
        assert process.stdout.read().startswith("PASS")
    assert process.returncode == 0
    assert not [*tmp_path.glob("raftsim-lab-*")]


def _restore_sigint() -> None:
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # background jobs ignore SIGINT


@needs_go
@pytest.mark.parametrize(
    ("statement", "message", "stack"),
    [
        ("_ = rf.log[9]", "panic: runtime error: index out of range [9]", "in lead, called from raft.go:"),
        ("rf.mu.Lock()", "deadlock: GetState has been blocked for 10s", "[sync.Mutex.Lock]: raft.go:"),
        ("for rf.me >= 0 {\n}", "deadlock: GetState has been blocked for 10s", "at raft.go:"),
        ("for i := 0; i >= 0; i |= 1 {\n}", "a loop runs without sleeping", ""),
    ],
    ids=["panic", "deadlock", "busy wait with the lock held", "endless loop"],
)
def test_crash_report_shows_the_solutions_stack_frames(tmp_path, statement, message, stack) -> None:
    directory = solution(tmp_path, "rf.role = leader\n", f"{statement}\nrf.role = leader\n")
    programs = Programs(build(str(directory), tmp_path), LabServer)
    ending = Run(implementation(programs.start, limit_s=0), 0).simulate()
    assert message in ending.violation.sentence
    assert stack in ending.tracebacks[-1]
    assert "runtime/" not in ending.tracebacks[-1]


@needs_go
def test_deadlock_with_many_waiters_points_to_the_caller_of_a_lock_wrapper(tmp_path) -> None:
    leak = "go func() {\nrf.lock() // never unlocked\nfor range 500 {\ngo rf.GetState()\n}\n}()\nrf.role = leader\n"
    wrapper = "func (rf *Raft) lock() {\nrf.mu.Lock()\n}"
    directory = solution(tmp_path, "rf.role = leader\n", leak, "// Elections", wrapper)
    ending = Run(implementation(Programs(build(str(directory), tmp_path), LabServer).start, limit_s=0), 0).simulate()
    assert "deadlock" in ending.violation.sentence
    line = (directory / "raft.go").read_text().splitlines().index("rf.lock() // never unlocked") + 1
    assert f"\nat raft.go:{line} in lead" in ending.tracebacks[-1]
    assert "raftsim_main" not in ending.tracebacks[-1]


@needs_go
def test_compile_error_shows_its_line(tmp_path) -> None:
    with pytest.raises(BadImplementation, match=r"raft.go:\d+:\d+: undefined: nothing"):
        loaded(solution(tmp_path, "rf.currentTerm++", "nothing++"))


@needs_go
@pytest.mark.soak
@pytest.mark.timeout(0)
@pytest.mark.parametrize("mistake", MISTAKES)
def test_common_bugs_are_found(tmp_path, mistake) -> None:
    assert first_violation(loaded(solution(tmp_path, *MISTAKES[mistake])), 300) is not None


@pytest.mark.parametrize(
    ("version", "message"),
    [(None, "'go' command wasn't found"), ("go1.26.3", "but found go1.26.3"), ("go1.99", "be able to reproduce")],
)
def test_missing_or_unsupported_go_gets_install_instructions(tmp_path, monkeypatch, version, message) -> None:
    if version:
        (tmp_path / "go").write_text(f"#!/bin/sh\necho '{tmp_path}'; echo {version}\n")
        (tmp_path / "go").chmod(0o755)
    monkeypatch.setitem(os.environ, "PATH", str(tmp_path))
    with pytest.raises(BadImplementation, match=f"{message}.* Install Go 1.27"):
        build(str(solution(tmp_path)), tmp_path)


def test_directory_without_a_solution_is_rejected(tmp_path) -> None:
    with pytest.raises(BadImplementation, match="such as src/raft or src/raft1"):
        build(str(solution(tmp_path).parent), tmp_path)
