"""A compiled build is kept only if both builds pass the compared scenarios with the same digests."""

import subprocess
from unittest.mock import Mock

import pytest

from raftsim.base.errors import Failure
from raftsim.bughunt.compare_builds import check_same_digests

PASSED = subprocess.CompletedProcess([], 0, '{"digest": "a"}\n', "")
DIFFERENT = subprocess.CompletedProcess([], 0, '{"digest": "b"}\n', "")
FAILED = subprocess.CompletedProcess([], 1, PASSED.stdout, "")
CRASHED = subprocess.CompletedProcess([], 70, "", "Traceback\nKeyError: 'n1'\n")
KILLED = subprocess.CompletedProcess([], -11, '{"dig', "")


@pytest.mark.usefixtures("unusual_interpreter")
def test_build_is_kept_if_real_runs_agree(tmp_path, monkeypatch):
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    check_same_digests(tmp_path)
    assert tmp_path.exists()


@pytest.mark.parametrize(
    ("compiled", "pure", "cause"),
    [
        (DIFFERENT, PASSED, "digests differ"),
        (CRASHED, CRASHED, "compiled build exited with code 70: KeyError: 'n1'"),
        (FAILED, PASSED, "compiled build exited with code 1"),
        (KILLED, PASSED, "compiled build exited with code -11"),
        (PASSED, CRASHED, "pure Python exited with code 70"),
    ],
    ids=["different digests", "both crash", "failure with the same digest", "partial output", "pure Python crashes"],
)
def test_unverified_build_is_deleted(tmp_path, monkeypatch, compiled, pure, cause):
    monkeypatch.setattr(subprocess, "run", Mock(side_effect=[compiled, pure]))
    with pytest.raises(Failure, match=cause):
        check_same_digests(tmp_path)
    assert not tmp_path.exists()
