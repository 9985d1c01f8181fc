"""Real servers receive malformed input on both ports and keep working: same leader, same members, no errors."""

import asyncio
import contextlib
import re
import socket
import struct
from collections.abc import AsyncIterator, Callable, Iterator
from pathlib import Path
from random import Random
from typing import Any

import pytest

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.network.wire.handshake import Hello, accept_hello, encode_hello
from raftsim.server.history import History
from raftsim.server.peer_messages import PeerInfo
from tests.hostile.attacks import DROP, HALF, MARK, RESET, Attack, frame_attack, http_attack
from tests.network.helpers import reserved_ports
from tests.polling import eventually, wait_until

pytestmark = [pytest.mark.integration, pytest.mark.live, pytest.mark.linux]

CONCURRENCY = 40
CROWD = 150  # simultaneous connections; above the limit for one address
PATIENCE_S = 90.0  # generous, so that a busy machine does not look like a hanging server
MAX_GROWTH_KIB = 24 << 10  # of a server's memory, measured after the first tenth of the attack
_STATUS = re.compile(rb"\AHTTP/1\.[01] (\d{3}) ")
_RESET = struct.pack("ii", 1, 0)  # SO_LINGER: close with a reset


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[LocalCluster]:
    """Three servers with long election timeouts, so that load alone causes no election."""
    spec = ClusterSpec(http_port=0, rpc_port=0, election_timeout_min_s=3, election_timeout_max_s=3.5)
    cluster = LocalCluster.create(tmp_path / "c", spec, tied=True)
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.destroy()


@pytest.fixture
def peer_addresses() -> Iterator[list[str]]:
    """Reserve the addresses that the fake peers advertise, because the servers may dial them."""
    with reserved_ports(3) as ports:
        yield [f"127.0.0.1:{port}" for port in ports]


@pytest.mark.timeout(230)
async def test_cluster_survives_malformed_input(cluster: LocalCluster, peer_addresses: list[str]) -> None:
    await attack_and_verify(cluster, peer_addresses, requests=800, frames=400)


@pytest.mark.soak
@pytest.mark.timeout(3600)
async def test_cluster_survives_sustained_malformed_input(cluster: LocalCluster, peer_addresses: list[str]) -> None:
    await attack_and_verify(cluster, peer_addresses, requests=100_000, frames=100_000)


async def attack_and_verify(cluster: LocalCluster, peer_addresses: list[str], *, requests: int, frames: int) -> None:
    before = await settled(cluster)
    peers = [
        Hello(
            before["cluster_id"],
            PeerInfo(address, f"{MARK}{number}", address, 2),
            history=History(before["history_id"]),
        )
        for number, address in enumerate(peer_addresses)
    ]
    http = [node.plan.http_port for node in cluster.nodes.values()]
    rpc = [node.plan.rpc_port for node in cluster.nodes.values()]
    await assert_handshake_succeeds(rpc[0], peers[0])
    async with writing(http[0]) as written, slow_clients([*http, *rpc]):
        for part in (0.1, 0.9):
            sizes = memory(cluster)
            await run_attacks(http, int(requests * part), http_attack, seed=part)
            await run_attacks(rpc, int(frames * part), lambda rng: frame_attack(rng, peers), seed=part)
        for port in (*http, *rpc):
            await crowd(port)
        enough = len(written) + 10
        await eventually(lambda: len(written) >= enough, "writes continue")
    growth = {name: size - sizes[name] for name, size in memory(cluster).items()}
    assert max(growth.values()) < MAX_GROWTH_KIB, growth
    after = await settled(cluster)
    assert (after["term"], after["leader"]) == (before["term"], before["leader"])
    assert {server["id"] for server in after["configuration"]["servers"]} == {
        server["id"] for server in before["configuration"]["servers"]
    }
    assert set(written) == {200}
    for node in cluster.nodes.values():
        log = node.log_path.read_text()
        assert "Traceback" not in log
        assert "[ERROR]" not in log


async def assert_handshake_succeeds(port: int, hello: Hello) -> None:
    """Check that the server accepts `hello`. Otherwise, the frames that follow it would never reach a decoder."""
    response = await send_attack(port, Attack([encode_hello(hello)], HALF))
    size = int.from_bytes(response[:4], "big")
    accept_hello(response[4 : 4 + size], hello)  # Both sides of a connection apply the same checks.


async def run_attacks(ports: list[int], count: int, generate: Callable[[Random], Attack], *, seed: float) -> None:
    """Run `count` attacks on `ports` in turn, CONCURRENCY of them concurrently."""
    turns = iter(range(count))

    async def attacker() -> None:
        for turn in turns:
            attack = generate(Random(f"{seed} {turn}"))
            response = await send_attack(ports[turn % len(ports)], attack)
            status = _STATUS.match(response)
            code = int(status[1]) if status else 0
            about = f"attack {seed} {turn}: {attack.kind} {b''.join(attack.pieces)[:200]!r} got {response[:300]!r}"
            assert attack.harmless or not 200 <= code < 300, about
            assert b"internal error" not in response, about

    async with asyncio.TaskGroup() as group:
        for _ in range(CONCURRENCY):
            group.create_task(attacker())


async def send_attack(port: int, attack: Attack) -> bytes:
    """Send the attack to a port. Returns the response, which is empty if the client does not read."""
    async with asyncio.timeout(PATIENCE_S):
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        response = b""
        try:
            for piece in attack.pieces:
                writer.write(piece)
                await asyncio.sleep(0)
            if attack.ending == RESET:
                linger = writer.get_extra_info("socket")
                linger.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET)
            if attack.ending == HALF:
                writer.write_eof()
            if attack.ending not in (DROP, RESET):
                response = await reader.read()
        except OSError:  # the server closed the connection before the client had sent everything
            pass
        finally:
            writer.close()
            with contextlib.suppress(OSError):
                await writer.wait_closed()
        return response


async def crowd(port: int) -> None:
    """Open CROWD connections, send one byte on each, then abort them all."""
    async with asyncio.timeout(PATIENCE_S):
        opened = await asyncio.gather(*(asyncio.open_connection("127.0.0.1", port) for _ in range(CROWD)))
        for _, writer in opened:
            writer.write(b"\x00")
        for _, writer in opened:
            writer.transport.abort()


@contextlib.asynccontextmanager
async def slow_clients(ports: list[int]) -> AsyncIterator[None]:
    """Run slow clients in the background.

    Some send one byte every 0.2 s and reconnect when the server disconnects them. Others send requests and never read
    a response.
    """

    async def drip(port: int) -> None:
        while True:
            with contextlib.suppress(OSError):
                _, writer = await asyncio.open_connection("127.0.0.1", port)
                try:
                    for byte in b"GET /v1/regions HTTP/1.1\r\n" * 100:
                        writer.write(bytes([byte]))
                        await writer.drain()
                        await asyncio.sleep(0.2)
                finally:
                    writer.transport.abort()

    async def send_without_reading(port: int) -> None:
        with socket.socket() as sock:
            sock.settimeout(0)
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            loop = asyncio.get_running_loop()
            await loop.sock_connect(sock, ("127.0.0.1", port))
            with contextlib.suppress(OSError):
                while True:
                    await loop.sock_sendall(sock, b"GET /v1/agent/self HTTP/1.1\r\nHost: x\r\n\r\n" * 100)

    async with asyncio.TaskGroup() as group:
        tasks = [
            group.create_task(act(port)) for port in ports for act in (drip, send_without_reading) for _ in range(5)
        ]
        yield
        for task in tasks:
            task.cancel()


@contextlib.asynccontextmanager
async def writing(port: int) -> AsyncIterator[list[int]]:
    """Run a client that writes a variable repeatedly on one connection. Yields the growing list of status codes."""
    statuses: list[int] = []

    async def write() -> None:
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        try:
            while True:
                body = b'{"Items": {"n": "%d"}}' % len(statuses)
                writer.write(
                    b"PUT /v1/var/mine HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body)
                )
                head = await reader.readuntil(b"\r\n\r\n")
                status, length = _STATUS.match(head), re.search(rb"Content-Length: (\d+)", head)
                assert status is not None
                assert length is not None
                await reader.readexactly(int(length[1]))
                statuses.append(int(status[1]))
        finally:
            writer.close()

    task = asyncio.create_task(write())
    try:
        yield statuses
    finally:
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task


async def settled(cluster: LocalCluster) -> dict[str, Any]:
    """Wait until all servers follow one leader. Returns the Raft status of that leader."""
    found: list[dict[str, Any]] = []

    def agreed() -> bool:
        reports = [status.raft for status in cluster.status()]
        found[:] = [raft for raft in reports if raft and raft["role"] == "leader"]
        return len(found) == 1 and all(raft and raft["leader"] == found[0]["leader"] for raft in reports)

    await asyncio.to_thread(wait_until, agreed, "one leader")
    return found[0]


def memory(cluster: LocalCluster) -> dict[str, int]:
    """Resident memory of each server process, in KiB."""
    sizes = {}
    for status in cluster.status():
        text = Path(f"/proc/{status.pid}/status").read_text()
        found = re.search(r"VmRSS:\s+(\d+) kB", text)
        assert found is not None
        sizes[status.name] = int(found[1])
    return sizes
