"""Any solution that builds in the lab also builds in raftsim, whatever its year and layout."""

from itertools import count

import pytest

from raftsim.grader.lab import build
from raftsim.grader.lab.checks import CHECKS, run_check
from raftsim.grader.lab.hooks import with_hooks
from raftsim.grader.lab.layout import find_layout
from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.grader.simulating.run import MIXED, Options
from tests.grader.lab.test_lab import needs_go, run_grader
from tests.grader.lab_solutions import solution

PERSISTER = """package raft
type Persister struct { raftstate, snapshot []byte }
func (ps *Persister) ReadRaftState() []byte { return ps.raftstate }
func (ps *Persister) ReadSnapshot() []byte { return ps.snapshot }
func (ps *Persister) MyOwnSave(state, snapshot []byte) {
	ps.raftstate = state
	ps.snapshot = snapshot
}
"""


def passes(directory, name) -> bool:
    (check,) = (check for check in CHECKS if check.name == name)
    return run_check(build(str(directory), directory.parents[1]), check, seed=0).outcome == "pass"


@needs_go
def test_gopath_import_private_persister_and_names_from_the_tester(tmp_path) -> None:
    directory = solution(
        tmp_path,
        *('"lab/labrpc"', '"course/src/labrpc"', "persister.Save(", "persister.MyOwnSave("),
        *("persister.ReadRaftState()", "persister.raftstate", "100 * time.Millisecond", "fromTests / fromConfig"),
    )
    (directory.parent / "go.mod").unlink()
    (directory / "persister.go").write_text(PERSISTER)
    (directory / "config.go").write_text("package raft\nconst fromConfig = 10\n")
    (directory / "test_test.go").write_text('package raft\nimport "time"\nconst fromTests = time.Second\n')
    assert passes(directory, "Persist1")


@needs_go
def test_busy_wait_and_crypto_rand_are_allowed(tmp_path) -> None:
    spin = "go func() {\ncrand.Read(make([]byte, 1))\nfor rf.dead == 0 {\n}\n}()\ngo rf.ticker()"
    assert passes(solution(tmp_path, "go rf.ticker()", spin, '"log"', '"log"\ncrand "crypto/rand"'), "InitialElection")


@needs_go
@pytest.mark.parametrize("wait", ["time.Sleep(time.Second)", "<-time.After(time.Second)"])
def test_wait_ends_after_its_deadline(tmp_path, wait) -> None:
    check = "if !time.Now().After(end) {\npanic(end)\n}"
    waiter = f"go func() {{\nend := time.Now().Add(time.Second)\n{wait}\n{check}\n}}()"
    assert passes(solution(tmp_path, "go rf.ticker()", f"{waiter}\ngo rf.ticker()"), "InitialElection")


@needs_go
def test_startup_panic_is_attributed_to_solution(tmp_path) -> None:
    result = run_grader(solution(tmp_path, "go rf.ticker()", "_ = rf.log[9]"), "-seeds=1")
    assert result.returncode == 2
    assert "the solution crashed as soon as it started" in result.stderr
    assert "in Make" in result.stderr


@needs_go
@pytest.mark.parametrize(
    ("edits", "requirement"),
    [
        (("LastLogIndex", "Tail"), "an integer LastLogIndex field in RequestVoteArgs"),
        (
            (
                "Granted bool",
                "Granted int",
                "Granted = true",
                "Granted = 1",
                "!reply.VoteGranted",
                "reply.VoteGranted < 1",
            ),
            "a bool VoteGranted field in RequestVoteReply",
        ),
    ],
)
def test_missing_rpc_field_is_reported(tmp_path, edits, requirement) -> None:
    directory = solution(tmp_path, *edits)
    subject = UserRaft(str(directory), Options(MIXED), is_program=True, lab=build(str(directory), tmp_path))
    assert subject.enabled_by["messages"] == requirement
    assert ("vote" in subject.load().facts) == ("Reply" in requirement)  # votes are inferred from requests


@pytest.mark.parametrize(
    ("tester", "year"),
    [
        ("applyErr", 2018),
        ("applyErr bytesTotal", 2020),
        ("applyErr SnapshotValid rf.CondInstallSnapshot()", 2021),
        ("applyErr ingestSnap rf.CondInstallSnapshot()", 2022),
        ("applyErr ingestSnap // rf.CondInstallSnapshot()", 2023),
    ],
)
def test_year_comes_from_the_tester(tmp_path, tester, year) -> None:
    directory = solution(tmp_path)
    (directory / "config.go").write_text(tester)
    assert find_layout(str(directory)).year == year


@pytest.mark.parametrize(("labrpc", "year"), [("svcMeth argsType", 2025), ("svcMeth", 2026)])
def test_2026_is_recognized_by_its_labrpc(tmp_path, labrpc, year) -> None:
    directory = solution(tmp_path, year=2025)
    directory.with_name("labrpc").mkdir()
    (directory.with_name("labrpc") / "labrpc.go").write_text(labrpc)
    assert find_layout(str(directory)).year == year


def test_commented_imports_are_ignored(tmp_path) -> None:
    layout = find_layout(str(solution(tmp_path, "import (", '// import "../labrpc"\nimport (')))
    assert (layout.prefix, layout.import_path) == ("lab/", "lab/raft")


@pytest.mark.parametrize(
    ("statement", "hook"),
    [
        ("rf.role, rf.votedFor = follower, -1", 'raftsimAt("rf.role,rf.votedFor"); rf.role'),
        ("rf.nextIndex[peers[i]]--", 'raftsimAt("rf.nextIndex")'),
        ("atomic.StoreInt32(&rf.state, 1)", 'raftsimAt("rf.state")'),
        ("atomic.StoreInt32((*int32)(unsafe.Pointer(&rf.state)), 1)", 'raftsimAt("rf.state")'),
        ("rf.state.set(leader)", 'raftsimAt("rf.state")'),
        ("rf.applyCh <- message", 'raftsimAt("apply")'),
        ("for !rf.killed() { // comment", "{ raftsimLoop(0); // comment"),
        ("applyCh <-chan ApplyMsg", ""),
        ("use(a,\n\trf.last.Add(timeout))", ""),
        ("rf.term == args.Term {", ""),
        ("for _, peer := range []int{", ""),
    ],
)
def test_hooks_only_precede_statements(statement, hook) -> None:
    source = f"\t{statement}\n"
    hooked = with_hooks(source.encode(), count()).decode()
    assert hook in hooked if hook else hooked == source


@needs_go
def test_renamed_apply_msg_fields_are_recognized(tmp_path) -> None:
    directory = solution(tmp_path, "CommandIndex", "CommandId", "SnapshotIndex", "SnapshotId", "CommandValid", "Valid")
    assert passes(directory, "BasicAgree")
    assert passes(directory, "SnapshotInstall")


@needs_go
def test_missing_apply_msg_field_is_reported(tmp_path) -> None:
    directory = solution(tmp_path, "CommandIndex", "Position")
    (check,) = (check for check in CHECKS if check.name == "BasicAgree")
    result = run_check(build(str(directory), directory.parents[1]), check, seed=0)
    assert result.outcome != "pass"
    assert "ApplyMsg has no CommandIndex field" in str(result)
