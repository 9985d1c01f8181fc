"""A plan gets the same results wherever its checkpoints are kept."""

import errno
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from itertools import count
from pathlib import Path

import pytest

from raftsim.ops.plan.schedule import check_stages, checkpoint_directory
from tests.ops.plan.plans import plan, rehearse

PLANNED = plan({"name": "three", "cluster": {"nodes": 3}}, "transfer n2")


def checked_results():
    with checkpoint_directory() as directory, ThreadPoolExecutor(1) as pool:
        stages = sorted(check_stages(PLANNED.scenario(PLANNED.steps), [0], pool, 1, directory))
    return [stage.result for stage in stages]


def test_no_temporary_directory_is_needed(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "missing"))
    assert checked_results() == rehearse(PLANNED)


@pytest.mark.parametrize("room", [0, 3])
def test_each_stage_is_checked_once_if_the_disk_fills_up(room, monkeypatch):
    files, write_bytes = count(), Path.write_bytes

    def write_until_full(path, data):
        if next(files) >= room:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        write_bytes(path, data)

    monkeypatch.setattr(Path, "write_bytes", write_until_full)
    assert checked_results() == rehearse(PLANNED)
    assert next(files) > room


@pytest.mark.integration
def test_plan_needs_neither_cloudpickle_nor_msgspec(tmp_path):
    (tmp_path / "model.yaml").write_text("name: three\ncluster: {nodes: 5}\nsteps: []\n")

    def verdict():
        command = [sys.executable, "-m", "raftsim", "plan", "model.yaml", "-do=stop n2", "-seeds=1", "-json"]
        return subprocess.check_output(command, cwd=tmp_path)

    expected = verdict()
    for package in ("cloudpickle", "msgspec"):  # `python -m` looks in the current directory first.
        (tmp_path / f"{package}.py").write_text("raise ModuleNotFoundError(name=__name__)\n")
    assert verdict() == expected
