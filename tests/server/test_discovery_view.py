"""Tests of a discovery view's defaults and region."""

from raftsim.server.discovery_view import DiscoveryView
from raftsim.server.regions import RegionServer
from tests.server.test_discovery import info


def test_minimal_view_makes_no_claims() -> None:
    view = DiscoveryView(info("b"))
    assert (view.expect, view.complete, view.region) == (0, False, "")


def test_region_is_the_first_listed_servers() -> None:
    regional = (RegionServer("east", "b:1", ""), RegionServer("west", "c:1", ""))
    assert DiscoveryView(info("b"), regional=regional).region == "east"
