"""The dialing end of a connection: the handshake's result, and closing."""

import asyncio

import pytest

from raftsim.network.outbound_connection import Outbound
from raftsim.network.wire.cluster_key import NO_KEY, ClusterKey
from raftsim.network.wire.handshake import Hello, encode_hello
from tests.network.helpers import info_of
from tests.network.test_clock import use_virtual_time
from tests.network.test_connection import FakeTransport, rpc_port


@pytest.mark.parametrize("key", [NO_KEY, ClusterKey(b"secret", verify=False)])
@pytest.mark.parametrize("nonce", [b"", b"nonce"])
async def test_proof_is_only_required_if_both_servers_have_a_key(key: ClusterKey, nonce: bytes) -> None:
    port = rpc_port()
    port.key = key
    connection = Outbound(port, "n2")
    FakeTransport(connection).receive(encode_hello(Hello("c", info_of("n2", 2), nonce=nonce)))
    assert connection.greeted.done() == (key is NO_KEY or not nonce)
    assert connection.violation is None


@pytest.mark.parametrize(("error", "expected"), [(None, ConnectionResetError), (BrokenPipeError(), BrokenPipeError)])
async def test_disconnect_fails_the_handshake(error: Exception | None, expected: type[Exception]) -> None:
    connection = Outbound(rpc_port(), "n2")
    connection.connection_lost(error)
    assert isinstance(connection.greeted.exception(), expected)


@pytest.mark.parametrize(("unsent_bytes", "wait_s"), [(0, 0), (1, 3)])
async def test_close_waits_for_unsent_data_until_the_linger_timeout(
    monkeypatch, unsent_bytes: int, wait_s: int
) -> None:
    now = use_virtual_time(monkeypatch)
    connection = Outbound(rpc_port(linger_s=3), "n2")
    transport = FakeTransport(connection)
    transport.receive(encode_hello(Hello("c", info_of("n2", 2))))
    transport.unsent_bytes = unsent_bytes
    await asyncio.wait_for(connection.close(), 60)
    assert transport.closed
    assert now() == 1000 + wait_s
