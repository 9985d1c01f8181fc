"""Invalid data closes its connection with a warning, and doesn't affect other connections."""

import asyncio
import contextlib
import logging
from collections.abc import AsyncIterator
from dataclasses import replace
from random import Random
from unittest.mock import Mock

import pytest

from raftsim.machine.acl_records import digest
from raftsim.network.connection_warnings import MAX_LINES
from raftsim.network.inbound_connection import Inbound, Listener
from raftsim.network.limits import NO_CLIENTS, RpcLimits
from raftsim.network.transport import TcpNetwork
from raftsim.network.wire import client_protocol
from raftsim.network.wire.cluster_key import NO_KEY, ClusterKey
from raftsim.network.wire.discovery_messages import DiscoveryRequest, encode_discovery
from raftsim.network.wire.frames import frame
from raftsim.network.wire.handshake import Hello, encode_hello
from raftsim.network.wire.message_codec import encode
from raftsim.server.discovery_view import DiscoveryView
from raftsim.server.requests import Command
from tests.network.helpers import BOUND_S, FakeNode, info_of, stop_listening, vote
from tests.network.test_clock import use_virtual_time
from tests.network.test_connection import FakeTransport, rpc_port
from tests.polling import eventually

LIMITS = RpcLimits(linger_s=0.1, handshake_timeout_s=5.0, max_frame_bytes=10_000)


class Pair:
    """Two servers: n1 receives the invalid data, and n2's link to n1 must keep working."""

    def __init__(self, ports: list[int], limits: RpcLimits) -> None:
        self.ports = ports
        self.nodes = [FakeNode(), FakeNode()]
        self.networks = [
            TcpNetwork(info_of(f"n{i}", port), "cluster-a", limits=limits, rng=Random(i))
            for i, port in enumerate(ports[:2], 1)
        ]
        self.term = 0

    async def start(self) -> None:
        for network, node, port in zip(self.networks, self.nodes, self.ports, strict=False):
            await network.start(node, ("127.0.0.1", port))
        self.networks[0].set_peers({"n2": f"127.0.0.1:{self.ports[1]}"})
        self.networks[1].set_peers({"n1": f"127.0.0.1:{self.ports[0]}"})
        await eventually(lambda: all(node.seen for node in self.nodes))

    async def stop(self) -> None:
        for network in self.networks:
            await network.stop()

    async def check_undisturbed(self) -> None:
        """Check that both links carry messages and have never broken."""
        self.term += 1
        first, second = vote("n1", "n2", self.term), vote("n2", "n1", self.term)
        assert self.networks[0].send(first)
        assert self.networks[1].send(second)
        await eventually(lambda: self.nodes[1].received[-1:] == [first])
        await eventually(lambda: self.nodes[0].received[-1:] == [second])
        assert self.nodes[0].lost == self.nodes[1].lost == []
        assert [len(node.seen) for node in self.nodes] == [1, 1]


@pytest.fixture
async def pair(ports: list[int]) -> AsyncIterator[Pair]:
    pair = Pair(ports, LIMITS)
    await pair.start()
    yield pair
    await pair.stop()


def hello(cluster: str = "cluster-a", id: str = "n3", port: int = 1) -> bytes:
    return encode_hello(Hello(cluster, info_of(id, port)))


def warnings(caplog: pytest.LogCaptureFixture) -> list[str]:
    return [r.getMessage() for r in caplog.records if r.name == "raftsim.rpc" and r.levelno >= logging.WARNING]


async def attack(port: int, data: bytes, *, greeted: bool = False, then_close: bool = False) -> None:
    """Send `data` to n1, after a valid handshake if `greeted`, and wait until n1 closes the connection."""
    async with asyncio.timeout(BOUND_S):
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        if greeted:
            writer.write(hello())
            await reader.readexactly(int.from_bytes(await reader.readexactly(4), "big"))
        writer.write(data)
        if then_close:
            writer.write_eof()
        with contextlib.suppress(ConnectionError):
            await reader.read()
        writer.close()


# name: (after a handshake?, the data, the warning)
ATTACKS = {
    "http": (False, b"GET /v1/status/leader HTTP/1.1\r\n\r\n", "HTTP request"),
    "tls": (False, b"\x16\x03\x01\x02\x00\x01", "TLS handshake"),
    "oversize": (False, b"\xff\xff\xff\xff", "4294967295 bytes"),
    "not msgpack": (False, frame(b"\xc1\xc1"), "invalid msgpack"),
    "not raftsim": (False, frame(b"\x90"), "doesn't speak"),
    "foreign cluster": (
        False,
        hello("cluster-b"),
        "'cluster-b'",
    ),
    "my own id": (False, hello(id="n1"), "same ID"),
    "a second hello": (True, hello(), "expected a message"),
    "garbage later": (True, frame(b"\xff\xff\xff"), "invalid msgpack"),
    "oversize later": (True, b"\x00\x01\x00\x00", "limit of 10000"),
    "in another's name": (True, encode(vote("n2", "n1")), "from 'n2' to 'n1'"),
    "to another": (True, encode(vote("n3", "n2")), "from 'n3' to 'n2'"),
}


@pytest.mark.parametrize("name", ATTACKS)
async def test_bad_input_closes_its_connection_with_one_warning(
    name: str, pair: Pair, caplog: pytest.LogCaptureFixture
) -> None:
    greeted, data, why = ATTACKS[name]
    await attack(pair.ports[0], data, greeted=greeted)
    (line,) = warnings(caplog)
    who = "'n3' at 127.0.0.1:" if greeted else "127.0.0.1:"
    assert who in line
    assert why in line
    await pair.check_undisturbed()


@pytest.mark.parametrize("greeted", [False, True])
@pytest.mark.parametrize("data", [b"\x00\x00", hello()[:-1]])
async def test_truncated_frame_is_logged(
    data: bytes, greeted: bool, pair: Pair, caplog: pytest.LogCaptureFixture
) -> None:
    await attack(pair.ports[0], data, greeted=greeted, then_close=True)
    await eventually(lambda: warnings(caplog))
    (line,) = warnings(caplog)
    assert "middle of a frame" in line
    await pair.check_undisturbed()


async def test_connection_that_closes_without_sending_is_not_logged(
    pair: Pair, caplog: pytest.LogCaptureFixture
) -> None:
    await attack(pair.ports[0], b"", then_close=True)
    await pair.check_undisturbed()
    assert warnings(caplog) == []


async def test_message_rejected_by_the_node_closes_the_connection(pair: Pair, caplog: pytest.LogCaptureFixture) -> None:
    pair.nodes[0].violation = "a vote from the future"
    await attack(pair.ports[0], encode(vote("n3", "n1")), greeted=True)
    pair.nodes[0].violation = ""
    (line,) = warnings(caplog)
    assert line.endswith("a vote from the future")
    await pair.check_undisturbed()


async def test_cluster_id_mismatch_is_logged_on_both_sides(ports: list[int], caplog: pytest.LogCaptureFixture) -> None:
    pair = Pair(ports, LIMITS)
    await pair.start()
    stranger = TcpNetwork(info_of("n3", ports[2]), "cluster-b", limits=LIMITS)
    node = FakeNode()
    await stranger.start(node, ("127.0.0.1", ports[2]))
    stranger.set_peers({"n1": f"127.0.0.1:{ports[0]}"})
    await eventually(
        lambda: any("'cluster-a', but this server belongs to 'cluster-b'" in line for line in warnings(caplog))
    )
    await eventually(
        lambda: any("'cluster-b', but this server belongs to 'cluster-a'" in line for line in warnings(caplog))
    )
    assert not stranger.send(vote("n3", "n1"))
    assert node.seen == []
    await stranger.stop()
    await pair.check_undisturbed()
    await pair.stop()


async def test_unexpected_server_at_peer_address_is_rejected(pair: Pair, caplog: pytest.LogCaptureFixture) -> None:
    pair.networks[0].set_peers({"n2": f"127.0.0.1:{pair.ports[1]}", "n7": f"127.0.0.1:{pair.ports[1]}"})
    await eventually(lambda: any("expected server 'n7', but reached 'n2'" in line for line in warnings(caplog)))
    assert not pair.networks[0].send(vote("n1", "n7"))
    await pair.check_undisturbed()


async def test_missing_hello_times_out(ports: list[int], caplog: pytest.LogCaptureFixture) -> None:
    pair = Pair(ports, LIMITS)
    await pair.start()
    pair.networks[0]._listener.port.limits = replace(LIMITS, handshake_timeout_s=0.05)  # only for new connections
    await attack(ports[0], hello()[:3])
    (line,) = warnings(caplog)
    assert "no hello" in line
    await pair.check_undisturbed()
    await pair.stop()


async def test_silent_listener_gets_no_messages_until_it_responds(ports: list[int]) -> None:
    async def say_nothing(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer):
            await reader.read()

    silent = await asyncio.start_server(say_nothing, "127.0.0.1", ports[2])
    network = TcpNetwork(info_of("n1", ports[0]), "cluster-a", limits=RpcLimits(handshake_timeout_s=0.05, linger_s=0.1))
    node = FakeNode()
    await network.start(node, ("127.0.0.1", ports[0]))
    network.set_peers({"n3": f"127.0.0.1:{ports[2]}"})
    assert not network.send(vote("n1", "n3"))
    stop_listening(silent)
    await silent.wait_closed()
    real = TcpNetwork(info_of("n3", ports[2]), "cluster-a", limits=LIMITS)
    await real.start(FakeNode(), ("127.0.0.1", ports[2]))
    await eventually(lambda: network.send(vote("n1", "n3")))
    await network.stop()
    await real.stop()


async def test_connection_flood_does_not_lock_out_peers(ports: list[int], caplog: pytest.LogCaptureFixture) -> None:
    pair = Pair(ports, RpcLimits(linger_s=0.1, max_inbound=64))
    await pair.start()
    rng = Random(7)
    writers = []
    for number in range(1000):
        _, writer = await asyncio.open_connection("127.0.0.1", ports[0])
        writer.write(rng.randbytes(50) if number % 2 else b"")
        writers.append(writer)
        assert len(pair.networks[0]._listener.unidentified) <= 64
    await pair.check_undisturbed()
    # A server is still accepted, although unidentified connections fill every slot.
    late = TcpNetwork(info_of("n3", ports[2]), "cluster-a", limits=LIMITS)
    await late.start(FakeNode(), ("127.0.0.1", ports[2]))
    late.set_peers({"n1": f"127.0.0.1:{ports[0]}"})
    await eventually(lambda: late.send(vote("n3", "n1")))
    assert 1 <= len(warnings(caplog)) <= MAX_LINES * 10
    await late.stop()
    for writer in writers:
        writer.close()
    await pair.stop()


async def test_connections_are_limited_per_address(ports: list[int], caplog: pytest.LogCaptureFixture) -> None:
    """Peers also count. Each server already has the other's link, so a third connection exceeds the limit."""
    pair = Pair(ports, RpcLimits(max_inbound_per_address=2))
    await pair.start()
    async with asyncio.timeout(BOUND_S):
        first, kept = await asyncio.open_connection("127.0.0.1", ports[0])
        second, refused = await asyncio.open_connection("127.0.0.1", ports[0])
        assert await second.read() == b""
        kept.write(hello())
        await first.readexactly(4)  # it was accepted
        kept.close()
        refused.close()
    assert ["too many connections" in line for line in warnings(caplog)] == [True]
    await pair.check_undisturbed()
    await pair.stop()


CLIENT_HELLO = client_protocol.encode_hello(client_protocol.ClientHello(""))
DISCOVERY_REQUEST = encode_discovery(DiscoveryRequest(DiscoveryView(info_of("n9", 1))))


def connect(listener: Listener, data: bytes = b"", host: str = "127.0.0.1") -> FakeTransport:
    transport = FakeTransport(Inbound(listener), host)
    transport.receive(data)
    return transport


@pytest.mark.parametrize(
    ("data", "count"),
    [(hello("other"), 1), (frame(b"\xc1"), 3), (b"GET / HTTP/1.1\r\n", 3), (b"\x00", 3)],
    ids=["other cluster", "invalid", "http", "truncated"],
)
async def test_only_cluster_mismatch_warnings_are_deduplicated(caplog, data: bytes, count: int) -> None:
    listener = Listener(rpc_port())
    for _ in range(3):
        connect(listener, data).close()
    await asyncio.sleep(0)
    assert ["127.0.0.1:5000" in line for line in warnings(caplog)] == [True] * count


async def test_truncated_frame_is_not_logged_for_clients_or_local_closes(caplog) -> None:
    listener = Listener(rpc_port())
    connect(listener, CLIENT_HELLO + b"\x00").close()
    connect(listener, DISCOVERY_REQUEST + b"\x00")
    await asyncio.sleep(0)
    connect(listener, b"\x00")
    await listener.stop()
    assert warnings(caplog) == []


async def test_connection_accepted_during_shutdown_is_closed() -> None:
    listener = Listener(rpc_port())
    listener.abort()
    assert connect(listener).closed


async def test_inbound_limit_counts_peers_and_unidentified_connections() -> None:
    listener = Listener(rpc_port(max_inbound=5))
    greetings = [CLIENT_HELLO, hello("c", "n2"), hello("c", "n3"), hello("c", "n4"), b"", b""]
    connections = [connect(listener, data) for data in greetings]
    assert not any(connection.closed for connection in connections)
    connections.append(connect(listener))
    assert [connection for connection in connections if connection.closed] == [connections[4]]
    connections[1].close()
    await asyncio.sleep(0)
    connect(listener)
    assert not connections[5].closed


async def test_closing_a_connection_frees_one_slot_for_its_address() -> None:
    listener = Listener(rpc_port(max_inbound_per_address=3))
    connections = [connect(listener) for _ in range(3)]
    assert not connect(listener, host="127.0.0.2").closed
    connections[0].close()
    await asyncio.sleep(0)
    assert [connect(listener).closed for _ in range(2)] == [False, True]


async def test_every_redial_replaces_the_previous_connection() -> None:
    listener = Listener(rpc_port())
    connections = []
    for _ in range(3):
        connections.append(connect(listener, hello("c")))
        await asyncio.sleep(0)
    assert [connection.closed for connection in connections] == [True, True, False]


async def test_least_recently_active_client_is_evicted() -> None:
    listener = Listener(rpc_port(max_clients=2))
    first, second = connect(listener, CLIENT_HELLO), connect(listener, CLIENT_HELLO)
    first.receive(client_protocol.encode_request(1, Command(b"")))
    await asyncio.sleep(0)
    third = connect(listener, CLIENT_HELLO)
    assert (first.closed, second.closed, third.closed) == (False, True, False)


def owner_hello(token):
    return client_protocol.encode_hello(client_protocol.OwnerHello("", token))


async def test_owner_is_admitted_and_no_other_client_evicts_it():
    listener = Listener(rpc_port(only_owner=True, owner=digest("right"), max_clients=1))
    owner, other = connect(listener, owner_hello("right")), connect(listener, CLIENT_HELLO)
    assert (owner.closed, other.closed) == (False, True)


@pytest.mark.parametrize("owner", ["", digest("right")])
@pytest.mark.parametrize(
    "first_frame", [CLIENT_HELLO, owner_hello(""), owner_hello("wrong"), owner_hello(digest("right"))]
)
async def test_acls_reject_clients_without_the_owner_token(owner, first_frame):
    client = connect(Listener(rpc_port(only_owner=True, owner=owner)), first_frame)
    assert client.written == client_protocol.encode_hello(client_protocol.ClientRejection(NO_CLIENTS))
    assert client.closed


async def test_handshake_timeout_only_closes_silent_connections(monkeypatch: pytest.MonkeyPatch) -> None:
    use_virtual_time(monkeypatch)
    listener = Listener(rpc_port())
    monkeypatch.setattr(listener.port.service, "on_discovery_request", Mock())  # never responds
    silent, *others = [connect(listener, data) for data in (b"", hello("c"), CLIENT_HELLO, DISCOVERY_REQUEST)]
    await asyncio.sleep(4.9)
    assert not silent.closed
    await asyncio.sleep(0.2)
    assert silent.closed
    assert not any(connection.closed for connection in others)


@pytest.mark.parametrize("result", ["accepted", "duplicate", "disconnected"])
async def test_messages_are_held_during_the_identity_check(result: str) -> None:
    port = rpc_port()
    check = port.check_identity = Mock()
    deliver = port.deliver = Mock()
    peer = connect(Listener(port), hello("c"))
    peer.receive(frame(b"one"))
    peer.receive(frame(b"two"))
    assert not peer.reading
    deliver.assert_not_called()
    if result == "disconnected":
        peer.close()
    on_result = check.call_args.args[2]
    on_result("conflict" if result == "duplicate" else "")
    is_accepted = result == "accepted"
    assert [call.args[1] for call in deliver.call_args_list] == ([b"one", b"two"] if is_accepted else [])
    assert (peer.reading, peer.closed) == (is_accepted, not is_accepted)


@pytest.mark.parametrize(("key", "nonce"), [(NO_KEY, b"nonce"), (ClusterKey(b"secret", verify=False), b"")])
async def test_proof_is_skipped_unless_both_servers_have_a_key(key: ClusterKey, nonce: bytes) -> None:
    port = rpc_port()
    port.key = key
    greeted = port.greeted = Mock()
    hello = Hello("c", info_of("n2", 2), nonce=nonce)
    connect(Listener(port), encode_hello(hello))
    greeted.assert_called_once_with(hello)
