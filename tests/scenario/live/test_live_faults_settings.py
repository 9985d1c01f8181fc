"""The settings that a scenario passes to live servers."""

from raftsim.scenario.live.live_faults import _plain
from raftsim.server.node_settings import NodeSettings


def test_autopilot_stays_off_if_it_would_promote_a_permanent_non_voter() -> None:
    assert _plain(NodeSettings(autopilot=True))["autopilot"] is True
    assert _plain(NodeSettings(autopilot=True, permanent_non_voters=("n4",)))["autopilot"] is False
