"""Under Windows emulation, simulations work as on Linux, and the other commands suggest WSL."""

import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

import pytest

from raftsim.base import system
from tests.agent.processes import REAL, get, running
from tests.prerequisites import not_applicable
from tests.systems import imitating
from tests.web.asking import error_of
from tests.web.test_page_actions import ENDLESS, SHORT, search

pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(sys.platform != "linux", reason=not_applicable("emulation needs Linux")),
]
ENVIRONMENT = os.environ | imitating("windows")
MY_RAFT = str(Path(__file__).parents[1] / "grader" / "my_raft.py")


@pytest.fixture(autouse=True)
def _in_empty_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setitem(ENVIRONMENT, "RAFTSIM_HOME", str(tmp_path / "state"))


def run(*command: str, code: int = 0) -> str:
    done = subprocess.run(
        command, env=ENVIRONMENT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False
    )
    assert done.returncode == code, done.stdout
    return done.stdout


def raftsim(line: str, code: int = 0) -> str:
    return run(*REAL, *line.split(), code=code)


def test_every_module_can_be_imported() -> None:
    program = """
import importlib, pkgutil, raftsim
for module in pkgutil.walk_packages(raftsim.__path__, "raftsim."):
    if not module.name.endswith("__main__"):
        importlib.import_module(module.name)
print(raftsim.base.system.IS_WINDOWS)
"""
    assert run(sys.executable, "-c", program) == "True\n"


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("demo -http-port=0 -rpc-port=0", 1),
        ("cluster start -http-port=0 -rpc-port=0", 1),
        ("agent -dev -http-port=0 -rpc-port=0", 1),
        ("drill lost-quorum -http-port=0 -rpc-port=0", 4),
        ("run leader-crash -live", 4),
        ("compile", 1),
    ],
)
def test_unix_only_commands_suggest_wsl(line: str, code: int) -> None:
    output = raftsim(line, code)
    assert "WSL 2" in output
    assert "Traceback" not in output


def test_scenarios_traces_and_reports() -> None:
    for _ in range(2):  # the second time over the files of the first
        raftsim("run leader-crash -seed=1 -trace=run.jsonl -report=run.html")
        raftsim("site public")
    subprocess.run([*REAL, "replay", "run.jsonl"], check=True)  # without emulation
    assert Path("public/index.html").exists()
    raftsim("sweep leader-crash -seeds=8 -j=2 -keep=all -dir=sweep")


def test_plan() -> None:
    Path("plan.yaml").write_text("name: plan\ncluster: {nodes: 3}\nsteps: [{transfer: n2}]\n")
    assert json.loads(raftsim("plan plan.yaml -seeds=1 -json"))


def test_grader_runs_and_interrupts_infinite_loop() -> None:
    raftsim("test -new raft.go")
    raftsim(f"test {MY_RAFT} -only=elections -seeds=2")
    Path("loop.py").write_text(f"{Path(MY_RAFT).read_text()}\nRaft.timeout = lambda *_: any(0 for _ in iter(int, 1))\n")
    assert "didn't return within" in raftsim("test loop.py -only=elections -seed=1", code=1)


def test_web_ui_and_virtual_demo() -> None:
    with running("demo", "-time=virtual", "-http-port=0", env=ENVIRONMENT) as demo:
        address = demo.wait_for("$env:NOMAD_ADDR='http://").split("'")[1].removeprefix("http://")
        assert get(address, "/v1/agent/self")[0] == get(address, "/v1/metrics")[0] == 200
    with running("ui", "-port=0", env=ENVIRONMENT) as ui:
        page = next(word for word in ui.wait_for("http://").split() if word.startswith("http://"))
        assert search(page, "run", SHORT).body.startswith(b'{"schema":"raftsim.trace/')
        with ThreadPoolExecutor(1) as thread:
            endless = thread.submit(search, page, "run", ENDLESS)
            while wait([endless], 0.2).not_done:  # the command may not have started yet
                search(page, "stop")
        assert "stopped" in error_of(endless.result())


def test_state_machine_is_replayed_in_other_processes() -> None:
    program = """
import sys
sys.path.append(sys.argv[1])
from tests.replicated.test_simulation import banks, run
run(banks.SetOrder, [("enter", "a"), ("enter", "b"), ("draw",)], "protocol")
"""
    assert "two processes differ" in run(sys.executable, "-c", program, str(Path(__file__).parents[2]), code=1)


_TESTS_OF_A_USER = """
import asyncio
from urllib.request import urlopen

async def test_simulated(virtual_cluster):
    killed = virtual_cluster.kill("leader")
    await virtual_cluster.wait_for_leader(other_than=killed)
    assert (await asyncio.to_thread(urlopen, f"{virtual_cluster.address}/v1/status/leader")).status == 200

def test_real(raftsim_cluster):
    pass
"""


def test_pytest_fixtures() -> None:
    Path("test_mine.py").write_text(_TESTS_OF_A_USER)
    output = run(sys.executable, "-m", "pytest", "-p", "no:schemathesis", "-p", "no:asyncio", "test_mine.py", code=1)
    assert "1 passed" in output
    assert system.NO_SERVERS in output
