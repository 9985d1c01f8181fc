"""A compiled build is kept only if both builds pass the compared scenarios and swarm seeds with the same digests."""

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
    ("runs", "cause"),
    [
        ([DIFFERENT, PASSED, PASSED, PASSED], "digests differ"),
        ([CRASHED], "compiled build exited with code 70: KeyError: 'n1'"),
        ([FAILED], "compiled build exited with code 1"),
        ([KILLED], "compiled build exited with code -11"),
        ([PASSED, CRASHED], "compiled build exited with code 70"),
        ([PASSED, PASSED, CRASHED], "pure Python exited with code 70"),
    ],
    ids=["different digests", "crash", "failure with a digest", "partial output", "swarm crashes", "pure crashes"],
)
def test_unverified_build_is_deleted(tmp_path, monkeypatch, runs, cause):
    monkeypatch.setattr(subprocess, "run", Mock(side_effect=runs))
    with pytest.raises(Failure, match=cause):
        check_same_digests(tmp_path)
    assert not tmp_path.exists()


def test_build_is_deleted_if_only_a_swarm_seed_differs(tmp_path, monkeypatch):
    real_run = subprocess.run
    seeds = iter(["-seeds=1", "-seeds=2"])

    def run(command, **options):
        return real_run([*command, next(seeds)], **options) if "swarm" in command else PASSED

    monkeypatch.setattr(subprocess, "run", run)
    with pytest.raises(Failure, match="digests differ"):
        check_same_digests(tmp_path)
    assert not tmp_path.exists()
