"""Tests for servers that are forked from a single process."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from raftsim.local_cluster import local_node
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.server_starters import ForkingProcess
from tests.agent.processes import PATIENCE_S, alive, wait_until

pytestmark = pytest.mark.live

MISSING = ["agent", "-config=missing.json"]
_LACKING = {"os": ["pidfd_open", "memfd_create", "copy_file_range"], "signal": ["pidfd_send_signal"]}
_REMOVE_FUNCTIONS = f"""
import importlib
for module, names in {_LACKING}.items():
    for name in names:
        vars(importlib.import_module(module)).pop(name, None)
"""


@pytest.mark.linux
def test_forks_start_when_the_block_exits_as_children_of_this_process(tmp_path: Path) -> None:
    logs = [tmp_path / "1", tmp_path / "2"]
    with ForkingProcess() as forking:
        children = []
        for path in logs:
            with path.open("wb") as log:
                children.append(forking.start(MISSING, log, log.fileno()))
        assert all(alive(child.pid) for child in children)
    assert [child.wait() for child in children] == [1, 1]
    assert [child.poll() for child in children] == [1, 1]
    assert [path.read_text() for path in logs] == [
        "==> Error starting agent: missing.json: No such file or directory\n"
    ] * 2


@pytest.mark.linux
def test_exception_inside_the_block_kills_the_forks(tmp_path: Path) -> None:
    children = []

    def interrupted():
        with (tmp_path / "log").open("wb") as log, ForkingProcess() as forking:
            children.append(forking.start(MISSING, log, log.fileno()))
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        interrupted()
    wait_until(lambda: not alive(children[0].pid))
    assert not (tmp_path / "log").read_bytes()


_DIE_INSIDE = """
import os, signal, sys
from raftsim.local_cluster.server_starters import ForkingProcess

with ForkingProcess() as forking:
    child = forking.start(["agent", "-config=missing.json"], sys.stderr.buffer, 2)
    print(child.pid, flush=True)
    os.kill(os.getpid(), signal.SIGKILL)
"""


@pytest.mark.linux
def test_forks_exit_if_the_requesting_process_is_gone() -> None:
    run = subprocess.run([sys.executable, "-c", _DIE_INSIDE], capture_output=True, text=True, timeout=60, check=False)
    assert (run.returncode, run.stderr) == (-signal.SIGKILL, "")
    wait_until(lambda: not alive(int(run.stdout)))


@pytest.mark.linux
def test_early_exit_of_the_forking_process_is_a_one_line_error(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHONHOME", "/nowhere")  # Python does not start
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(2, http_port=0, rpc_port=0), tied=True)
    log = cluster.nodes["n1"].log_path
    log.write_text("==> Error starting agent: this is of the last start\n")
    with pytest.raises(ClusterError, match=r"^can't start the servers: .*Python") as raised:
        cluster.start()
    assert str(raised.value).endswith(log.read_text().splitlines()[-1])


def test_error_says_when_the_log_is_empty(tmp_path: Path) -> None:
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(1, http_port=0, rpc_port=0))
    node = cluster.nodes["n1"]
    with subprocess.Popen(["true"]) as child:  # it may exit before the node records its PID
        node.launch(lambda *_: child)
        with pytest.raises(ClusterError, match=r"^n1 failed to start: no log output$"):
            node.await_ready(time.monotonic() + PATIENCE_S)
        node.abandon()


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
        assert cluster.restart("n1") == "n1"  # a single server takes a different code path
    finally:
        cluster.destroy()


@pytest.mark.linux
def test_forked_servers_are_as_independent_as_separate_processes(tmp_path: Path) -> None:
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


def test_custom_state_machine_gets_a_separate_python_process(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    started = []

    class ThisProcess:
        pid = os.getpid()

    def start(by):
        return lambda *_: started.append(by) or ThisProcess()

    monkeypatch.setattr(local_node, "execute", start("exec"))
    for name, config in (("standard", {}), ("own", {"raftsim.machine": "mine:machine"})):
        cluster = LocalCluster.create(tmp_path / name, ClusterSpec(1, http_port=0, rpc_port=0, config=config))
        node = cluster.nodes["n1"]
        node.launch(start("fork"))
        (node.directory / "pid").unlink()
        node.abandon()
    assert started == ["fork", "exec"]
