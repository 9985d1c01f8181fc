"""The server side of the client protocol: violations, backpressure, and responses."""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path
from unittest.mock import Mock

import pytest

from raftsim.client import Client
from raftsim.machine.variable_commands import put_command
from raftsim.machine.variables import Variables
from raftsim.network.inbound_connection import Inbound, Listener
from raftsim.network.limits import RpcLimits
from raftsim.network.wire.client_protocol import (
    CLIENT_MAGIC,
    Answer,
    ClientHello,
    ClientRejection,
    Welcome,
    decode_answer,
    decode_hello,
    encode_answer,
    encode_hello,
    encode_request,
)
from raftsim.network.wire.frames import frame
from raftsim.network.wire.message_codec import REQUESTS
from raftsim.network.wire.packing import pack
from raftsim.server.requests import OK, REFUSED, TOO_LARGE, UNKNOWN, Command, Outcome, Query, RemovePeer
from tests.client.helpers import Raw, address
from tests.network.cluster import Cluster
from tests.network.helpers import reserved_ports
from tests.network.test_connection import FakeTransport, rpc_port
from tests.polling import eventually


@pytest.fixture
async def cluster(tmp_path: Path) -> AsyncIterator[Cluster]:
    with reserved_ports(1) as ports:
        cluster = Cluster(tmp_path, ports)
        await cluster.start()
        await cluster.leader()
        yield cluster
        await cluster.stop()
        assert not cluster.failures


def limits(cluster: Cluster, **changed: int) -> None:
    """Change the limits of the running server."""
    network = cluster.servers["n1"]._network
    network._limits = network._listener.port.limits = RpcLimits(**changed)


@pytest.mark.parametrize(
    "payload",
    [
        b"\xc1",
        b"",
        pack((1,)),
        pack((1, (99, b""))),
        pack(("one", REQUESTS.to_plain(Command(b"")))),
        pack((1, REQUESTS.to_plain(RemovePeer("n1")))),  # a request that clients may not send
        pack((1, REQUESTS.to_plain(Query(("get",), wait_s=float("nan"))))),
    ],
)
async def test_invalid_request_closes_the_connection(cluster: Cluster, payload: bytes) -> None:
    raw = await Raw.connect(address(cluster, "n1"))
    assert await raw.payload()
    raw.send(payload)
    assert await raw.payload() is None
    await raw.close()
    async with Client([address(cluster, "n1")]) as client:
        await client.put("key", {})


async def test_duplicate_request_number_closes_the_connection(cluster: Cluster) -> None:
    raw = await Raw.connect(address(cluster, "n1"))
    assert await raw.payload()
    wait = encode_request(1, Query(("get", "default", "key"), stale=True, after=1 << 40, wait_s=60.0))
    raw.writer.write(wait + wait)
    assert await raw.payload() is None
    await raw.close()


@pytest.mark.parametrize(
    ("hello", "why"),
    [
        (
            encode_hello(ClientHello("another")),
            "'another'",
        ),
        (encode_hello(Welcome("c", "n1", "")), "handshake response"),
        (frame(pack((CLIENT_MAGIC, 99, 1, ""))), "version 99"),
        (frame(pack((CLIENT_MAGIC, 1, 1))), "expected a hello"),
    ],
)
async def test_rejected_client_receives_reason(cluster: Cluster, hello: bytes, why: str) -> None:
    raw = await Raw.connect(address(cluster, "n1"), hello)
    payload = await raw.payload()
    assert payload is not None
    answer = decode_hello(payload)
    assert isinstance(answer, ClientRejection)
    assert why in answer.why
    assert await raw.payload() is None
    await raw.close()


async def test_welcome_includes_history_id(cluster: Cluster) -> None:
    raw = await Raw.connect(address(cluster, "n1"))
    payload = await raw.payload()
    assert payload is not None
    welcome = decode_hello(payload)
    assert isinstance(welcome, Welcome)
    assert welcome.history_id == cluster.servers["n1"]._history.id
    await raw.close()


async def test_client_over_the_limit_replaces_an_idle_one(cluster: Cluster) -> None:
    limits(cluster, max_clients=2)
    idle, busy = [await Raw.connect(address(cluster, "n1")) for _ in range(2)]
    assert await idle.payload()
    assert await busy.payload()
    busy.writer.write(encode_request(1, Query(("get", "default", "key"), stale=True, after=1 << 40, wait_s=60.0)))
    node = cluster.servers["n1"]
    await eventually(lambda: node.node.status()["pending_requests"] == 1)
    third = await Raw.connect(address(cluster, "n1"))
    assert await idle.payload() is None
    assert await third.payload()
    third.writer.write(encode_request(1, Query(("get", "default", "key"), stale=True, after=1 << 40, wait_s=60.0)))
    await eventually(lambda: node.node.status()["pending_requests"] == 2)
    fourth = await Raw.connect(address(cluster, "n1"))
    payload = await fourth.payload()
    assert payload is not None
    dismissal = decode_hello(payload)
    assert isinstance(dismissal, ClientRejection)
    assert "too many clients" in dismissal.why
    for raw in (idle, busy, third, fourth):
        await raw.close()


async def test_server_stops_reading_from_a_client_that_does_not_read(cluster: Cluster) -> None:
    """Unread responses wait in the client's buffers, not in the server."""
    limits(cluster, unacknowledged_s=600)  # on a busy machine, the client stalls for longer than the default
    async with Client([address(cluster, "n1")]) as client:
        await client.put("big", {"text": "x" * 60_000})
        raw = await Raw.connect(address(cluster, "n1"))
        assert await raw.payload()
        ask = [encode_request(number, Query(("get", "default", "big"), stale=True)) for number in range(3000)]
        raw.writer.write(b"".join(ask))

        def congested() -> bool:
            links = cluster.servers["n1"]._network._listener.clients
            return any(other.client is not None and other.client._congested for other in links)

        await eventually(congested, "the server stops reading")
        await client.put("key", {})
        found: set[int] = set()
        while len(found) < len(ask):
            payload = await raw.payload()
            assert payload is not None
            answer = decode_answer(payload)
            assert answer.outcome.kind == OK
            found.add(answer.number)
        await raw.close()


async def test_requests_from_a_disconnected_client_still_run(cluster: Cluster) -> None:
    raw = await Raw.connect(address(cluster, "n1"))
    assert await raw.payload()
    raw.writer.write(encode_request(1, Command(put_command("default", "key", {}, None, 1))))
    await raw.writer.drain()
    raw.writer.transport.abort()
    async with Client([address(cluster, "n1")]) as client:
        async with asyncio.timeout(20):
            while await client.get("key") is None:
                pass
    assert not cluster.failures


READ = Query(("get", "default", "key"))


class FakeClient(FakeTransport):
    """A client of a server whose requests stay pending until the test completes them."""

    def __init__(self, **limits: int) -> None:
        port = rpc_port(**limits)
        self.service = port.service = Mock(leader_address=lambda: "leader:4647")
        self.connection = Inbound(Listener(port))
        super().__init__(self.connection)
        self.receive(encode_hello(ClientHello("c")))

    def request(self, number: int, request: Command | Query = READ):
        """Send a request, and return the callback that completes it."""
        self.receive(encode_request(number, request))
        return self.service.client_request.call_args.args[1]

    def responses(self) -> list[Answer]:
        return [decode_answer(payload) for payload in self.payloads()[1:]]


def list_outcome() -> Outcome:
    machine = Variables()
    machine.apply(1, put_command("default", "x" * 100, {}, None, 1))
    return Outcome(OK, machine.query(("list", "default", "")))


async def test_reading_pauses_at_the_pending_request_limit() -> None:
    client = FakeClient()
    pending = [client.request(number) for number in range(1023)]
    assert client.reading
    client.request(1023)
    assert not client.reading
    for number in (1024, 1025):  # These requests were already in the receive buffer.
        client.request(number)
    for should_read in (False, False, True):
        pending.pop()(Outcome(OK))
        await asyncio.sleep(0)
        assert client.reading == should_read


async def test_reading_pauses_while_the_send_buffer_is_full() -> None:
    client = FakeClient()
    complete = client.request(1)
    client.connection.pause_writing()
    assert not client.reading
    complete(Outcome(OK))
    await asyncio.sleep(0)
    assert not client.reading
    client.connection.resume_writing()
    assert client.reading


async def test_reading_does_not_resume_on_a_closing_connection() -> None:
    client = FakeClient()
    client.connection.pause_writing()
    client.close()
    client.connection.resume_writing()
    assert not client.reading


async def test_client_is_busy_until_its_response_is_sent() -> None:
    client = FakeClient()
    link = client.connection.client
    assert link is not None
    client.request(1)(Outcome(OK))
    assert not link.idle
    await asyncio.sleep(0)
    assert link.idle


async def test_only_forwarded_responses_include_the_leader_address() -> None:
    client = FakeClient()
    client.request(1)(Outcome(OK))
    client.request(2)(Outcome(OK, forwarded=True))
    await asyncio.sleep(0)
    assert [response.leader_address for response in client.responses()] == ["", "leader:4647"]


@pytest.mark.parametrize("is_list", [False, True])
async def test_only_the_first_outcome_is_sent(is_list: bool) -> None:
    client = FakeClient()
    complete = client.request(1)
    complete(list_outcome() if is_list else Outcome(OK))
    complete(Outcome(UNKNOWN))
    await eventually(client.responses)
    assert [response.outcome.kind for response in client.responses()] == [OK]


@pytest.mark.parametrize(("sent", "kind"), [(READ, REFUSED), (Command(b""), UNKNOWN)])
@pytest.mark.parametrize("excess", [0, 1])
async def test_oversized_response_is_replaced_by_its_size(sent: Command | Query, kind, excess: int) -> None:
    outcome = Outcome(OK, "x" * 1000)
    size = len(encode_answer(Answer(1, outcome, "")))
    client = FakeClient(max_frame_bytes=size - excess)
    client.request(1, sent)(outcome)
    await asyncio.sleep(0)
    assert client.responses() == [Answer(1, Outcome(kind, reason=TOO_LARGE, detail=size) if excess else outcome, "")]


async def test_oversized_list_is_rejected() -> None:
    client = FakeClient(max_frame_bytes=100)
    client.request(1)(list_outcome())
    await eventually(client.responses)
    assert [(response.outcome.kind, response.outcome.reason) for response in client.responses()] == [
        (REFUSED, TOO_LARGE)
    ]


async def test_disconnect_abandons_pending_requests() -> None:
    client = FakeClient()
    complete_read, complete_list = client.request(1), client.request(2)
    other_tasks = asyncio.all_tasks()
    complete_list(list_outcome())
    (encoding,) = asyncio.all_tasks() - other_tasks
    client.connection.connection_lost(None)
    client.service.clients_gone.assert_called_once_with({complete_read, complete_list})
    complete_read(Outcome(OK))
    await asyncio.wait([encoding])
    assert encoding.cancelled()
    assert client.responses() == []
