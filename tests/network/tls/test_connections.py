"""Tests of the TLS layer on both event loops, with asyncio's own TLS on the other side."""

import asyncio
import contextlib
import hashlib
import socket
import ssl
from collections.abc import Callable, Coroutine
from typing import Any, Self, cast
from unittest.mock import Mock

import pytest
import uvloop

from raftsim.network.tls import TlsError, connections
from raftsim.network.tls.connections import TlsLayer
from raftsim.network.tls.contexts import accepting, client_context
from raftsim.network.tls.handshake_errors import CLOSED_IN_HANDSHAKE, TLS_REQUIRED
from raftsim.network.wire.foreign_protocols import HTTP_PORT
from tests.network.helpers import BOUND_S
from tests.network.tls.pki import Pki
from tests.polling import eventually

Run = Callable[[Coroutine[Any, Any, None]], None]
BIG = bytes(range(256)) * 20_000  # larger than all buffers on the way
IN_THE_CLEAR = b"TLS, please\n"


@pytest.fixture(params=[asyncio.new_event_loop, uvloop.new_event_loop], ids=["asyncio", "uvloop"])
def run(request: pytest.FixtureRequest) -> Run:
    def run(main: Coroutine[Any, Any, None]) -> None:
        with asyncio.Runner(loop_factory=request.param) as runner:
            runner.run(asyncio.wait_for(main, BOUND_S))

    return run


class Echo(asyncio.Protocol):
    """Echoes all data, counts EOFs from the other side, and pauses reading after each chunk."""

    def __init__(self) -> None:
        self.transport: asyncio.Transport
        self.received = 0
        self.paused = False
        self.ends = 0
        self.stays = False  # whether to stay open after the other side's end
        self.lost: list[Exception | None] = []

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast("asyncio.Transport", transport)
        self.transport.write(b"hello ")  # sent after the handshake

    def data_received(self, data: bytes) -> None:
        assert not self.paused
        self.received += len(data)
        self.paused = True
        self.transport.pause_reading()
        asyncio.get_running_loop().call_soon(self._resume)
        self.transport.writelines([data[:1], data[1:]])

    def _resume(self) -> None:
        self.paused = False
        self.transport.resume_reading()

    def eof_received(self) -> bool:
        self.ends += 1
        self.transport.write(b" goodbye")
        if not self.stays:
            self.transport.close()
        return True

    def connection_lost(self, error: Exception | None) -> None:
        self.lost.append(error)


class TlsEchoServer:
    def __init__(self, pki: Pki, *, demands_certificate: bool = False, handshake_s: float | None = None) -> None:
        self.handshake_s = handshake_s
        self.context = accepting(pki.settings(), demands_certificate=demands_certificate)
        self.complaints: list[str] = []
        self.echoes: list[Echo] = []

    async def __aenter__(self) -> Self:
        loop = asyncio.get_running_loop()
        self.listener = await loop.create_server(self._connect, "127.0.0.1", 0)
        self.port = self.listener.sockets[0].getsockname()[1]
        return self

    async def __aexit__(self, *_: object) -> None:
        self.listener.close()
        await self.listener.wait_closed()

    def _connect(self) -> TlsLayer:
        self.echoes.append(Echo())
        return TlsLayer(
            self.echoes[-1],
            self.context,
            handshake_s=self.handshake_s,
            on_cleartext=lambda _: (IN_THE_CLEAR, TLS_REQUIRED),
            on_error=lambda who, why: self.complaints.append(f"{who.partition(':')[0]} {why}"),
        )


async def secure(server: TlsEchoServer, context: ssl.SSLContext) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    return await asyncio.open_connection("127.0.0.1", server.port, ssl=context)


def test_large_payload_round_trip(run: Run, pki: Pki) -> None:
    async def main() -> None:
        async with TlsEchoServer(pki) as server:
            reader, writer = await secure(server, client_context(ca_file=pki.file("ca")))
            writer.write(BIG)
            got = await reader.readexactly(len(BIG) + 6)
            assert hashlib.sha256(got).digest() == hashlib.sha256(b"hello " + BIG).digest()
            writer.close()
            with contextlib.suppress(ssl.SSLError):  # asyncio does not expect a close_notify in return
                await writer.wait_closed()
            await eventually(lambda: server.echoes[0].lost == [None])
            assert server.complaints == []

    run(main())


def test_two_tls_layers_interoperate(run: Run, pki: Pki) -> None:
    async def main() -> None:
        got = bytearray()

        class Client(asyncio.Protocol):
            def connection_made(self, transport: asyncio.BaseTransport) -> None:
                self.transport = cast("asyncio.Transport", transport)
                self.transport.write(BIG)

            def data_received(self, data: bytes) -> None:
                got.extend(data)
                if len(got) == len(BIG) + 6:
                    self.transport.write_eof()

            def connection_lost(self, _error: Exception | None) -> None:
                lost.set_result(None)

        async with TlsEchoServer(pki) as server:
            loop = asyncio.get_running_loop()
            lost: asyncio.Future[None] = loop.create_future()
            context = client_context(ca_file=pki.file("ca"))
            client = TlsLayer(Client(), context, server_name="127.0.0.1")
            await loop.create_connection(lambda: client, "127.0.0.1", server.port)
            await lost
            assert bytes(got) == b"hello " + BIG
            assert server.echoes[0].received == len(BIG)

    run(main())


def test_eof_is_reported_once_and_a_reply_can_follow(run: Run, pki: Pki) -> None:
    """The client ends its stream twice, with a TLS close_notify and a TCP FIN. The protocol sees a single EOF."""

    def connect_and_echo(port: int) -> ssl.SSLSocket:
        context = client_context(ca_file=pki.file("ca"))
        connection = socket.create_connection(("127.0.0.1", port), BOUND_S)
        client = context.wrap_socket(connection, server_hostname="127.0.0.1")
        client.sendall(b"a" * 100)
        with client.makefile("rb") as stream:
            assert stream.read(106) == b"hello " + b"a" * 100
        return client

    async def main() -> None:
        async with TlsEchoServer(pki) as server:
            with await asyncio.to_thread(connect_and_echo, server.port) as client:
                (echo,) = server.echoes
                echo.stays = True
                client.settimeout(0)
                with pytest.raises(ssl.SSLWantReadError):
                    client.unwrap()  # sends close_notify without waiting for the server's
                client.shutdown(socket.SHUT_WR)
                await eventually(lambda: cast("TlsLayer", echo.transport)._ended_below)
                assert echo.ends == 1
                echo.transport.close()
                await eventually(lambda: echo.lost == [None])

    run(main())


async def raw(server: TlsEchoServer, data: bytes) -> bytes:
    """Send data without TLS, and return everything received until the connection closes."""
    reader, writer = await asyncio.open_connection("127.0.0.1", server.port)
    writer.write(data)
    writer.write_eof()
    got = await reader.read()
    writer.close()
    await writer.wait_closed()
    return got


@pytest.mark.parametrize(
    ("sent", "answer", "complaint"),
    [
        (b"", b"", None),
        (b"GET / HTTP/1.1\r\n\r\n" * 10_000, IN_THE_CLEAR, TLS_REQUIRED),
        (b"\x00", IN_THE_CLEAR, TLS_REQUIRED),
        (b"\x16\x03\x01", b"", "the remote side closed the connection during the TLS handshake"),
    ],
    ids=["empty", "http", "zero byte", "truncated handshake"],
)
def test_non_tls_input_is_rejected(run: Run, pki: Pki, sent: bytes, answer: bytes, complaint: str | None) -> None:
    async def main() -> None:
        async with TlsEchoServer(pki) as server:
            assert await raw(server, sent) == answer
            await eventually(lambda: server.echoes[0].lost)
            assert server.complaints == ([] if complaint is None else [f"127.0.0.1 {complaint}"])
            assert str(server.echoes[0].lost[0]) == str(complaint)
            assert server.echoes[0].received == 0

    run(main())


def test_malformed_handshake_triggers_alert(run: Run, pki: Pki) -> None:
    async def main() -> None:
        async with TlsEchoServer(pki) as server:
            answer = await raw(server, b"\x16\x03\x01\x00\x05garbage and more")
            assert answer[:1] == b"\x15"  # the type of an alert
            (complaint,) = server.complaints
            assert complaint.startswith("127.0.0.1 TLS error: ")

    run(main())


def test_unfinished_handshake_times_out(run: Run, pki: Pki, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(connections, "LINGER_S", 0.05)

    async def main() -> None:
        async with TlsEchoServer(pki, handshake_s=0.05) as server:
            _, writer = await asyncio.open_connection("127.0.0.1", server.port)  # and sends nothing
            await eventually(lambda: server.complaints)
            (complaint,) = server.complaints
            assert "timed out" in complaint
            writer.close()

    run(main())


def test_alert_reaches_client_that_is_still_sending(run: Run, pki: Pki, monkeypatch: pytest.MonkeyPatch) -> None:
    """The client sends more data before it reads, which would trigger a reset if the socket were closed."""
    monkeypatch.setattr(connections, "LINGER_S", BOUND_S)

    def send_and_listen(port: int) -> None:
        context = client_context(ca_file=pki.file("ca"))
        with (
            socket.create_connection(("127.0.0.1", port), BOUND_S) as raw,
            context.wrap_socket(raw, server_hostname="127.0.0.1") as client,
        ):
            client.sendall(BIG)
            with pytest.raises(ssl.SSLError, match="CERTIFICATE_REQUIRED"):
                client.recv(1)

    async def main() -> None:
        async with TlsEchoServer(pki, demands_certificate=True) as server:
            await asyncio.to_thread(send_and_listen, server.port)
            await eventually(lambda: server.complaints)
            (complaint,) = server.complaints
            assert "certificate is required" in complaint
            assert isinstance(server.echoes[0].lost[0], TlsError)

    run(main())


def test_sessions_are_not_resumed(run: Run, pki: Pki) -> None:
    """With a session ticket, a client could reconnect with a certificate that's expired or no longer trusted."""

    async def main() -> None:
        async with TlsEchoServer(pki) as server:
            for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
                context = client_context(ca_file=pki.file("ca"))
                context.minimum_version = context.maximum_version = version
                reader, writer = await secure(server, context)
                await reader.readexactly(6)  # a ticket would have arrived before this
                session = writer.get_extra_info("ssl_object").session
                assert session is None or not session.has_ticket
                writer.close()

    run(main())


def test_old_tls_versions_are_rejected(run: Run, pki: Pki) -> None:
    async def main() -> None:
        context = client_context(ca_file=pki.file("ca"))
        with pytest.warns(DeprecationWarning, match="TLSv1_1"):
            context.minimum_version = ssl.TLSVersion.TLSv1_1
        with pytest.warns(DeprecationWarning, match="TLSv1_1"):
            context.maximum_version = ssl.TLSVersion.TLSv1_1
        context.set_ciphers("ALL:@SECLEVEL=0")
        async with TlsEchoServer(pki) as server:
            with pytest.raises(ssl.SSLError, match="PROTOCOL_VERSION"):
                await secure(server, context)
            await eventually(lambda: server.complaints)
            (complaint,) = server.complaints
            assert "no TLS version" in complaint

    run(main())


class Endpoint:
    """A TLS layer between a mock protocol and a mock transport, so that a test controls the order of events."""

    def __init__(self, context: ssl.SSLContext, **options: Any) -> None:
        self.sent = bytearray()
        self.received = bytearray()
        self.protocol = Mock(asyncio.Protocol, data_received=self.received.extend)
        self.transport = Mock(
            asyncio.Transport, write=self.sent.extend, get_extra_info={"peername": ("::1", 7, 0, 0)}.get
        )
        self.transport.is_closing.return_value = False
        self.layer = TlsLayer(self.protocol, context, **options)
        self.layer.connection_made(self.transport)

    def exchange(self, other: Endpoint) -> None:
        """Deliver data in both directions until neither side has more to send."""
        while self.sent or other.sent:
            sender, receiver = (self, other) if self.sent else (other, self)
            data = bytes(sender.sent)
            sender.sent.clear()
            receiver.layer.data_received(data)

    def disconnect(self, error: Exception | None = None) -> Any:
        """Close the transport, and return the error that the protocol receives."""
        self.layer.connection_lost(error)
        return self.protocol.connection_lost.call_args.args[0]


def endpoints(pki: Pki, **server_options: Any) -> tuple[Endpoint, Endpoint]:
    """Return a client and a server that haven't exchanged any data yet."""
    client = Endpoint(client_context(ca_file=pki.file("ca")), server_name="localhost")
    return client, Endpoint(accepting(pki.settings(), demands_certificate=False), **server_options)


def test_close_during_handshake_sends_buffered_output_first(pki: Pki) -> None:
    client, server = endpoints(pki)
    client.transport.get_write_buffer_size.return_value = 13
    client.layer.write(b"hello")
    assert client.layer.get_write_buffer_size() == 18
    client.layer.close()
    assert client.layer.is_closing()
    client.transport.close.assert_not_called()
    client.exchange(server)
    assert server.received == b"hello"
    assert client.layer.get_write_buffer_size() == 13
    client.transport.close.assert_called_once()
    server.protocol.eof_received.assert_called_once()


@pytest.mark.parametrize("buffered", [False, True])
def test_local_close_during_handshake_is_not_an_error(pki: Pki, buffered: bool) -> None:
    client, _ = endpoints(pki)
    if buffered:
        client.layer.write(b"hello")
    client.layer.close()
    assert client.transport.close.called is not buffered
    assert client.disconnect() is None


def test_disconnect_during_handshake_is_an_error_after_the_first_byte(pki: Pki) -> None:
    client, server = endpoints(pki)
    assert str(client.disconnect()) == CLOSED_IN_HANDSHAKE
    assert server.layer.eof_received() is False
    assert server.disconnect() is None


def test_transport_error_after_handshake_is_passed_through(pki: Pki) -> None:
    client, server = endpoints(pki)
    client.exchange(server)
    error = ConnectionResetError()
    assert client.disconnect(error) is error


def test_is_closing_reflects_both_layers(pki: Pki) -> None:
    client, server = endpoints(pki)
    assert not client.layer.is_closing()
    client.exchange(server)
    assert not client.layer.is_closing()
    client.layer.abort()
    server.transport.is_closing.return_value = True
    assert client.layer.is_closing()
    assert server.layer.is_closing()


def test_peer_certificate_is_only_available_while_open(pki: Pki) -> None:
    client, server = endpoints(pki)
    assert client.layer.get_extra_info("peercert") is None
    client.exchange(server)
    assert ("DNS", "localhost") in client.layer.get_extra_info("peercert")["subjectAltName"]
    assert client.layer.get_extra_info("peername") == ("::1", 7, 0, 0)
    assert client.layer.get_extra_info("cipher", "default") == "default"
    client.layer.close()
    assert client.layer.get_extra_info("peercert") is None


def test_aborted_connection_ignores_input_and_output(pki: Pki) -> None:
    client, server = endpoints(pki)
    client.exchange(server)
    client.transport.get_write_buffer_size.return_value = 0
    client.layer.abort()
    client.layer.write(b"late")
    client.layer.close()
    assert (bytes(client.sent), client.layer.get_write_buffer_size()) == (b"", 0)
    server.layer.write(b"late")
    server.exchange(client)
    assert client.received == b""
    assert client.layer.eof_received() is False
    assert client.disconnect() is None


@pytest.mark.parametrize("keep_open", [False, True])
def test_protocol_decides_whether_eof_closes_the_connection(pki: Pki, keep_open: bool) -> None:
    client, server = endpoints(pki)
    client.exchange(server)
    server.protocol.eof_received.return_value = keep_open
    assert server.layer.eof_received() is True
    server.protocol.eof_received.assert_called_once()
    assert server.transport.close.called is not keep_open
    assert server.disconnect() is None


@pytest.mark.parametrize("supported", [False, True])
def test_write_eof_half_closes_the_transport_if_supported(pki: Pki, supported: bool) -> None:
    client, server = endpoints(pki)
    client.exchange(server)
    client.transport.can_write_eof.return_value = supported
    client.layer.write_eof()
    client.exchange(server)
    assert client.transport.write_eof.called is supported
    server.protocol.eof_received.assert_called_once()


async def test_resume_reading_delivers_all_buffered_records(pki: Pki) -> None:
    client, server = endpoints(pki)
    client.exchange(server)
    server.layer.pause_reading()
    client.layer.write(b"a")
    client.layer.write(b"b")
    client.exchange(server)
    assert server.received == b""
    server.layer.resume_reading()
    await asyncio.sleep(0)
    assert server.received == b"ab"


async def test_http_response_is_only_diagnosed_during_a_client_handshake(pki: Pki) -> None:
    on_error = Mock()
    client, server = endpoints(pki, on_error=on_error)
    connected, peer = endpoints(pki)
    connected.exchange(peer)
    for endpoint in (client, server, connected):
        endpoint.layer.data_received(b"HTTP/1.1 400 Bad Request\r\n")
    assert str(client.disconnect()) == HTTP_PORT
    assert str(server.disconnect()) == TLS_REQUIRED
    on_error.assert_called_once_with("::1:7", TLS_REQUIRED)
    error = connected.disconnect()
    assert isinstance(error, TlsError)
    assert str(error) != HTTP_PORT


async def test_rejected_peer_gets_the_reason_instead_of_buffered_output(pki: Pki) -> None:
    client, server = endpoints(pki, certificate_error=lambda _: "wrong name")
    client.layer.write(b"request")
    server.layer.write(b"secret")
    client.exchange(server)
    assert (bytes(client.received), bytes(server.received)) == (b"wrong name", b"")
    server.layer.close()
    server.transport.close.assert_called_once()
    server.layer.eof_received()
    assert str(server.disconnect()) == "wrong name"


async def test_completed_handshake_cancels_the_timeout(pki: Pki) -> None:
    client, server = endpoints(pki, handshake_s=0)
    client.exchange(server)
    await asyncio.sleep(0.001)
    assert not server.layer.is_closing()
