"""Tests of what a server infers from the discovery views of earlier releases."""

import pytest

from raftsim.server.discovery_view import DiscoveryView
from raftsim.server.regions import RegionServer
from tests.server.test_discovery import info

OWN = (("id-b", "b:1"),)
OTHERS = (("id-a", "a:1"), ("id-c", "c:1"))


@pytest.mark.parametrize(
    ("view", "stage"),
    [
        (DiscoveryView(info("b")), "ready"),
        (DiscoveryView(info("b"), reported_stage="searching"), "searching"),
        (DiscoveryView(info("b"), "x", first=OWN), "bootstrapping"),
        (DiscoveryView(info("b"), "x", first=OWN, coordinated=True, has_term=True), "led"),
        (DiscoveryView(info("b"), "x", first=OTHERS, coordinated=True), "leaderless"),
        (DiscoveryView(info("b"), "x", first=OTHERS), "led"),
    ],
)
def test_stage_is_inferred_unless_reported(view: DiscoveryView, stage: str) -> None:
    assert view.stage == stage


def test_minimal_view_makes_no_claims() -> None:
    view = DiscoveryView(info("b"))
    assert (view.expect, view.complete, view.region) == (0, False, "")


def test_region_is_the_first_listed_servers() -> None:
    regional = (RegionServer("east", "b:1", ""), RegionServer("west", "c:1", ""))
    assert DiscoveryView(info("b"), regional=regional).region == "east"
