"""Tests for starting server processes."""

import errno
import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from raftsim.agent.process import DEAD, ProcessId
from raftsim.cli.signals import interruptible
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.errors import ClusterError
from tests.polling import wait_until

pytestmark = [pytest.mark.live, pytest.mark.unforked]

_LACKING = {"os": ["pidfd_open", "memfd_create", "copy_file_range"], "signal": ["pidfd_send_signal"]}
_REMOVE_FUNCTIONS = f"""
import importlib
for module, names in {_LACKING}.items():
    for name in names:
        vars(importlib.import_module(module)).pop(name, None)
"""


def test_ctrl_c_during_a_launch_kills_the_new_process(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    children = []
    popen = subprocess.Popen

    def interrupted_popen(*args, **options):
        children.append(popen(*args, **options))
        signal.raise_signal(signal.SIGINT)
        return children[-1]

    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(2, http_port=0, rpc_port=0), tied=True)
    monkeypatch.setattr(subprocess, "Popen", interrupted_popen)
    with interruptible(), pytest.raises(KeyboardInterrupt):
        cluster.start()
    assert [child.returncode for child in children] == [-signal.SIGKILL]


def test_process_that_exits_before_its_id_is_read_is_reaped(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHONHOME", "/nowhere")  # Python does not start
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(1, http_port=0, rpc_port=0), tied=True)
    children = []
    popen = subprocess.Popen

    def slow_popen(*args, **options):
        children.append(popen(*args, **options))
        wait_until(lambda: (process := ProcessId.of(children[-1].pid)) is None or process.state() == DEAD)
        return children[-1]

    monkeypatch.setattr(subprocess, "Popen", slow_popen)
    with pytest.raises(ClusterError, match="failed to start"):
        cluster.start()
    assert [child.returncode for child in children] == [1]


def test_early_exit_is_a_one_line_error(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHONHOME", "/nowhere")  # Python does not start
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(2, http_port=0, rpc_port=0), tied=True)
    log = cluster.nodes["n1"].log_path
    log.write_text("==> Error starting agent: this is of the last start\n")
    with pytest.raises(ClusterError, match=r"^n1 failed to start: .*Python") as raised:
        cluster.start()
    assert str(raised.value).endswith(log.read_text().splitlines()[-1])


def test_error_says_when_the_log_is_empty(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("raftsim.base.system.RUN_MODULE", ("true",))  # it may exit before the node records its PID
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(1, http_port=0, rpc_port=0))
    with pytest.raises(ClusterError, match=r"^n1 failed to start: no log output$"):
        cluster.start()


def test_servers_start_with_missing_os_functions_and_shadowed_modules(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The conda and uv builds of Python lack some functions, and files in the working directory shadow modules."""
    for name in ("queue", "random", "types", "token", "aiohttp"):
        (tmp_path / f"{name}.py").write_text("raise RuntimeError('not the module that was meant')")
    lacking = tmp_path / "lacking"
    lacking.mkdir()
    (lacking / "sitecustomize.py").write_text(_REMOVE_FUNCTIONS)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PYTHONPATH", str(lacking))
    for module, names in _LACKING.items():
        for name in names:
            monkeypatch.delattr(f"{module}.{name}", raising=False)
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(2, http_port=0, rpc_port=0), tied=True)
    try:
        assert cluster.start() == ["n1", "n2"]
        assert cluster.pause("n1") == "n1"
        assert cluster.kill("n1") == "n1"
        assert cluster.restart("n1") == "n1"
    finally:
        cluster.destroy()


@pytest.mark.linux
def test_each_server_runs_in_a_separate_session(tmp_path: Path) -> None:
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(2, http_port=0, rpc_port=0), tied=True)
    try:
        cluster.start()
        for node in cluster.nodes.values():
            process = node.process()
            assert process is not None
            assert os.getsid(process.pid) == process.pid
            shown = Path(f"/proc/{process.pid}/cmdline").read_text().replace("\0", " ")
            assert shown.startswith(f"{sys.executable} -P -m raftsim agent -config={node.directory}/agent.json ")
    finally:
        cluster.destroy()


@pytest.mark.parametrize("error", [errno.EACCES, errno.EIO], ids=errno.errorcode.get)
def test_files_that_cannot_be_listed_are_not_missing(tmp_path, monkeypatch, error):
    node = LocalCluster.create(tmp_path / "cluster", ClusterSpec(nodes=1, http_port=0, rpc_port=0)).nodes["n1"]
    assert not node.has_all_files()
    (node.raft_dir / "wal").mkdir(parents=True)
    (node.raft_dir / "identity.json").touch()
    (node.raft_dir / "wal" / "0000000001.wal").touch()

    def fail(*_):
        raise OSError(error, os.strerror(error))

    with monkeypatch.context() as patch:
        patch.setattr(os, "scandir", fail)
        patch.setattr(os, "listdir", fail)
        assert node.has_all_files()


def test_server_without_a_pid_file_is_found_and_stopped(tmp_path):
    cluster = LocalCluster.create(tmp_path / "cluster", ClusterSpec(nodes=1, http_port=0, rpc_port=0), tied=True)
    cluster.start()
    node = cluster.nodes["n1"]
    process = node.process()
    try:
        (node.directory / "pid").unlink()
        assert node.process() == process
        cluster.stop()
        assert process.state() == DEAD
    finally:
        process.signal(signal.SIGKILL)
        node._child.wait()


def test_malformed_faults_file_is_reported_when_the_server_starts(tmp_path):
    spec = ClusterSpec(nodes=1, http_port=0, rpc_port=0, faults=True)
    cluster = LocalCluster.create(tmp_path / "cluster", spec, tied=True)
    path = cluster.nodes["n1"].faults_path
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text('{"disk": 5}')
    with pytest.raises(ClusterError, match=r"n1 failed to start: .*faults\.json"):
        cluster.start()
