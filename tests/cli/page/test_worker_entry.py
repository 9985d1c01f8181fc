"""The web UI's worker, running in CPython instead of a browser."""

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from raftsim.cli.page.worker_entry import Searches, start_cluster
from raftsim.web.static_site.python_archive import _imported_modules, _source
from tests.interpreters import PYODIDE

TEST = """
import json
from raftsim.cli.page.worker_entry import OwnRaft
OwnRaft(print).request("test", json.dumps({"text": "class Raft: pass", "only": ""}), print)
"""
SHORT = "name: well\nsteps:\n  - run: 1ms\n"


class Page:
    """Follows three servers, which have a leader, and sends requests to them."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self.cluster = start_cluster(3, 1, lambda text: self.lines.extend(text.split("\n")))
        self.cluster.turn()
        assert any('"role":"leader"' in line for line in self.lines)

    def request(self, path: str, **body: Any) -> str:
        responses: list[str] = []
        self.cluster.request(path, json.dumps(body) if body else "", responses.append)
        while not responses:
            self.cluster.turn()
        return responses[0]


def test_actions_and_undo() -> None:
    page = Page()
    assert json.loads(page.request("actions"))["speed"] == 1
    assert "killed" in json.loads(page.request("do", crash="leader"))["told"]
    assert "crash" in json.loads(page.request("actions"))["script"]
    assert '"kind":"crash"' in page.request("recorded")
    assert " and 1 action" in json.loads(page.request("back", undo="deed"))["told"]
    assert json.loads(page.request("back", undo="deed")) == {"error": "nothing to undo"}
    assert json.loads(page.request("time", speed=-1)) == {"error": "the speed must be between 0 and 1000"}


def test_invalid_server_count_is_rejected() -> None:
    with pytest.raises(ValueError, match="must have 1 to 9 servers, got 10"):
        start_cluster(10, 1, print)


def search(**body: str) -> str:
    responses: list[str] = []
    Searches().request("search", json.dumps(body), responses.append)
    return responses[0]


def test_search_returns_a_trace_result_or_error() -> None:
    trace = search(search="run", scenario=SHORT, seed="1")
    assert trace.startswith('{"schema":"raftsim.trace/')
    assert json.loads(search(search="judge", trace=trace))["verdict"] == "nobody"
    assert json.loads(search(search="run", scenario="steps: 1", seed="1"))["error"].startswith("the scenario:1:")
    assert json.loads(search(search="demo"))["error"].startswith("unknown search 'demo'")


@pytest.mark.integration
def test_user_implementation_is_tested(tmp_path: Path) -> None:
    """Use a separate process, because Python caches the user's module."""
    lines = subprocess.run(
        [sys.executable, "-c", TEST], cwd=tmp_path, capture_output=True, text=True, check=True
    ).stdout
    progress, answer = lines.splitlines()
    assert progress == "0 of 200 seeds"
    assert "class Raft has no receive or timeout or request method" in json.loads(answer)["error"]


@pytest.mark.integration
def test_search_imports_are_available_in_pyodide() -> None:
    body = {"search": "run", "scenario": "name: a\ncluster: {nodes: 1}\nsteps: [until: {leader: one}]\n", "seed": "1"}
    code = f"""
import json, sys
sys.modules["resource"] = None  # importing it fails, as in Pyodide
platform, sys.platform = sys.platform, "emscripten"
import raftsim.base.system
sys.platform = platform
from raftsim.cli.page.worker_entry import Searches
Searches().request("search", {json.dumps(body)!r}, print)
"""
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=False)
    assert '"schema":"raftsim.trace' in done.stdout, done.stderr


LIST_DATA_FILES = """
import importlib, sys, time
del time.thread_time  # A browser has no such clock.
import raftsim
from raftsim.web.static_site.python_archive import _imported_modules

def report(event, args):
    path = str(args[0]) if event == "open" else ""
    if path.startswith(raftsim.__path__[0]) and ".py" not in path.rpartition("/")[2]:
        print(path)

sys.addaudithook(report)
for name in _imported_modules():
    if name.startswith("raftsim."):
        importlib.import_module(name)
"""


def test_modules_load_without_data_files() -> None:
    """The archive that a browser downloads contains only modules."""
    assert subprocess.check_output([sys.executable, "-c", LIST_DATA_FILES], text=True) == ""


@pytest.mark.integration
def test_modules_parse_in_pyodides_python(tmp_path):
    """`ast.parse` accepts newer syntax even with a `feature_version`, so this uses ruff's parser."""
    pytest.importorskip("ruff")
    (too_new := tmp_path / "too_new.py").write_text("lazy import json\n")
    sources = [source for name in _imported_modules() if (source := _source(name))]
    target = f"--target-version=py{PYODIDE.replace('.', '')}"
    options = ("--isolated", "--no-cache", target, "--select=E902", "--output-format=json")
    done = subprocess.run(
        [sys.executable, "-m", "ruff", "check", *options, too_new, *sources], capture_output=True, check=False
    )
    assert len(sources) > 100
    assert {problem["filename"] for problem in json.loads(done.stdout)} == {str(too_new)}
