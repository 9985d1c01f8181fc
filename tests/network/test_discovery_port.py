"""When a server without a cluster queries other servers, reports progress, and gives up. Time is virtual."""

import asyncio
import socket
from collections.abc import AsyncIterator
from dataclasses import replace
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest

from raftsim.network import discovery_port, listening
from raftsim.network.connection_warnings import MAX_LINES
from raftsim.network.discovery_port import DiscoveryPort
from raftsim.network.tls import TlsError
from raftsim.network.wire.cluster_key import ClusterKey
from raftsim.network.wire.discovery_messages import Answer, DiscoveryRequest, encode_discovery
from raftsim.network.wire.frames import frame
from raftsim.network.wire.handshake import Hello, encode_hello
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.discovery import Discovery
from raftsim.server.discovery_view import LEADERLESS, LED, DiscoveryView
from raftsim.server.regions import Regions, RegionServer
from tests.network.helpers import info_of
from tests.network.test_clock import use_virtual_time
from tests.network.test_connection import FakeTransport

LISTED = "127.0.0.1:2"
UNDECIDED = DiscoveryView(info_of("n2", 2))


class Search:
    """Server n5's discovery with fake connections, and a retry interval of 30 s.

    `responses` has the view or error for each address, or None if it never responds. Other addresses refuse
    connections. `queries` and `progress` record the seconds since the start.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self._now = use_virtual_time(monkeypatch, discovery_port)
        self._listen = AsyncMock(return_value=Mock(wait_closed=AsyncMock()))
        self.responses: dict[str, DiscoveryView | Exception | None] = {}
        self.queries: dict[str, list[float]] = {}
        self.progress: dict[float, list[str]] = {}
        monkeypatch.setattr(listening, "listen", self._listen)
        monkeypatch.setattr(discovery_port, "request_discovery", self._query)

    @property
    def elapsed_s(self) -> float:
        return self._now() - 1000

    async def start(self, listed: str = LISTED, *, expect: int = 3, max_tries: int = 0, **options: Any) -> None:
        self.discovery = Discovery(info_of("n5", 5), expect, [listed])
        self.port = DiscoveryPort(self.discovery, 30, self._on_progress, **options)
        await self.port.listen(("127.0.0.1", 5))
        self.task = asyncio.create_task(self.port.run(max_tries))

    def connect(self, data: bytes = b"") -> FakeTransport:
        protocol_factory = self._listen.call_args.args[0]
        transport = FakeTransport(protocol_factory())
        transport.receive(data)
        return transport

    def _on_progress(self, message: str) -> None:
        self.progress.setdefault(self.elapsed_s, []).append(message)

    async def _query(self, address: str, *_: object) -> Answer:
        self.queries.setdefault(address, []).append(self.elapsed_s)
        response = self.responses.get(address, ConnectionRefusedError())
        if isinstance(response, Exception):
            raise response
        return await asyncio.Future[Answer]() if response is None else Answer(response)


@pytest.fixture
async def search(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Search]:
    search = Search(monkeypatch)
    yield search
    search.task.cancel()
    await asyncio.wait([search.task])


def request_from(view: DiscoveryView) -> bytes:
    return encode_discovery(DiscoveryRequest(view))


@pytest.mark.parametrize(("max_tries", "times"), [(1, [0]), (3, [0, 30, 60]), (0, [0, 30, 60, 90])])
async def test_unreachable_address_is_retried_up_to_the_limit(search: Search, max_tries: int, times: list[int]) -> None:
    await search.start(max_tries=max_tries)
    await asyncio.sleep(100)
    assert search.queries == {LISTED: times}
    assert list(search.progress) == times
    assert search.task.done() == bool(max_tries)


async def test_server_gives_up_right_after_its_last_attempt(search: Search) -> None:
    await search.start(max_tries=2)
    assert await search.task is None
    assert search.elapsed_s == 30


async def test_retry_stays_on_schedule_after_an_early_round(search: Search) -> None:
    await search.start(expect=2)
    await asyncio.sleep(29.5)
    search.connect(request_from(DiscoveryView(info_of("n5", 2))))  # has this server's ID, so it won't be polled
    await asyncio.sleep(5)
    assert list(search.progress) == [0, 30]


async def test_known_server_is_polled_every_second(search: Search) -> None:
    search.responses[LISTED] = UNDECIDED
    await search.start()
    await asyncio.sleep(30.5)
    assert search.queries[LISTED] == [0, *range(31)]  # The first response changes the view, which is sent immediately.
    assert list(search.progress) == [0, 30]


@pytest.mark.parametrize(("expect", "duration_s"), [(2, 10), (3, 0)])
async def test_grace_period_only_applies_once_all_servers_have_met(
    search: Search, expect: int, duration_s: int
) -> None:
    search.responses[LISTED] = UNDECIDED
    await search.start(expect=expect, max_tries=1)
    assert await asyncio.wait_for(search.task, 100) is None
    assert search.elapsed_s == duration_s


async def test_grace_period_expires_during_a_slow_query(search: Search) -> None:
    search.responses[LISTED] = UNDECIDED
    await search.start(expect=2, max_tries=1)
    await asyncio.sleep(0.5)
    search.responses[LISTED] = None
    assert await asyncio.wait_for(search.task, 100) is None
    assert search.queries[LISTED][-2:] == [1, 7]  # Each query times out after 5 s.


async def test_leaderless_cluster_is_reported_once_and_joined_after_an_election(search: Search) -> None:
    search.responses[LISTED] = UNDECIDED
    await search.start()
    await asyncio.sleep(2.5)
    search.responses[LISTED] = replace(UNDECIDED, cluster_id="c", stage=LEADERLESS)
    await asyncio.sleep(27)
    search.responses[LISTED] = replace(UNDECIDED, cluster_id="c", stage=LED)
    assert await asyncio.wait_for(search.task, 1)
    assert {seconds: len(messages) for seconds, messages in search.progress.items()} == {0: 1, 3: 1}


async def test_decision_does_not_wait_for_pending_queries_or_connections(search: Search) -> None:
    search.responses[LISTED] = None
    await search.start()
    await asyncio.sleep(36)
    assert search.queries[LISTED] == [0, 35]
    idle = [search.connect(), search.connect()]
    search.connect(request_from(DiscoveryView(info_of("n3", 3), "c", stage=LED)))
    assert await asyncio.wait_for(search.task, 1)
    assert search.elapsed_s == 36
    assert all(connection.closed for connection in (*idle, search.connect()))


@pytest.mark.parametrize("port", [3, 7])
async def test_request_from_a_new_server_triggers_one_early_retry(search: Search, port: int) -> None:
    await search.start()
    for _ in range(2):
        await asyncio.sleep(2.25)
        search.connect(request_from(DiscoveryView(info_of("n3", port))))
    await asyncio.sleep(5)
    assert search.queries[LISTED] == [0, 2.25]


async def test_member_that_dials_in_is_queried_immediately(search: Search) -> None:
    await search.start()
    for _ in range(2):
        await asyncio.sleep(0.25)
        search.connect(encode_hello(Hello("c", info_of("n3", 3))))
    await asyncio.sleep(1)
    assert search.queries["127.0.0.1:3"] == [0.25, 1.25]


@pytest.mark.parametrize("error", [ProtocolViolation, TlsError])
async def test_rejection_is_reported_until_it_stops(search: Search, error: type[Exception]) -> None:
    search.responses[LISTED] = error("wrong key")
    await search.start()
    await asyncio.sleep(1)
    assert search.discovery.rejections == {LISTED: "wrong key"}
    assert search.progress[0] == [search.discovery.waits_for]  # The status and `raftsim why` show the same text.
    assert f"{LISTED}: wrong key" in search.discovery.waits_for
    search.responses.clear()
    await asyncio.sleep(30)
    assert search.discovery.rejections == {}


async def test_unexpected_error_is_propagated(search: Search) -> None:
    search.responses[LISTED] = RuntimeError("oops")
    await search.start()
    with pytest.raises(RuntimeError, match="oops"):
        await asyncio.wait_for(search.task, 1)


@pytest.mark.parametrize("error", [socket.gaierror(-2, "bad name"), ValueError("bad name")])
async def test_hostname_is_retried_until_it_resolves(search: Search, monkeypatch, error: Exception) -> None:
    monkeypatch.setattr(discovery_port, "addresses_of", AsyncMock(side_effect=[error, [LISTED]]))
    await search.start("peers.test:2")
    await asyncio.sleep(1)
    assert search.discovery.unresolved == {"peers.test:2": "bad name"}
    await asyncio.sleep(30)
    assert search.discovery.unresolved == {}
    assert search.queries == {LISTED: [30]}


async def test_servers_in_other_regions_are_recorded(search: Search) -> None:
    regions = Regions(RegionServer("east", "127.0.0.1:5", "http://east"))
    remote = RegionServer("west", LISTED, "http://west")
    search.responses[LISTED] = replace(UNDECIDED, regional=(remote,))
    await search.start(regions=regions)
    await asyncio.sleep(1)
    assert regions.alive(1001) == [remote]


async def test_idle_connections_are_limited_and_time_out(search: Search) -> None:
    await search.start()
    connections = [search.connect() for _ in range(65)]
    await asyncio.sleep(4.9)
    assert [connection.closed for connection in connections] == [True] + [False] * 64
    await asyncio.sleep(0.2)
    assert all(connection.closed for connection in connections)
    assert not search.connect().closed


@pytest.mark.parametrize(
    ("data", "level", "fragments"),
    [
        (b"GET / HTTP/1.1\r\n", "WARNING", ["127.0.0.1:5000", "http://east"]),
        (request_from(UNDECIDED), "WARNING", ["127.0.0.1:5000", "server.encrypt"]),
        (frame(b"\xc1"), "DEBUG", ["invalid msgpack"]),
        (b"", "DEBUG", ["unidentified", "TimeoutError"]),
    ],
    ids=["http", "no key", "invalid", "silent"],
)
async def test_rejected_connection_is_logged(search: Search, caplog, data: bytes, level: str, fragments) -> None:
    await search.start(regions=Regions(RegionServer("east", "127.0.0.1:5", "http://east")), key=ClusterKey(b"secret"))
    await asyncio.sleep(1)
    caplog.set_level("DEBUG", "raftsim.rpc")
    caplog.clear()
    connection = search.connect(data)
    await asyncio.sleep(6)
    assert connection.closed
    (record,) = caplog.records
    assert record.levelname == level
    assert all(fragment in record.getMessage() for fragment in fragments)


async def test_repeated_rejection_does_not_suppress_other_warnings(search: Search, caplog) -> None:
    search.responses[LISTED] = ProtocolViolation("wrong port")
    await search.start()
    await asyncio.sleep(30 * MAX_LINES + 1)  # The rate limit uses real time, so these attempts share one window.
    search.connect(b"GET / HTTP/1.1\r\n")
    search.responses[LISTED] = ProtocolViolation("wrong key")
    await asyncio.sleep(30)
    first, http, changed = caplog.messages
    assert "wrong port" in first
    assert "HTTP request" in http
    assert "wrong key" in changed


async def test_query_timeout_is_logged(search: Search, caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level("DEBUG", "raftsim.rpc")
    search.responses[LISTED] = None
    await search.start()
    await asyncio.sleep(6)
    assert f"{LISTED}: TimeoutError" in caplog.text
