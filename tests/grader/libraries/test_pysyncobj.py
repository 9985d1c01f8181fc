"""The adapter for PySyncObj finds a known bug deterministically, and only labels the releases that have a bug."""

import gzip
import json
import os
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from raftsim.grader.libraries.known_issues import matching_issues
from raftsim.grader.libraries.pinned import ToolUnavailable
from raftsim.grader.libraries.pinning import pin
from raftsim.grader.libraries.pysyncobj_adapter.library import LIBRARY

OLDER_TERM = "n1, the leader in term 38, committed index 5, whose entry is from term 13"
UNSAVED_VOTE = "n2 sent its vote to n1 in term 1 before the vote was durable"


@pytest.mark.parametrize(
    ("number", "invariant", "evidence", "last_affected", "first_fixed"),
    [
        (166, "commit index rises", "n1 decreased its commit index from 1 to 0", "0.3.11", "0.3.12"),
        (167, "match index rises", "n1 decreased its match index for n2 in term 3 from 5 to 4", "0.3.11", "0.3.12"),
        (169, "commit quorum", OLDER_TERM, "0.3.11", "0.3.12"),
        (202, "durable before send", UNSAVED_VOTE, "0.3.15", "0.3.16"),
    ],
)
def test_label_does_not_apply_to_fixed_release(number, invariant, evidence, last_affected, first_fixed) -> None:
    def labels(version):
        return [issue.reference for issue in matching_issues(LIBRARY.known_issues, version, invariant, evidence)]

    assert labels(last_affected) == [f"bakwc/PySyncObj#{number}"]
    assert labels(first_fixed) == []


def findings_of(arguments, directory, hash_seed):
    """Run `raftsim` in a new process, because the order of a set of strings differs between processes."""
    command = [sys.executable, "-m", "raftsim", *arguments, "-no-shrink", "-j=1", "-json", f"-dir={directory}"]
    environment = {**os.environ, "PYTHONHASHSEED": str(hash_seed)}
    result = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert result.returncode == 1, result.stderr
    return json.loads(result.stdout)["findings"]


def trace_of(finding):
    return gzip.decompress(Path(finding["trace"]).read_bytes())


@pytest.mark.downloads
def test_unsaved_vote_is_found_and_replays_exactly(tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    try:
        pin("pysyncobj@0.3.15", print)
    except ToolUnavailable as error:
        if not str(error).startswith("can't download"):
            raise
        pytest.skip(str(error))
    findings = findings_of(["test", "-library=pysyncobj@0.3.15", "-seeds=1..5"], tmp_path / "sweep", hash_seed=1)
    (found,) = (finding for finding in findings if finding["matches"])
    assert [match["reference"] for match in found["matches"]] == ["bakwc/PySyncObj#202"]
    _, *arguments = shlex.split(found["replay"])
    (replayed,) = findings_of(arguments, tmp_path / "replay", hash_seed=2)
    assert (replayed["text"], replayed["matches"]) == (found["text"], found["matches"])
    assert trace_of(replayed) == trace_of(found)
