"""Live servers that are slow to apply entries."""

import pytest

from raftsim.scenario.language.load import parse
from raftsim.scenario.live_runner import run_live
from raftsim.scenario.steps.run_report import PASS

pytestmark = [pytest.mark.live, pytest.mark.integration]

# Each slow server would need 100 seconds for its backlog. The other three are a quorum.
BACKLOG = """
name: backlog
cluster: {nodes: 5, leader: n1}
steps:
  - until: {leader: n1}
  - slow: {node: [n4, n5], apply: 1s}
  - {put: {count: 100, clients: 10}, via: n1}
  - run: 3s
  - clear_faults: true
  - until: {converged: true}
"""
# The backlog is longer than one block, so the leader must lose its leadership and continue after a break.
SLOW_LEADER = """
name: slow-leader
steps:
  - until: {leader: one}
  - {slow: {node: leader, apply: 100ms}, as: slowest}
  - {put: {count: 40, clients: 40}, via: slowest, wait: false}
  - until: {leader: one, not: [slowest]}
  - until: {converged: true}
"""


@pytest.mark.parametrize("text", [BACKLOG, SLOW_LEADER], ids=["cleared", "leader"])
def test_server_with_a_backlog(text):
    report = run_live(parse(text, ""), seed=1, slack=10.0, on_output=print)
    assert report.verdict == PASS, report.reason
