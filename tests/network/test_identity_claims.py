"""A second process that runs as the same server is rejected. A restarted or moved server isn't."""

import asyncio
from collections.abc import AsyncIterator, Callable
from dataclasses import replace
from unittest.mock import AsyncMock

import pytest

from raftsim.network import identity_claims
from raftsim.network.dialer import Dialer
from raftsim.network.identity_claims import IdentityClaims
from raftsim.network.tls.ports import TlsPorts
from raftsim.network.transport import TcpNetwork
from raftsim.network.wire.cluster_key import NO_KEY, ClusterKey
from raftsim.network.wire.discovery_messages import Answer, DiscoveryRequest
from raftsim.network.wire.handshake import Hello, encode_hello
from raftsim.network.wire.message_codec import encode
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.discovery_view import LEADERLESS, DiscoveryView
from raftsim.server.roster import MAX_SEEN
from tests.network.fake_dns import FakeDns
from tests.network.helpers import FakeNode, info_of, vote
from tests.network.peers import LIMITS
from tests.network.test_clock import use_virtual_time
from tests.polling import eventually


class Process(FakeNode):
    """A process that runs as server `id` and responds to discovery requests."""

    def __init__(self, id: str, port: int, *, tls: TlsPorts | None = None, key: ClusterKey = NO_KEY) -> None:
        super().__init__()
        self.info = info_of(id, port)
        self.network = TcpNetwork(self.info, "c", limits=LIMITS, tls=tls, key=key)

    async def start(self, **peers: int) -> None:
        await self.network.start(self, ("127.0.0.1", int(self.info.address.rpartition(":")[2])))
        self.network.set_peers({id: f"127.0.0.1:{port}" for id, port in peers.items()})

    def on_discovery_request(self, _: DiscoveryRequest, answer: Callable[[Answer], None]) -> None:
        answer(Answer(DiscoveryView(self.info, "c", process=self.network.process)))


@pytest.fixture
async def pair(ports: list[int]) -> AsyncIterator[tuple[Process, Process]]:
    first, second = Process("n1", ports[0]), Process("n2", ports[1])
    await first.start(n2=ports[1])
    await second.start(n1=ports[0])
    await eventually(lambda: first.seen and second.seen)
    await eventually(lambda: "n2" in first.network._claims._claims, "n1 knows the process of n2")
    yield first, second
    await first.network.stop()
    await second.network.stop()


async def test_duplicate_server_is_rejected_and_original_keeps_links(
    pair: tuple[Process, Process], ports: list[int]
) -> None:
    first, second = pair
    copy = Process("n2", ports[2])
    await copy.start(n1=ports[0])
    await eventually(lambda: copy.taken, "the copy learns of the other process")
    for reason in (copy.taken[0], first.rejected["n2"]):
        for fact in ("n2.global", second.info.address, copy.info.address):
            assert fact in reason
    copy.network.send(vote("n2", "n1", term=9))
    await copy.network.stop()
    second.network.send(vote("n2", "n1", term=2))
    await eventually(lambda: first.received)
    assert first.received == [vote("n2", "n1", term=2)]
    assert first.lost == second.lost == second.taken == []


async def test_moved_or_restarted_server_is_accepted_even_if_its_old_connection_is_open(ports: list[int]) -> None:
    first = Process("n1", ports[0])
    await first.start(n2=ports[1])
    for place in (1, 2):  # the exited process's address, then a new address
        _, old_connection = await asyncio.open_connection("127.0.0.1", ports[0])
        old_connection.write(encode_hello(Hello("c", info_of("n2", ports[1]), "", "ended")))
        await eventually(lambda: "n2" in first.network._claims._claims)
        successor = Process("n2", ports[place])
        await successor.start(n1=ports[0])
        await eventually(lambda: successor.network.send(vote("n2", "n1")))  # noqa: B023 - called immediately
        await eventually(lambda: first.received)
        assert successor.taken == []
        assert first.rejected == {}
        old_connection.close()
        await successor.network.stop()
        first.received.clear()
    await first.network.stop()


async def test_unknown_servers_cannot_exhaust_memory(ports: list[int]) -> None:
    process = Process("n1", ports[0])
    for number in range(MAX_SEEN + 10):
        process.network.check_identity(info_of(f"x{number}", 1), "process", lambda _: None)
    assert len(process.network._claims._claims) == MAX_SEEN


async def test_duplicate_cannot_replace_server_through_discovery(
    pair: tuple[Process, Process], ports: list[int]
) -> None:
    first, second = pair
    conflicts: list[str] = []
    first.network.found(info_of("n2", ports[2]), "another")
    first.network.check_identity(info_of("n2", ports[2]), "another", conflicts.append)
    await eventually(lambda: conflicts)
    assert "two servers are running as n2.global" in conflicts[0]
    assert first.network._links["n2"].address == f"127.0.0.1:{ports[1]}"
    assert first.lost == second.lost == []


def response_from(id: str, process: str) -> Answer:
    return Answer(DiscoveryView(info_of(id, 5), "c", process=process))


def claimed_by_p2(monkeypatch: pytest.MonkeyPatch, query: Callable[..., object]) -> IdentityClaims:
    """Return claims in which process p2 at port 5 is server n2. `query` replaces the query, in virtual time."""
    use_virtual_time(monkeypatch)
    monkeypatch.setattr(identity_claims, "request_discovery", query)
    claims = IdentityClaims(Hello("c", info_of("n1", 1)), None, NO_KEY, Dialer())
    claims.check(info_of("n2", 5), "p2", lambda _: None)
    return claims


async def slow_query(*_: object) -> Answer:
    return await asyncio.sleep(60, response_from("n2", "p2"))


@pytest.mark.parametrize("process", ["p2", ""])
async def test_known_or_legacy_process_is_accepted_immediately(monkeypatch, process: str) -> None:
    results: list[str] = []
    claimed_by_p2(monkeypatch, slow_query).check(info_of("n2", 5), process, results.append)
    assert results == [""]


@pytest.mark.parametrize("port", [4, 5, 6])
async def test_conflict_reports_each_address_once(monkeypatch, port: int) -> None:
    query, results = AsyncMock(return_value=response_from("n2", "p2")), list[str]()
    claimed_by_p2(monkeypatch, query).check(info_of("n2", port), "p3", results.append)
    await asyncio.sleep(1)
    (conflict,) = results
    assert conflict.count("127.0.0.1:5") == conflict.count(f"127.0.0.1:{port}") == 1
    address, request, *_ = query.call_args.args
    assert (address, request.joins, request.view.stage, request.view.coordinated) == (
        "127.0.0.1:5",
        False,
        LEADERLESS,
        True,
    )


@pytest.mark.parametrize(
    "response",
    [response_from("n2", "p1"), response_from("n3", "p2"), ConnectionRefusedError(), ProtocolViolation("no")],
)
async def test_new_process_is_accepted_if_the_previous_process_is_gone(monkeypatch, response) -> None:
    results: list[str] = []
    claimed_by_p2(monkeypatch, AsyncMock(side_effect=[response])).check(info_of("n2", 6), "p3", results.append)
    await asyncio.sleep(1)
    assert results == [""]


async def test_one_of_two_successors_is_accepted_after_the_query_times_out(monkeypatch) -> None:
    async def query(address: str, *_: object) -> Answer:
        return await slow_query() if address == "127.0.0.1:5" else response_from("n2", "p3")

    claims, results = claimed_by_p2(monkeypatch, query), list[str]()
    claims.check(info_of("n2", 6), "p3", results.append)
    await asyncio.sleep(0.1)
    claims.check(info_of("n2", 7), "p4", results.append)
    await asyncio.sleep(1.8)
    assert results == []
    await asyncio.sleep(0.3)
    assert [bool(conflict) for conflict in results] == [False, True]


async def test_stop_cancels_pending_checks(monkeypatch: pytest.MonkeyPatch) -> None:
    claims, results = claimed_by_p2(monkeypatch, slow_query), list[str]()
    claims.check(info_of("n2", 6), "p3", results.append)
    await claims.stop()
    await asyncio.sleep(100)
    assert results == []


async def test_slow_lookup_does_not_hide_a_duplicate(monkeypatch) -> None:
    async def query(address, _request, _tls, _key, dialer):
        await dialer.prepare(address)
        return response_from("n2", "p2")

    use_virtual_time(monkeypatch)
    monkeypatch.setattr(identity_claims, "request_discovery", query)
    dns, results = FakeDns(n2=["127.0.0.1"]), list[str]()
    dns.delays_s["n2"] = 6
    claims = IdentityClaims(Hello("c", info_of("n1", 1)), None, NO_KEY, dns.dialer())
    for process in ("p2", "p3"):
        claims.check(replace(info_of("n2", 5), address="n2:5"), process, results.append)
    await asyncio.sleep(20)
    assert "two servers" in results[1]


async def test_messages_that_arrive_with_the_handshake_wait_for_the_check(pair, ports) -> None:
    first, second = pair
    await second.network.stop()
    _, writer = await asyncio.open_connection("127.0.0.1", ports[0])
    message = vote("n2", "n1")
    writer.write(encode_hello(Hello("c", second.info, process="restarted")) + encode(message))
    try:
        await eventually(lambda: message in first.received)
    finally:
        writer.close()
