"""A server learns about the servers of other regions, both directly and through third servers."""

import pytest

from raftsim.server.peer_messages import PeerInfo
from raftsim.server.regions import FORGET_S, MAX_SERVERS, SILENCE_S, Regions, RegionServer, region_conflict


def server(region: str, number: int = 1) -> RegionServer:
    return RegionServer(region, f"{region}:{number}", f"http://{region}:{number}")


def test_remote_server_expires_without_contact() -> None:
    regions = Regions(server("a"))
    assert regions.merge([server("a", 2)], 0)
    assert not regions.merge([server("b")], 0)
    assert regions.advertised(SILENCE_S) == (server("a"), server("b"))
    assert regions.advertised(SILENCE_S + 1) == (server("a"),)
    assert regions.addresses(FORGET_S) == ["b:1"]
    assert regions.addresses(FORGET_S + 1) == []


def test_gossip_does_not_keep_server_alive() -> None:
    regions = Regions(server("a"))
    for now in (0, 10, 20):
        assert regions.merge([server("a", 2), server("b"), server("a", 3)], now)
    assert regions.alive(10) == [server("b")]
    assert regions.alive(20) == []
    regions.merge([server("b")], 20)
    assert regions.alive(20) == [server("b")]


def test_empty_region_list_is_accepted_and_table_is_bounded() -> None:
    regions = Regions(server("a"))
    assert regions.merge([], 0)
    for number in range(2 * MAX_SERVERS):
        regions.merge([server("b", number)], 0)
    assert len(regions.alive(0)) == MAX_SERVERS


def test_server_ignores_own_record_from_previous_region() -> None:
    """Others still know it by its address and the old region."""
    before, now = server("b"), RegionServer("c", "b:1", "http://b:1")
    regions = Regions(now)
    assert not regions.merge([server("a"), before], 0)
    assert regions.advertised(0) == (now, server("a"))


def test_timeouts_count_from_the_last_contact() -> None:
    regions = Regions(server("b"))
    assert not regions.merge([server("a")], 100)
    assert regions.alive(100 + SILENCE_S) == [server("a")]
    assert regions.addresses(100 + FORGET_S) == ["a:1"]
    assert regions.addresses(101 + FORGET_S) == []


@pytest.mark.parametrize(
    ("name", "region", "own_region"),
    [
        ("n1.east", "", "east"),
        ("n1.example.east", "", "east"),
        ("n1", "", "east"),
        ("n1.west", "east", "east"),
        ("n1.west", "west", ""),
    ],
)
def test_same_or_unknown_region_is_not_a_conflict(name: str, region: str, own_region: str) -> None:
    assert region_conflict(PeerInfo("id", name, "n1:1", 3), region, own_region) == ""


@pytest.mark.parametrize(
    ("name", "region", "shown"),
    [("n1.example.west", "west", "n1.example"), ("", "west", "id"), ("n\n", "west", "'n\\n")],
)
def test_region_conflict_identifies_the_server(name: str, region: str, shown: str) -> None:
    assert region_conflict(PeerInfo("id", name, "n1:1", 3), region, "east").startswith(f"{shown} is in region west,")
