"""Starts a cluster as the README says, in a clone of this repository, with conda's Python 3.15 and with uv.

The Pythons of conda and uv are built for old systems, and lack functions of the standard library.
"""

import os
import re
import shlex
import shutil
import subprocess
from collections.abc import Mapping
from pathlib import Path

import pytest

from tests.agent.processes import PATIENCE_S
from tests.docs.pages import REPOSITORY
from tests.docs.shell import Terminal

README = (REPOSITORY / "README.md").read_text()
FIRST = re.findall(r"^```sh\n(.*)\n```$", README, re.MULTILINE)[0]
OLD_PYTHON = re.findall(r"^```sh\n(.* venv \.uv .*)\n```$", README, re.MULTILINE)[0]
UV = re.findall(r"`(uvx [^`]+)`", README)[0]
INSTALL_S = 300.0  # pip alone needs a minute on a loaded machine

pytestmark = [pytest.mark.downloads, pytest.mark.live, pytest.mark.timeout(600)]


def install_from_conda(prefix: Path, *packages: str) -> None:
    if shutil.which("micromamba") is None:
        pytest.skip("micromamba is not installed")
    create = ["micromamba", "create", "-q", "-y", "-p", prefix, "-c", "conda-forge", "--override-channels"]
    subprocess.run([*create, *packages], check=True)


@pytest.fixture(scope="module")
def environment(tmp_path_factory: pytest.TempPathFactory) -> Mapping[str, str]:
    """Return environment variables with conda's Python and uv on the PATH."""
    prefix = tmp_path_factory.mktemp("conda")
    install_from_conda(prefix, "python=3.15", "uv")
    path = f"{prefix / 'bin'}{os.pathsep}{os.environ['PATH']}"
    own = {"PATH": path, "UV_CACHE_DIR": str(prefix / "cache"), "UV_PYTHON_DOWNLOADS": "never"}
    return {**os.environ, **own, "RAFTSIM_HOME": str(prefix / "state"), "NO_COLOR": "1"}


@pytest.fixture
def clone(tmp_path: Path) -> Path:
    subprocess.run(["git", "clone", "-q", REPOSITORY, tmp_path / "raftsim"], check=True)
    return tmp_path / "raftsim"


@pytest.mark.parametrize("command", [FIRST, UV], ids=["pip", "uvx"])
def test_quick_start_launches_a_cluster(command: str, clone: Path, environment: Mapping[str, str]) -> None:
    check_demo(command, clone, environment)


def test_older_python_starts_a_cluster_with_a_newer_one(clone, environment, tmp_path) -> None:
    """uv finds the newer Python later on the PATH, because the tests don't let it download one."""
    install_from_conda(tmp_path / "old", "python=3.11")
    check_demo(OLD_PYTHON, clone, {**environment, "PATH": f"{tmp_path}/old/bin{os.pathsep}{environment['PATH']}"})


def check_demo(command: str, clone: Path, environment: Mapping[str, str]) -> None:
    terminal = Terminal(f"bash -c {shlex.quote(f'{command} -http-port=0 -rpc-port=0')}", clone, environment)

    def wait_for(text: str, within_s: float = PATIENCE_S) -> None:
        assert terminal.screen.read_until(re.compile(text), within_s), terminal.screen.text

    try:
        wait_for("Ctrl-C to stop", INSTALL_S)
        kill = f"{command.rpartition('&& ')[2].removesuffix('demo')} cluster node kill leader"
        subprocess.run(kill, shell=True, cwd=clone, env=environment, timeout=PATIENCE_S, check=True)
        wait_for("DOWN      killed by SIGKILL")
        terminal.interrupt()
        assert terminal.has_ended(PATIENCE_S)
    finally:
        terminal.close()


def test_live_scenario_runs_with_uvx(clone: Path, environment: Mapping[str, str]) -> None:
    run = f"{UV.removesuffix('demo')} run leader-crash -live"
    subprocess.run(run, shell=True, cwd=clone, env=environment, timeout=INSTALL_S, check=True)
