"""Tests of a node's settings. tests/docs compares the numeric defaults with the manual."""

import pytest

from raftsim.server.node_settings import NodeSettings


def test_autopilot_is_off_by_default() -> None:
    assert not NodeSettings().autopilot


def test_settings_are_immutable() -> None:
    """All servers in a simulated cluster share one instance."""
    with pytest.raises(AttributeError):
        NodeSettings().trailing_entries = 0  # type: ignore[misc]
