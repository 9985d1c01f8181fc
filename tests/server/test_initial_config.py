"""Tests that a leader writes the autopilot and scheduler configurations from its settings."""

from dataclasses import replace
from typing import Any

import pytest

from raftsim.machine.autopilot_config import AUTOPILOT, WithAutopilot
from raftsim.machine.scheduler_config import SCHEDULER
from raftsim.server.initial_config import InitialConfig
from raftsim.server.node_settings import NodeSettings
from tests.server.harness import Recorder, follower_of_b

CUSTOM: dict[str, Any] = {
    "first_autopilot": replace(AUTOPILOT.default, min_quorum=3),
    "first_scheduler": replace(SCHEDULER.default, preempt_for_batch=True),
}


@pytest.mark.parametrize("name", ["autopilot", "scheduler"])
def test_only_custom_configurations_are_reported(name: str) -> None:
    setting = f"first_{name}"
    view = follower_of_b(**{setting: CUSTOM[setting]}).node.view
    assert list(filter(view.has_initial_config, ["autopilot", "scheduler"])) == [name]


def test_configuration_is_proposed_once_per_term_until_it_is_applied() -> None:
    machine = WithAutopilot(Recorder())
    proposed: list[Any] = []
    initial = InitialConfig(machine, NodeSettings(**CUSTOM), lambda request, _: proposed.append(request))
    initial.tick(term=1)
    initial.tick(term=1)
    autopilot, scheduler = proposed
    machine.apply(10, autopilot.data)
    assert machine.config.min_quorum == 3
    initial.tick(term=2)
    assert proposed == [autopilot, scheduler, scheduler]
