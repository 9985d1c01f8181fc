"""A simulated cluster without ports or threads, as it runs in a browser."""

import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import closing
from typing import Any

import pytest

from raftsim.scenario.interactive.time_travel import RewindableCluster
from raftsim.scenario.interactive.virtual_cluster import VirtualCluster
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import Report
from raftsim.web.page_actions import page_actions
from tests.scenario.interactive.serving import THREE

SHORT = """
name: short
steps:
  - until: {leader: one}
  - put: 5
  - crash: leader
  - until: {leader: one}
"""


def test_interactive_run_matches_batch_run() -> None:
    scenario = parse(SHORT, "short.yaml")
    reports: list[Report] = []
    with closing(VirtualCluster(scenario, 7, ended=reports.append)) as cluster:
        cluster.pace.set(1000)
        while not reports:
            cluster.turn()
    expected = run_simulated(scenario, 7, lambda _: None)
    assert [(report.verdict, report.digest, report.step_starts) for report in reports] == [
        (expected.verdict, expected.digest, expected.step_starts)
    ]


# A simulated cluster doesn't need a server, thread, or event loop. Its caller drives it, as in a browser.

NOT_IN_A_BROWSER = {"aiohttp", "asyncio", "resource", "selectors", "signal", "socket", "ssl", "subprocess"}
IMPORT = """
import sys
platform, sys.platform = sys.platform, "emscripten"
import raftsim.base.system
sys.platform = platform
import raftsim.scenario.interactive.time_travel, raftsim.web.page_actions
print(*sys.modules)
"""


@pytest.fixture
def history() -> Iterator[RewindableCluster]:
    with closing(RewindableCluster(scenario_from_head(THREE, ""), 1)) as history:
        yield history


def act(history: RewindableCluster, path: str, body: dict[str, Any]) -> dict[str, Any]:
    """Return the response to a web UI request."""
    response = page_actions(history, history.pace, history, None)[path](body)
    if isinstance(response, Future):
        while not response.done():
            history.turn()
        response = response.result()
    assert isinstance(response, dict)
    return response


def test_imports_are_available_in_a_browser() -> None:
    imported = subprocess.run([sys.executable, "-c", IMPORT], capture_output=True, text=True, check=True).stdout.split()
    assert "raftsim.scenario.interactive.time_travel" in imported
    assert not NOT_IN_A_BROWSER.intersection(imported)


def test_steps_and_rewinds_work_without_threads(history: RewindableCluster) -> None:
    lines = history.follow()
    assert next(lines)[0].startswith('{"schema"')
    while history.present.target.leader() is None:
        history.turn()
    assert act(history, "time", {"speed": 0}) == {"speed": 0}
    paused_at = history.present.target.now()
    done = act(history, "do", {"steps": [{"crash": "leader"}, {"pause": "any"}, {"crash": "n9"}, {"heal": "all"}]})
    assert "unknown server 'n9'" in done["error"]
    assert "  - crash: leader\n  - pause: any\n  - run: 1s\n" in done["script"]
    assert history.present.target.now() == paused_at, "no time passes between the steps of one request"
    assert any('"kind":"crash"' in line for line in next(lines))
    assert next(lines) == []
    undone = act(history, "back", {"undo": "deed"})
    assert "undoing 0.000 s and 1 action" in undone["told"]
    assert undone["script"] == "", "the steps of one request are undone together"
    assert history.present.target.now() == paused_at
    assert next(lines)[0].startswith('{"schema"'), "a new trace starts"
    assert "rewound to 0.000 s" in act(history, "back", {"time": 0, "nth": 1})["told"]
    assert history.present.target.leader() is None
    assert act(history, "actions", {})["speed"] == 0
