"""When a member joins, retries, and rejoins, with scripted responses and a manual clock."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest

from raftsim.agent import contacts, joining
from raftsim.agent.config import load
from raftsim.agent.joining import Joining
from raftsim.network.dialer import Dialer
from raftsim.network.wire.discovery_messages import Answer
from raftsim.server.discovery_view import DiscoveryView
from raftsim.server.history import History
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.regions import Regions, RegionServer
from raftsim.server.requests import OK, REFUSED, UNKNOWN, Join, Outcome

A, OWN, B, C = (f"127.0.0.{number}:4647" for number in (1, 2, 3, 4))
START = 1000.0


def view_of(address, region="global", cluster_id="c"):
    info = PeerInfo(f"id-{address}", f"n.{region}", address, 3)
    return DiscoveryView(info, cluster_id, regional=(RegionServer(region, address, ""),))


class Member:
    """The member at OWN. `joins` and `pings` hold the elapsed time and the address of each request that it sent."""

    def __init__(self):
        self.now = START
        self.responses, self.hostnames = {}, {}
        self.joins, self.pings = [], []
        self.live = Mock(view=view_of(OWN), call=AsyncMock(), reachable_peers=list, version_conflict=lambda _: "")
        self.live.node = SimpleNamespace(
            id=view_of(OWN).info.id,
            unresolved={},
            status=lambda **_: {"why": {"waits_for": None}},
            members=lambda: [{"id": view_of(address).info.id, "address": address} for address in (A, OWN, B)],
        )
        self.live.standing = Mock(may_ask=True, should_ask=False, can_add=True, adds=lambda id: id == f"id-{C}")
        self.regions = Regions(view_of(OWN).regional[0])

    def create(self, *retry_join, retry_max=0, interval_s=2):
        config = replace(
            load([], {}, dev=True), retry_join=retry_join, retry_max=retry_max, retry_interval_s=interval_s
        )
        self.joining = Joining(config, self.live, self.regions, None, Dialer())
        return self.joining

    async def request_discovery(self, address, request, *_):
        (self.joins if request.joins else self.pings).append((self.now - START, address))
        if address not in self.responses:
            raise ConnectionRefusedError
        return self.responses[address]

    async def addresses_of(self, address, _):
        if addresses := self.hostnames.get(address, [address]):
            return addresses
        raise OSError("unknown name")

    async def run(self, seconds):
        for step in (0, *[0.5] * (2 * seconds)):
            self.now += step
            for _ in range(30):  # lets every task run until it sleeps again
                await asyncio.sleep(0)


@pytest.fixture
async def member(monkeypatch):
    member = Member()
    monkeypatch.setattr(asyncio.get_running_loop(), "time", lambda: member.now)
    monkeypatch.setattr(joining, "time", SimpleNamespace(monotonic=lambda: member.now))
    monkeypatch.setattr(joining, "request_discovery", member.request_discovery)
    monkeypatch.setattr(contacts, "addresses_of", member.addresses_of)
    yield member
    await member.joining.cancel()


@pytest.mark.parametrize("retry_max", [0, 1])
async def test_member_never_gives_up(member, retry_max):
    member.create(OWN, retry_max=retry_max).start([A])
    await member.run(4)
    assert member.joins == [(0, A), (2, A), (4, A)]


async def test_one_response_is_enough_but_unresolved_names_are_logged(member, caplog):
    member.responses[B] = Answer(view_of(B))
    member.hostnames["typo:4647"] = []
    member.create(A, B, "typo:4647", retry_max=1).start()
    await member.run(4)
    assert member.joins == [(0, A), (0, B)]
    assert "typo:4647" in caplog.text


async def test_server_without_a_leader_rejoins_regardless_of_retry_max(member):
    member.responses[A] = Answer(view_of(A))
    member.create(A, retry_max=1).start()
    await member.run(2)
    member.responses.clear()
    member.live.standing.should_ask = True
    await member.run(3)
    assert member.joins == [(0, A), (3, A), (5, A)]


@pytest.mark.parametrize("starts_isolated", [False, True])
async def test_server_rejoins_as_soon_as_any_peer_can_add_it(member, starts_isolated):
    if not starts_isolated:
        member.responses[A] = Answer(view_of(A))
    member.create(A, retry_max=2, interval_s=30).start()
    await member.run(2)
    member.responses = {B: Answer(view_of(B), "no leader")}
    member.live.standing.should_ask = True
    await member.run(5)
    member.joins.clear()
    member.live.reachable_peers = lambda: [B]
    await member.run(1)
    member.responses[B] = Answer(view_of(B))
    await member.run(1)
    member.live.standing.should_ask = False
    await member.run(5)
    assert member.joins == [(8, B), (9, B)]


async def test_new_server_keeps_joining_until_it_has_a_leader(member):
    member.responses[A] = Answer(view_of(A))
    member.live.standing.should_ask = True
    member.create(A).start()
    await member.run(2)
    member.live.standing.should_ask = False
    await member.run(2)
    assert member.joins == [(0, A), (1, A), (2, A)]


async def test_found_member_is_asked_until_the_leader_decides_but_never_again(member):
    member.live.standing.should_ask = True
    member.live.standing.has_joined = False
    member.create(retry_max=1).start(found=[A])
    await member.run(1)
    member.responses[A] = Answer(view_of(A))
    await member.run(6)
    assert member.joins == [(0, A), (2, A)]


async def test_server_that_lists_only_itself_asks_its_peers_but_adds_no_stranger(member):
    member.responses[B] = Answer(view_of(B, cluster_id=""))
    member.live.reachable_peers = lambda: [B]
    member.live.standing.should_ask = True
    member.create(OWN).start()
    await member.run(2)
    assert member.joins == [(1, B), (2, B)]
    member.live.call.assert_not_called()


@pytest.mark.parametrize("view", [view_of(OWN), view_of(A, "eu")], ids=["itself", "other region"])
async def test_address_outside_the_cluster_is_retried_and_does_not_count_as_joined(member, view):
    member.responses[A] = Answer(view)
    member.create(A, B).start()
    await member.run(2)
    assert member.joins == [(0, A), (0, B), (2, A), (2, B)]
    member.live.found.assert_not_called()


@pytest.mark.parametrize(("addresses", "retries"), [([OWN, A], False), ([OWN, A, B], True)])
async def test_own_hostname_may_have_one_unreachable_address(member, addresses, retries):
    member.responses[OWN] = Answer(view_of(OWN))
    member.hostnames["host:4647"] = addresses
    member.create("host:4647", retry_max=1).start()
    await member.run(2)
    assert ((2, A) in member.joins) == retries


@pytest.mark.parametrize("address", [A, B])
async def test_member_of_the_same_cluster_is_recorded(member, address):
    member.responses[address] = Answer(view_of(address))
    assert await member.create().contact(address) == ""
    member.live.found.assert_called_once_with(view_of(address))
    member.live.call.assert_not_called()


@pytest.mark.parametrize(
    ("response", "reason"),
    [
        (Answer(view_of(A), "no leader"), "no leader"),
        (Answer(view_of(A, cluster_id="other")), "'other'"),
        (Answer(replace(view_of(A), history=History("forked"))), "'forked'"),
    ],
)
async def test_conflict_is_reported(member, response, reason):
    member.responses[A] = response
    assert reason in await member.create().contact(A)
    member.live.found.assert_not_called()


@pytest.mark.parametrize(("kind", "reason"), [(OK, ""), (REFUSED, "can't add"), (UNKNOWN, "may have been added")])
async def test_server_without_a_cluster_is_added(member, kind, reason):
    member.responses[A] = Answer(view_of(A, cluster_id=""))
    member.live.call.return_value = Outcome(kind)
    error = await member.create().contact(A)
    member.live.call.assert_called_once_with(Join(view_of(A).info.id, A))
    assert reason in error
    assert (error == "") == member.live.peer_seen.called == (kind == OK)


async def test_other_regions_and_peers_are_pinged_once_another_region_is_known(member):
    member.create().start()
    await member.run(6)
    assert not member.pings
    member.responses[C] = Answer(view_of(C, "eu"))
    await member.joining.contact(C)
    member.pings.clear()
    await member.run(9)
    assert sorted(member.pings) == [(time, address) for time in (10, 15) for address in (A, B, C)]
    await member.run(20)
    assert [server.address for server in member.regions.alive(member.now)] == [C]
