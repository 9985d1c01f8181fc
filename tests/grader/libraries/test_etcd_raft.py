"""The adapter for etcd-io/raft finds a known bug deterministically, and its labels need specific evidence."""

import shutil
from dataclasses import replace

import pytest

from raftsim.grader.findings.symptoms import observe
from raftsim.grader.invariants.rules import MESSAGES
from raftsim.grader.libraries.etcd_raft.library import LIBRARY
from raftsim.grader.libraries.known_issues import matching_issues
from raftsim.grader.libraries.loading import load_library
from raftsim.grader.libraries.pinned import ToolUnavailable
from raftsim.grader.libraries.pinning import pin
from raftsim.grader.simulating.run import Run

STALE_READ = """\
n2 answered a read from its state at index 61, but the write at index 63 was visible to clients
n1 ADAPTER: the leader {} a voter, and confirms {} while handling "{}"
n2 ADAPTER: answering read 15 at index 61
"""


@pytest.mark.parametrize(
    ("version", "confirmation", "expected"),
    [
        ("v3.7.0", ("isn't", "read 15", "MsgReadIndex"), ["#534"]),
        ("v3.7.0", ("isn't", "read 150", "MsgReadIndex"), []),
        ("v3.7.0", ("isn't", "read 15", "MsgHeartbeatResp"), []),
        ("v3.7.0", ("is", "read 15", "MsgReadIndex"), []),
        ("v3.6.0", ("is", "read 15, read 9 again", "MsgHeartbeatResp"), ["#397"]),
        ("v3.7.0", ("is", "read 15, read 9 again", "MsgHeartbeatResp"), []),
        ("v3.6.0", ("is", "read 15, read 9", "MsgHeartbeatResp"), []),
        ("v3.6.0", ("is", "read 14, read 9 again", "MsgHeartbeatResp"), []),
    ],
)
def test_label_needs_specific_evidence(version, confirmation, expected) -> None:
    issues = matching_issues(LIBRARY.known_issues, version, "fresh reads", STALE_READ.format(*confirmation))
    assert [issue.reference.removeprefix("etcd-io/raft") for issue in issues] == expected


def simulate(user, library, seed):
    events = []
    observation = observe(Run(user, seed, observers=[events.append]), library)
    return observation.symptom, repr(events), observation.logs


@pytest.mark.timeout(900)  # may include compiling Go's standard library
@pytest.mark.go
@pytest.mark.skipif(shutil.which("go") is None, reason="Go is not installed")
def test_removed_leaders_stale_read_is_found_and_replays_exactly(tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    try:
        library = pin("etcd-io/raft@v3.6.0", print)
        user = load_library(library)
    except ToolUnavailable as error:
        pytest.skip(str(error))
    user = replace(user, facts=user.facts | {MESSAGES})
    for seed in range(400):
        if user.declaration.draw_settings(seed)["StepDownOnRemoval"]:
            continue  # this setting prevents the bug
        symptom, *recording = simulate(user, library, seed)
        if symptom and symptom.issues == ("etcd-io/raft#534",):
            assert simulate(user, library, seed) == (symptom, *recording)
            return
    pytest.fail("no seed found the bug")
