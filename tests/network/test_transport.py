"""Links between servers over TCP: dialing, guests, shutdown, and limits."""

import asyncio

import pytest

from raftsim.network.inbound_connection import Inbound
from raftsim.network.limits import RpcLimits
from raftsim.network.link_faults import LinkFaults
from raftsim.network.wire.handshake import Hello, encode_hello
from raftsim.network.wire.message_codec import encode
from raftsim.raft.log import COMMAND, Entry
from raftsim.raft.messages import Append
from raftsim.server.requests import OK, TOO_LARGE, UNKNOWN, Outcome, RelayReply
from raftsim.trace.events import DELIVER, DROP
from tests.network.helpers import BOUND_S, info_of, vote
from tests.network.peers import Member, Peers, connected, received
from tests.network.test_connection import FakeTransport
from tests.network.test_peer_link import FakeDialer
from tests.polling import eventually


async def test_three_servers_exchange_messages(peers: Peers) -> None:
    a, b, c = [await peers.start(id, knows="n1 n2 n3".replace(id, "")) for id in ("n1", "n2", "n3")]
    await connected(a, b, c, links=2)
    assert sorted(info.name for info in a.node.seen) == ["n2.global", "n3.global"]
    for term in range(1, 101):
        assert a.network.send(vote("n1", "n2", term))
        assert a.network.send(vote("n1", "n3", term))
    large = Append(1, "n2", "n1", 0, 0, [Entry(1, COMMAND, b"x" * 1000)] * 500)
    assert b.network.send(large)
    for member, id in ((b, "n2"), (c, "n3")):
        await received(member, *[vote("n1", id, term) for term in range(1, 101)])
    await received(a, large)
    assert a.events == [(DELIVER, large)]


async def test_flush_sends_queued_messages_immediately_and_once(peers: Peers) -> None:
    a, b = await peers.start("n1", knows="n2"), await peers.start("n2", knows="n1")
    await connected(a, b)
    first, second = Append(1, "n1", "n2", 0, 0), Append(2, "n1", "n2", 0, 0)
    assert a.network.send(first)
    a.network.flush()
    assert not a.network._links["n2"]._queue
    assert a.network.send(second)  # sent in the next event loop iteration
    await received(b, first, second)


async def test_held_messages_wait_for_the_flush_but_later_messages_do_not(peers: Peers) -> None:
    a, b = await peers.start("n1", knows="n2"), await peers.start("n2", knows="n1")
    await connected(a, b)
    first, second = Append(1, "n1", "n2", 0, 0), Append(2, "n1", "n2", 0, 0)
    a.network.hold()
    assert a.network.send(first)
    await asyncio.sleep(0)
    assert a.network._links["n2"]._queue
    a.network.flush()
    assert a.network.send(second)
    await received(b, first, second)


async def test_flush_after_an_abort_sends_nothing(peers: Peers) -> None:
    a, b = await peers.start("n1", knows="n2"), await peers.start("n2", knows="n1")
    await connected(a, b)
    a.network.hold()
    assert a.network.send(Append(1, "n1", "n2", 0, 0))
    a.network.abort()
    a.network.flush()
    await eventually(lambda: b.network._listener.connection_from("n1") is None)
    await received(b)


async def test_sending_fails_while_a_peer_is_down_and_resumes_when_it_is_back(peers: Peers) -> None:
    a = await peers.start("n1", knows="n2")
    assert not a.network.send(vote("n1", "n2"))
    assert not a.network.send(vote("n1", "n3"))  # an unknown server
    for times in (1, 2, 3):
        b = await peers.start("n2", knows="n1")
        await connected(a, links=times)
        await connected(b)
        assert a.network.send(vote("n1", "n2", times))
        await received(b, vote("n1", "n2", times))
        await peers.stop("n2")
        await eventually(lambda: not a.network.send(vote("n1", "n2")))
    assert len(a.node.seen) == 3
    assert a.node.lost == ["n2"] * 3


async def test_peer_that_dials_in_is_dialed_back_immediately(peers: Peers) -> None:
    never = RpcLimits(reconnect_min_s=1000, reconnect_max_s=1000)
    a = await peers.start("n1", knows="n2", limits=never)
    await eventually(lambda: len(asyncio.all_tasks()) > 1)
    b = await peers.start("n2", knows="n1")
    await connected(a, b)


async def test_peer_that_starts_late_and_does_not_dial_is_still_found(
    peers: Peers, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level("DEBUG", "raftsim.rpc")
    a = await peers.start("n1", knows="n2")

    def attempts() -> list[str]:
        """Return the messages about n2. Servers in this process's other threads use the same logger."""
        return [message for message in caplog.messages if peers.addresses["n2"] in message]

    await eventually(lambda: len(attempts()) >= 4, "some attempts failed")
    assert len(set(attempts())) == 1
    await peers.start("n2")
    await connected(a)


async def test_peer_that_redials_replaces_its_previous_connection(peers: Peers) -> None:
    a = await peers.start("n1")
    reader, writer = await asyncio.open_connection("127.0.0.1", a.port)
    writer.write(encode_hello(Hello("c", info_of("n2", peers.ports[1]))))
    await peers.start("n2", knows="n1")
    async with asyncio.timeout(BOUND_S):
        await reader.read()  # until the server closes this connection
    await eventually(lambda: peers.members["n2"].network.send(vote("n2", "n1")))
    await received(a, vote("n2", "n1"))
    writer.close()


async def test_server_without_peers_can_reply_to_a_guest(peers: Peers) -> None:
    new = await peers.start("n2")
    leader = await peers.start("n1", knows="n2")
    await connected(leader, new)
    assert new.network.send(vote("n2", "n1"))
    await received(leader, vote("n2", "n1"))


async def test_idle_guest_link_is_closed_and_redialed_on_send(peers: Peers) -> None:
    limits = RpcLimits(guest_idle_s=0.2, linger_s=5)
    host = await peers.start("n1", limits=limits)
    guest = await peers.start("n2", knows="n1")
    await connected(host, guest)
    await eventually(lambda: not host.network._links, "the link to the guest ends")
    assert not host.network.send(vote("n1", "n2"))
    await eventually(lambda: host.network.send(vote("n1", "n2", 2)))
    await received(guest, vote("n1", "n2", 2))
    assert host.node.lost == []  # the link was closed, it did not break


async def test_oldest_guest_is_evicted(peers: Peers) -> None:
    host = await peers.start("n1", limits=RpcLimits(max_guests=1))
    for id in ("n2", "n3"):
        await connected(await peers.start(id, knows="n1"))
    await eventually(lambda: host.network.send(vote("n1", "n3")))
    assert not host.network.send(vote("n1", "n2"))


async def test_dropped_peer_still_gets_the_last_messages(peers: Peers) -> None:
    a = await peers.start("n1", knows="n2 n3", limits=RpcLimits(guest_idle_s=0.2))
    b = await peers.start("n2")
    c = await peers.start("n3", knows="n1")
    await connected(a, links=2)
    await connected(b, c)  # n2 has dialed back, so n1 will not renew its link to it
    a.network.set_peers({"n3": peers.addresses["n3"]})
    assert a.network.send(vote("n1", "n2"))
    await eventually(lambda: b.node.received)
    await eventually(lambda: set(a.network._links) == {"n3"})
    assert a.network.send(vote("n1", "n3"))
    await eventually(lambda: c.node.received)
    assert a.node.lost == []


async def test_peer_that_moved_is_dialed_at_its_new_address(peers: Peers) -> None:
    a = await peers.start("n1", knows="n2")
    b = await peers.start("n2")
    await connected(a, b)  # a Hello that was still in flight would announce the old address
    await peers.stop("n2")
    peers.ports[1] = peers.ports[2]
    b = await peers.start("n2")
    a.network.set_peers({"n2": peers.addresses["n2"]})
    await connected(a, links=2)
    await eventually(lambda: a.network.send(vote("n1", "n2")))
    await eventually(lambda: b.node.received)


async def test_stop_flushes_queued_messages(peers: Peers) -> None:
    a = await peers.start("n1", knows="n2")
    b = await peers.start("n2")
    await connected(a)
    for term in range(1, 1001):
        assert a.network.send(Append(term, "n1", "n2", 0, 0))
    await peers.stop("n1")
    await eventually(lambda: len(b.node.received) == 1000)


async def test_nothing_is_sent_after_abort(peers: Peers) -> None:
    a = await peers.start("n1", knows="n2")
    b = await peers.start("n2", knows="n1")
    await connected(a, b)
    assert a.network.send(Append(1, "n1", "n2", 0, 0))
    a.network.abort()
    assert not a.network.send(vote("n1", "n2"))
    await eventually(lambda: b.node.lost == b.node.refused == ["n1"])
    assert b.node.received == []


async def test_messages_that_are_too_large_or_overflow_the_buffer_are_dropped_and_counted(
    peers: Peers, caplog: pytest.LogCaptureFixture
) -> None:
    small = RpcLimits(max_outgoing_bytes=10_000, max_frame_bytes=5_000)
    a = await peers.start("n1", knows="n2", limits=small)
    b = await peers.start("n2")
    await connected(a)
    assert not a.network.send(Append(1, "n1", "n2", 0, 0, [Entry(1, COMMAND, b"x" * 5_000)]))
    assert a.network.dropped == 1
    assert "5000 bytes" in caplog.text
    large = Append(1, "n1", "n2", 0, 0, [Entry(1, COMMAND, b"x" * 4_000)])
    assert [a.network.send(large) for _ in range(4)] == [True, True, False, False]
    assert a.network.dropped == 3
    await received(b, large, large)
    await eventually(lambda: a.network.send(large))


async def test_oversized_response_is_replaced_by_its_size(peers: Peers) -> None:
    """Without a response, the other server's client would wait until its request timed out."""
    a = await peers.start("n1", knows="n2", limits=RpcLimits(max_frame_bytes=5_000))
    b = await peers.start("n2")
    await connected(a)
    answer = RelayReply("n1", "n2", 7, Outcome(OK, "x" * 5_000))
    assert a.network.send(answer)
    size = len(encode(answer))
    await received(b, RelayReply("n1", "n2", 7, Outcome(UNKNOWN, reason=TOO_LARGE, detail=size)))
    assert a.network.dropped == 0


async def test_blocked_peers_silently_lose_messages_in_both_directions(peers: Peers) -> None:
    faults = LinkFaults()
    a = await peers.start("n1", knows="n2 n3", faults=faults)
    b, c = [await peers.start(id, knows="n1") for id in ("n2", "n3")]
    await connected(a, links=2)
    await connected(b, c)
    faults.block(["n2"])
    assert a.network.send(vote("n1", "n2"))
    assert b.network.send(vote("n2", "n1"))
    await eventually(lambda: faults.dropped == 2)
    assert a.events == [(DROP, (vote("n1", "n2"), "blocked")), (DROP, (vote("n2", "n1"), "blocked"))]
    assert a.network.send(vote("n1", "n3"))
    await eventually(lambda: c.node.received)
    faults.block([])
    assert a.network.send(vote("n1", "n2", 2))
    await received(b, vote("n1", "n2", 2))
    assert a.node.lost == b.node.lost == []


def dial_in(member: Member, id: str, port: int, target: str = "") -> FakeTransport:
    """Connect to `member` as a server that advertises `port`."""
    transport = FakeTransport(Inbound(member.network._listener))
    transport.receive(encode_hello(Hello("c", info_of(id, port), target=target)))
    return transport


@pytest.fixture
async def dialer(monkeypatch: pytest.MonkeyPatch) -> FakeDialer:
    """Fake servers n2, n3, and n4 at ports 2, 3, and 4."""
    dialer = FakeDialer(monkeypatch)
    for port in (2, 3, 4):
        dialer.serve(f"n{port}", port)
    return dialer


async def test_guest_link_stays_open_while_it_is_used(peers: Peers, dialer: FakeDialer) -> None:
    host = await peers.start("n1")
    dial_in(host, "n2", 2)
    dial_in(host, "n3", 3)
    await asyncio.sleep(29)
    assert dialer.open_ports() == {2, 3}
    assert host.network.send(vote("n1", "n2"))
    await asyncio.sleep(2)
    assert dialer.open_ports() == {2}
    await asyncio.sleep(30)
    assert not dialer.open_ports()


@pytest.mark.parametrize("keeps_sending", [False, True])
async def test_removed_peer_can_be_answered_while_it_is_connected(peers, dialer, keeps_sending: bool) -> None:
    host = await peers.start("n1")
    host.network.set_peers({"n2": "127.0.0.1:2"})
    connection = dial_in(host, "n2", 2)
    host.network.set_peers({})
    for _ in range(10):
        await asyncio.sleep(10)
        if keeps_sending:
            connection.receive(encode(vote("n2", "n1")))
    assert host.network.send(vote("n1", "n2")) == keeps_sending
    await asyncio.sleep(1)
    assert host.network.send(vote("n1", "n2"))
    connection.close()
    await asyncio.sleep(100)
    assert not dialer.open_ports()


@pytest.mark.usefixtures("dialer")
async def test_dial_for_another_server_does_not_displace_a_connection(peers: Peers) -> None:
    host = await peers.start("n1")
    working, misdirected = (dial_in(host, "n2", 2, target) for target in ("n1", "n7"))
    assert misdirected.closed
    assert not working.closed


@pytest.mark.usefixtures("dialer")
async def test_peer_is_found_at_the_address_of_another_peer(peers: Peers) -> None:
    host = await peers.start("n1")
    host.network.set_peers({"n2": "127.0.0.1:3", "n3": "127.0.0.1:9"})
    await asyncio.sleep(5)
    assert host.network.reachable_peers() == ["127.0.0.1:3"]
    assert host.network.send(vote("n1", "n3"))


async def test_only_links_to_removed_peers_expire(peers: Peers, dialer: FakeDialer) -> None:
    host = await peers.start("n1")
    for ports in ((2, 3, 4), (2,), (2, 3)):
        host.network.set_peers({f"n{port}": f"127.0.0.1:{port}" for port in ports})
    await asyncio.sleep(100)
    assert dialer.open_ports() == {2, 3}
    assert len(dialer.attempts) == 3


@pytest.mark.parametrize(
    ("state", "expected"), [("guest", {3, 4}), ("peer", {2, 3, 4}), ("redialed", {2, 4}), ("idle", {4})]
)
async def test_guest_eviction(peers: Peers, dialer: FakeDialer, state: str, expected: set[int]) -> None:
    """`state` is the first guest's state when the third guest connects."""
    host = await peers.start("n1", limits=RpcLimits(max_guests=2))
    dial_in(host, "n2", 2)
    dial_in(host, "n3", 3)
    await asyncio.sleep(100 if state == "idle" else 1)
    if state == "peer":
        host.network.set_peers({"n2": "127.0.0.1:2"})
    elif state == "redialed":
        dial_in(host, "n2", 2)
    dial_in(host, "n4", 4)
    await asyncio.sleep(1)
    assert dialer.open_ports() == expected


@pytest.mark.parametrize("source", ["hello", "discovery"])
async def test_advertised_address_is_used_until_the_configured_address_changes(peers, dialer, source: str) -> None:
    host = await peers.start("n1")
    for port in (2, 3, 4):
        dialer.serve("n2", port)
    host.network.set_peers({"n2": "127.0.0.1:2"})
    await asyncio.sleep(1)
    if source == "hello":
        dial_in(host, "n2", 4)
    else:
        host.network.found(info_of("n2", 4), "process")
    for configured, dialed in ((2, 4), (3, 3)):
        host.network.set_peers({"n2": f"127.0.0.1:{configured}"})
        await asyncio.sleep(1)
        assert dialer.open_ports() == {dialed}


@pytest.mark.parametrize(("src", "dst"), [("n0", "n1"), ("n3", "n1"), ("n2", "n0"), ("n2", "n3")])
@pytest.mark.usefixtures("dialer")
async def test_misaddressed_message_closes_the_connection(peers: Peers, src: str, dst: str) -> None:
    host = await peers.start("n1")
    connection = dial_in(host, "n2", 2)
    connection.receive(encode(vote(src, dst)))
    assert connection.closed
    assert host.node.received == []


async def test_partition_hides_a_peer_exit(peers: Peers, dialer: FakeDialer) -> None:
    faults = LinkFaults()
    faults.block(["n2"])
    host = await peers.start("n1", faults=faults)
    host.network.set_peers({"n2": "127.0.0.1:2", "n3": "127.0.0.1:3"})
    await asyncio.sleep(1)
    dialer.greetings.clear()
    for connection in dialer.connections.values():
        connection.close()
    await asyncio.sleep(1)
    assert host.node.refused == ["n3"]


async def test_message_at_the_size_limit_is_sent(peers: Peers) -> None:
    message = RelayReply("n1", "n2", 7, Outcome(OK, "x" * 5_000))
    a = await peers.start("n1", knows="n2", limits=RpcLimits(max_frame_bytes=len(encode(message))))
    assert not a.network.send(message)
    b = await peers.start("n2", knows="n1")
    await connected(a)
    assert a.network.send(message)
    await received(b, message)
    assert a.network.dropped == 0
