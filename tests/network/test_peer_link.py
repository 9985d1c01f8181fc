"""Tests of the conclusions from a broken link: the peer has restarted, is silent, or has exited."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, closing
from itertools import pairwise
from unittest.mock import Mock

import pytest

from raftsim.network.limits import RpcLimits
from raftsim.network.peer_link import Link
from raftsim.network.wire.handshake import Hello, encode_hello
from tests.network.fake_dns import FakeDns
from tests.network.helpers import info_of, stop_listening
from tests.network.peers import Peers, connected
from tests.network.test_clock import use_virtual_time
from tests.network.test_connection import FakeTransport, rpc_port
from tests.polling import eventually


async def test_peer_exit_is_detected_immediately_and_reported_once(
    peers: Peers, caplog: pytest.LogCaptureFixture
) -> None:
    a = await peers.start("n1", knows="n2", limits=RpcLimits(reconnect_min_s=1000, reconnect_max_s=1000))
    await peers.start("n2", knows="n1")  # it dials n1, which then dials back, if the first attempt came too early
    await connected(a)
    await peers.stop("n2")
    await eventually(lambda: a.node.refused == ["n2"])
    caplog.set_level("DEBUG", "raftsim.rpc")
    a.network._links["n2"].redial()
    await eventually(lambda: caplog.messages, "a second attempt was refused")
    await peers.start("n2", knows="n1")
    await connected(a, links=2)
    assert a.node.refused == a.node.lost == ["n2"]


async def test_peer_that_never_connected_is_not_reported_as_exited(
    peers: Peers, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level("DEBUG", "raftsim.rpc")
    a = await peers.start("n1", knows="n2")
    await eventually(lambda: len(caplog.messages) >= 3, "some attempts were refused")
    assert a.node.refused == []


class FlakyPeer:
    """A peer n2 that completes `handshakes` handshakes and disconnects. If `silent`, later connections hang."""

    def __init__(self, port: int, handshakes: int, *, silent: bool = False) -> None:
        self.port = port
        self.handshakes = handshakes
        self.silent = silent
        self.connections = 0
        self.server: asyncio.Server | None = None

    async def start(self) -> None:
        self.server = await asyncio.start_server(self._answer, "127.0.0.1", self.port)

    def stop_listening(self) -> None:
        assert self.server is not None
        stop_listening(self.server)

    async def _answer(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.connections += 1
        with closing(writer):
            if self.connections <= self.handshakes:
                writer.write(encode_hello(Hello("c", info_of("n2", self.port))))
            elif self.silent:
                await reader.read()


async def test_redials_to_flapping_peer_are_rate_limited(peers: Peers) -> None:
    flaky = FlakyPeer(peers.ports[1], handshakes=1000)
    await flaky.start()
    started = asyncio.get_running_loop().time()
    a = await peers.start("n1", knows="n2", limits=RpcLimits(reconnect_min_s=0.05, reconnect_max_s=0.05))
    await connected(a, links=12)
    # Of the 11 redials, one in each 0.05 s may have been immediate; the others waited for at least 0.025 s.
    assert asyncio.get_running_loop().time() - started >= 0.15
    assert a.node.refused == []
    flaky.stop_listening()


async def test_slow_peer_exit_is_detected_on_later_redial(peers: Peers) -> None:
    flaky = FlakyPeer(peers.ports[1], handshakes=1)
    await flaky.start()
    a = await peers.start("n1", knows="n2")
    await eventually(lambda: flaky.connections >= 2, "the peer was redialed and closed the connection")
    assert a.node.refused == []
    flaky.stop_listening()
    await eventually(lambda: a.node.refused == ["n2"])


async def test_unresponsive_peer_is_not_reported_as_exited(peers: Peers) -> None:
    flaky = FlakyPeer(peers.ports[1], handshakes=1, silent=True)
    await flaky.start()
    limits = RpcLimits(reconnect_min_s=0.01, reconnect_max_s=0.01, handshake_timeout_s=0.5)
    a = await peers.start("n1", knows="n2", limits=limits)
    await eventually(lambda: flaky.connections >= 3)
    assert a.node.lost == ["n2"]
    assert a.node.refused == []
    flaky.stop_listening()


class FakeDialer:
    """Replaces the event loop's outbound connections with fakes, in virtual time.

    `greetings` has the data that the server at each port responds with. Other ports refuse connections.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.now = use_virtual_time(monkeypatch)
        self.greetings: dict[int, bytes] = {}
        self.attempts: list[float] = []
        self.connections: dict[int, FakeTransport] = {}  # the latest connection to each port
        monkeypatch.setattr(asyncio.get_running_loop(), "create_connection", self._connect)

    def serve(self, id: str, port: int, cluster_id: str = "c") -> None:
        self.greetings[port] = encode_hello(Hello(cluster_id, info_of(id, port)))

    def open_ports(self) -> set[int]:
        return {port for port, connection in self.connections.items() if not connection.closed}

    async def _connect(self, factory: Callable[[], asyncio.Protocol], host: str, port: int) -> tuple[object, object]:
        self.attempts.append(self.now())
        if port not in self.greetings:
            raise ConnectionRefusedError
        self.connections[port] = FakeTransport(factory(), host)
        self.connections[port].receive(self.greetings[port])
        return self.connections[port], self.connections[port].protocol


@asynccontextmanager
async def link_to_n2(jitter: Callable[[float, float], float] = max, **limits: float) -> AsyncIterator[Link]:
    """Dial port 2, with a backoff from 3 s to 20 s. `jitter` picks from the range of random factors."""
    port = rpc_port(reconnect_min_s=3, reconnect_max_s=20, **limits)
    link = Link(
        port, "n2", "127.0.0.1:2", Mock(uniform=jitter), up=Mock(), lost=Mock(), refused=Mock(), rejected=Mock()
    )
    try:
        yield link
        assert not link.task.done()
    finally:
        link.abort()
        await asyncio.wait([link.task])


@pytest.mark.parametrize(("jitter", "delays"), [(max, [3, 6, 12, 20, 20]), (min, [1.5, 3, 6, 10, 10])])
async def test_redials_back_off_exponentially_with_jitter(monkeypatch, jitter, delays: list[float]) -> None:
    dialer = FakeDialer(monkeypatch)
    async with link_to_n2(jitter):
        await asyncio.sleep(sum(delays) + 1)
    assert [later - earlier for earlier, later in pairwise(dialer.attempts)] == delays


async def test_redial_resets_the_backoff(monkeypatch: pytest.MonkeyPatch) -> None:
    dialer = FakeDialer(monkeypatch)
    async with link_to_n2() as link:
        await asyncio.sleep(10)
        link.redial()
        await asyncio.sleep(4)
    assert dialer.attempts == [1000, 1003, 1009, 1010, 1013]


@pytest.mark.parametrize(("lifetime_s", "delay_s"), [(2.5, 3), (3, 0), (50, 0)])
async def test_redial_is_only_delayed_after_a_short_lived_connection(monkeypatch, lifetime_s, delay_s) -> None:
    dialer = FakeDialer(monkeypatch)
    dialer.serve("n2", 2)
    async with link_to_n2():
        for seconds in (1, lifetime_s):
            await asyncio.sleep(seconds)
            dialer.connections[2].close()
        await asyncio.sleep(10)
    assert dialer.attempts == [1000, 1001, 1001 + lifetime_s + delay_s]


@pytest.mark.parametrize(("configured_s", "timeout_s"), [(5, 5), (1000, 60)])
async def test_unanswered_handshake_times_out(monkeypatch, configured_s: int, timeout_s: int) -> None:
    dialer = FakeDialer(monkeypatch)
    dialer.greetings[2] = b""
    async with link_to_n2(handshake_timeout_s=configured_s):
        await asyncio.sleep(timeout_s - 0.5)
        assert dialer.open_ports() == {2}
        await asyncio.sleep(1)
        assert not dialer.open_ports()


@pytest.mark.parametrize(("id", "cluster_id", "warnings"), [("n2", "other", 1), ("n3", "c", 3)])
async def test_only_cluster_mismatch_warnings_are_deduplicated(monkeypatch, caplog, id, cluster_id, warnings) -> None:
    dialer = FakeDialer(monkeypatch)
    dialer.serve(id, 2, cluster_id)
    async with link_to_n2():
        await asyncio.sleep(10)
    assert len(dialer.attempts) == 3
    assert caplog.text.count("closed the connection") == warnings


async def test_send_limit_counts_queued_and_unsent_bytes(monkeypatch: pytest.MonkeyPatch) -> None:
    dialer = FakeDialer(monkeypatch)
    dialer.serve("n2", 2)
    async with link_to_n2(max_outgoing_bytes=100) as link:
        assert not link.send(b"too early")
        await asyncio.sleep(1)
        dialer.connections[2].unsent_bytes = 30
        for _ in range(2):
            assert [link.send(bytes(size)) for size in (71, 30, 41, 40, 1)] == [False, True, False, True, False]
            link.flush()


async def test_error_without_a_message_is_logged_by_type(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level("DEBUG", "raftsim.rpc")
    FakeDialer(monkeypatch)
    async with link_to_n2():
        await asyncio.sleep(1)
    assert "ConnectionRefusedError" in caplog.text


async def test_link_connects_when_a_lookup_outlasts_the_handshake_timeout(monkeypatch) -> None:
    FakeDialer(monkeypatch).serve("n2", 2)
    dns, port = FakeDns(n2=["127.0.0.1"]), rpc_port(handshake_timeout_s=5)
    dns.delays_s["n2"] = 6
    port.dialer = dns.dialer()
    link = Link(port, "n2", "n2:2", Mock(uniform=max), up=Mock(), lost=Mock(), refused=Mock(), rejected=Mock())
    await asyncio.sleep(7)
    assert (link.up, dns.queries) == (True, ["n2"])
    link.abort()
    await asyncio.wait([link.task])
