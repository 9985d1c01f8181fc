"""Test that a read waits for a new cluster's initial configuration."""

import pytest

from raftsim.http.endpoints.stored_config import read_config
from raftsim.machine.autopilot_config import AUTOPILOT
from raftsim.machine.replicated_config import INDEX
from raftsim.server.requests import Query
from tests.http.fakes import FakeAgent, FakeNode, ok


def test_read_waits_for_initial_configuration(agent: FakeAgent, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(FakeNode, "has_initial_config", lambda *_: True)
    steps = read_config(AUTOPILOT, agent, stale=False)
    assert next(steps) == Query(("autopilot",))
    assert steps.send(ok({"modify_index": 1})) == Query(("autopilot", INDEX), after=1, wait_s=2.0)
    assert steps.send(ok({"index": 3})) == Query(("autopilot",))
    with pytest.raises(StopIteration) as stop:
        steps.send(ok({"modify_index": 3}))
    assert stop.value.value == {"modify_index": 3}


@pytest.mark.parametrize(
    ("stale", "index", "configured"),
    [(True, 1, True), (False, 2, True), (False, 1, False)],
    ids=["stale", "already written", "not configured"],
)
def test_read_does_not_wait(
    agent: FakeAgent, monkeypatch: pytest.MonkeyPatch, stale: bool, index: int, configured: bool
) -> None:
    monkeypatch.setattr(FakeNode, "has_initial_config", lambda *_: configured)
    steps = read_config(AUTOPILOT, agent, stale=stale)
    assert next(steps) == Query(("autopilot",), stale)
    with pytest.raises(StopIteration) as stop:
        steps.send(ok({"modify_index": index}))
    assert stop.value.value == {"modify_index": index}
