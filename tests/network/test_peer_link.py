"""Tests of the conclusions from a broken link: the peer has restarted, is silent, or has exited."""

from __future__ import annotations

import asyncio
from contextlib import closing

import pytest

from raftsim.network.limits import RpcLimits
from raftsim.network.listening import stop_listening
from raftsim.network.wire.handshake import Hello, encode_hello
from tests.network.helpers import eventually, info_of
from tests.network.peers import Peers, connected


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
