"""A live run checks its clients' histories while the clients keep running."""

import pytest

from raftsim.scenario.language.load import parse
from raftsim.scenario.live.live_clients import LiveClientRun
from raftsim.scenario.live_runner import run_live
from raftsim.scenario.steps.run_report import PASS
from tests.polling import wait_until

pytestmark = pytest.mark.live

SCENARIO = """
name: busy-clients
cluster: {nodes: 1}
clients:
  - {name: writers, count: 4, mix: {put: 1, cas: 1}, keys: 1, rate: 400/s}
  - {name: readers, count: 2, mix: {get: 1}, keys: 1, rate: 200/s}
steps:
  - until: {client: writers, acked: ">= 20"}
  - check: [{linearizable: true}, {exactly_once: true}]
"""


def test_requests_that_return_during_a_check_are_not_a_violation(monkeypatch):
    take_history = LiveClientRun.history

    def slow_history(run):
        history = take_history(run)
        count = len(run.operations)
        wait_until(lambda: len(run.operations) > count + 20)
        return history

    monkeypatch.setattr(LiveClientRun, "history", slow_history)
    report = run_live(parse(SCENARIO, ""), seed=1, slack=10.0, on_output=lambda _: None)
    assert report.verdict == PASS, report.reason
    assert report.history_result.operations >= 20
