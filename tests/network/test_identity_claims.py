"""A second process that runs as the same server is rejected. A restarted or moved server isn't."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable

import pytest

from raftsim.network.tls.ports import TlsPorts
from raftsim.network.transport import TcpNetwork
from raftsim.network.wire.cluster_key import NO_KEY, ClusterKey
from raftsim.network.wire.discovery_messages import Answer, DiscoveryRequest
from raftsim.network.wire.handshake import Hello, encode_hello
from raftsim.server.discovery_view import DiscoveryView
from raftsim.server.roster import MAX_SEEN
from tests.network.helpers import FakeNode, eventually, info_of, vote
from tests.network.peers import LIMITS


class Process(FakeNode):
    """A process that runs as server `id` and responds to discovery requests."""

    def __init__(self, id: str, port: int, *, tls: TlsPorts | None = None, key: ClusterKey = NO_KEY) -> None:
        super().__init__()
        self.info = info_of(id, port)
        self.network = TcpNetwork(self.info, "c", limits=LIMITS, tls=tls, key=key)

    async def start(self, **peers: int) -> None:
        await self.network.start(self, ("127.0.0.1", int(self.info.address.rpartition(":")[2])))
        self.network.set_peers({id: f"127.0.0.1:{port}" for id, port in peers.items()})

    def knocked(self, _: DiscoveryRequest, answer: Callable[[Answer], None]) -> None:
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
