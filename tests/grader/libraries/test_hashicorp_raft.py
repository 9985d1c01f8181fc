"""The adapter for hashicorp/raft finds a known bug deterministically, and its labels need specific evidence."""

import json
import shutil
from dataclasses import replace
from io import StringIO
from pathlib import Path

import pytest

from raftsim.grader.invariants.rules import MESSAGES
from raftsim.grader.lab.toolchain import run_go
from raftsim.grader.libraries.hashicorp_raft.library import LIBRARY
from raftsim.grader.libraries.known_issues import matching_issues
from raftsim.grader.libraries.loading import load_library
from raftsim.grader.libraries.pinned import ToolUnavailable
from raftsim.grader.libraries.pinning import pin
from raftsim.grader.simulating.run import Run
from tests.grader.libraries.stand_ins import write_files

REJECTS = "n1 is the leader but didn't accept a command\nn1 [DEBUG] leadership transfer in progress\n"
STUCK = "goroutine [chan send]: raft.go:1003 in leadershipTransfer\n"
WENT_BACK = "n2 went back from term 6 to 4\n"
HEARTBEAT = "n2 [ADAPTER] a heartbeat from term {} bypasses the main goroutine of a Follower in term 3\n"
BEHIND = "n2 stopped at index 5 and didn't reach committed index 14\n"
SUPERSEDED = "{} [ADAPTER] the log store still has entry 5 from term 5, which conflicts with the snapshot\n"


def labels(version, invariant, evidence):
    issues = matching_issues(LIBRARY.known_issues, version, invariant, evidence)
    return [issue.reference.removeprefix("hashicorp/raft") for issue in issues]


@pytest.mark.parametrize(
    ("version", "invariant", "evidence", "expected"),
    [
        ("v1.8.0", "service", REJECTS + STUCK, ["#696"]),
        ("v1.8.0", "service", REJECTS, []),
        ("v1.3.6", "service", REJECTS, ["#493"]),
        ("v1.8.0", "ordering", WENT_BACK + HEARTBEAT.format(6), ["#695"]),
        ("v1.8.0", "ordering", WENT_BACK + HEARTBEAT.format(60), []),
        ("v1.8.0", "catch-up", BEHIND + SUPERSEDED.format("n2"), ["#697"]),
        ("v1.8.0", "catch-up", BEHIND + SUPERSEDED.format("n3") + STUCK, []),
    ],
)
def test_label_needs_specific_evidence(version, invariant, evidence, expected) -> None:
    assert labels(version, invariant, evidence) == expected


def simulate(user, seed):
    events, printed = [], StringIO()
    ending = Run(user, seed, observers=[events.append]).simulate(printed)
    return ending, repr(events), printed.getvalue()


@pytest.mark.timeout(900)  # may include compiling Go's standard library
@pytest.mark.go
@pytest.mark.skipif(shutil.which("go") is None, reason="Go is not installed")
def test_failed_transfer_is_found_and_replays_exactly(tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    try:
        user = load_library(pin("hashicorp/raft@v1.3.6", print))
    except ToolUnavailable as error:
        pytest.skip(str(error))
    user = replace(user, facts=user.facts | {MESSAGES})
    for seed in range(20):
        ending, events, printed = simulate(user, seed)
        if violation := ending.violation:
            evidence = "\n".join([violation.sentence, printed, *ending.stacks.values()])
            if labels("v1.3.6", violation.invariant, evidence) == ["#493"]:
                assert simulate(user, seed)[1:] == (events, printed)
                return
    pytest.fail("no seed found the bug")


@pytest.mark.timeout(900)
@pytest.mark.go
@pytest.mark.skipif(shutil.which("go") is None, reason="Go is not installed")
def test_fork_that_applies_entries_twice_fails(tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    download = run_go(["mod", "download", "-json", "github.com/hashicorp/raft@v1.8.0"], tmp_path, {})
    if download.returncode:
        pytest.skip(f"can't download hashicorp/raft: {download.stdout}{download.stderr}")
    source = Path(json.loads(download.stdout)["Dir"])
    files = {file.name: file.read_text() for file in [*source.glob("*.go"), source / "go.mod"]}
    apply = "resp = r.fsm.Apply(req.log)\n"
    files["fsm.go"] = files["fsm.go"].replace(apply, 2 * apply)
    fork = write_files(tmp_path / "fork", files)
    ending = Run(load_library(pin(str(fork), print)), 0).simulate()
    assert ending.violation.invariant == "apply order"
