"""A TLS layer that acts as a protocol to the transport below it, and as a transport to the protocol above it.

asyncio's built-in TLS closes the connection after a failed handshake without sending the alert. This layer sends the
alert, so the other side learns what went wrong. It also responds in plaintext to clients that aren't using TLS, reports
the reason locally, and behaves the same on every event loop.

The protocol above gets its transport immediately, so its timeouts and limits also cover the handshake. Its output is
buffered until the handshake completes, and it receives no input until then.
"""

import asyncio
import contextlib
import ssl
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Final, cast

from raftsim.network.tls import TlsError
from raftsim.network.tls.contexts import client_context
from raftsim.network.tls.handshake_errors import CLOSED_IN_HANDSHAKE, TLS_REQUIRED, describe_error
from raftsim.network.wire.foreign_protocols import HTTP_PORT, HTTP_RESPONSE

# How long to keep reading after a failure. Closing immediately would send a TCP reset, which discards the alert.
LINGER_S: Final = 1.0
_READ_BYTES: Final = 256 << 10
_HANDSHAKE_RECORD: Final = 0x16
CleartextHandler = Callable[[bytes], tuple[bytes, str]]

# Connection phases
_HANDSHAKING: Final = "handshaking"
_OPEN: Final = "open"
_ENDING: Final = "ending"  # input is ignored, but buffered output is still sent


class TlsLayer(asyncio.Protocol, asyncio.Transport):
    """The TLS layer for one connection.

    - `server_name` is the name of the server being dialed, or None on the accepting side.
    - `handshake_s` is the handshake timeout, or None if the protocol above has its own.
    - `certificate_error` checks the other side's certificate before any data is sent. It returns the reason to reject
      the certificate, or "" to accept it.
    - `refusal` encodes that reason for the other side.
    - `on_cleartext` is called with the first bytes from a client that isn't using TLS. It returns the response to send
      and the reason to report.
    - `on_error` is called with the remote address and the reason for a failure, unless the connection closed before the
      first byte. The protocol above receives the same reason as a TlsError.
    """

    def __init__(
        self,
        above: asyncio.Protocol,
        context: ssl.SSLContext,
        *,
        server_name: str | None = None,
        handshake_s: float | None = None,
        certificate_error: Callable[[Mapping[str, Any]], str] | None = None,
        refusal: Callable[[str], bytes] = str.encode,
        on_cleartext: CleartextHandler = lambda _: (b"", TLS_REQUIRED),
        on_error: Callable[[str, str], None] | None = None,
    ) -> None:
        super().__init__()
        self._above = above
        self._below: asyncio.Transport
        self._dials = server_name is not None
        self._handshake_s = handshake_s
        self._certificate_error = certificate_error
        self._refusal = refusal
        self._on_cleartext = on_cleartext
        self._on_error = on_error
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(
            self._incoming, self._outgoing, server_side=not self._dials, server_hostname=server_name
        )
        self._phase = _HANDSHAKING
        self._started = self._dials  # whether any bytes have been sent or received
        self._unsent: list[bytes] = []  # output that's buffered until the handshake completes
        self._closes = False  # close once the handshake completes
        self._paused = False
        self._ended_below = False  # the other side has closed its half of the connection
        self._eof_delivered = False
        self._error: TlsError | None = None
        self._timer: asyncio.TimerHandle | None = None

    # Calls from the transport below

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._below = cast("asyncio.Transport", transport)
        if self._handshake_s is not None:
            timeout_error = TlsError(f"TLS handshake timed out after {self._handshake_s:g} s")
            self._timer = asyncio.get_running_loop().call_later(self._handshake_s, self._fail, timeout_error)
        self._above.connection_made(self)
        if self._dials and self._phase == _HANDSHAKING:
            self._handshake()

    def data_received(self, data: bytes) -> None:
        if self._phase == _ENDING:
            return
        if self._phase == _HANDSHAKING and self._dials and data.startswith(HTTP_RESPONSE):
            self._fail(TlsError(HTTP_PORT))
            return
        if not self._started:
            self._started = True
            if data[0] != _HANDSHAKE_RECORD:
                response, reason = self._on_cleartext(data)
                self._below.write(response)
                self._fail(TlsError(reason))
                return
        self._incoming.write(data)
        if self._phase == _HANDSHAKING:
            self._handshake()
        self._deliver()

    def eof_received(self) -> bool:
        self._ended_below = True
        if self._phase == _HANDSHAKING and self._started:
            self._error = TlsError(CLOSED_IN_HANDSHAKE)
        if self._phase != _OPEN:
            return False
        self._deliver()
        return True  # `_deliver` has already closed the transport, unless the protocol above still wants to write

    def connection_lost(self, error: Exception | None) -> None:
        self._cancel_timer()
        if self._error is None and self._phase == _HANDSHAKING and self._started and not self._closes:
            self._error = TlsError(CLOSED_IN_HANDSHAKE)
        self._phase = _ENDING
        if self._error is not None and self._on_error is not None:
            address = self._below.get_extra_info("peername")
            self._on_error(f"{address[0]}:{address[1]}" if address else "an unknown address", str(self._error))
        self._above.connection_lost(self._error or error)

    def pause_writing(self) -> None:
        self._above.pause_writing()

    def resume_writing(self) -> None:
        self._above.resume_writing()

    # Calls from the protocol above

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        """Return info from the underlying transport.

        `peercert` is the remote certificate as a dict, or None if the connection isn't open.
        """
        if name == "peercert":
            return self._tls.getpeercert() if self._phase == _OPEN else None
        return self._below.get_extra_info(name, default)

    def write(self, data: bytes | bytearray | memoryview) -> None:
        if self._phase == _HANDSHAKING:
            self._unsent.append(bytes(data))
        elif self._phase == _OPEN:
            self._encrypt(data)

    def writelines(self, list_of_data: Iterable[bytes | bytearray | memoryview]) -> None:
        self.write(b"".join(list_of_data))

    def get_write_buffer_size(self) -> int:
        return self._below.get_write_buffer_size() + sum(map(len, self._unsent))

    def pause_reading(self) -> None:
        self._paused = True
        self._below.pause_reading()

    def resume_reading(self) -> None:
        if not self._paused:
            return
        self._paused = False
        self._below.resume_reading()
        # Deliver any input that was buffered while reading was paused.
        asyncio.get_running_loop().call_soon(self._deliver)

    def write_eof(self) -> None:
        """Close the sending half of the connection. Any further input is ignored."""
        self._send_close_notify()
        if self._below.can_write_eof():
            self._below.write_eof()

    def can_write_eof(self) -> bool:
        return self._below.can_write_eof()

    def is_closing(self) -> bool:
        return self._phase == _ENDING or self._closes or self._below.is_closing()

    def close(self) -> None:
        if self._phase == _HANDSHAKING and self._unsent:
            self._closes = True
            return
        self._send_close_notify()
        self._below.close()

    def abort(self) -> None:
        self._phase = _ENDING
        self._below.abort()

    # Internal helpers

    def _handshake(self) -> None:
        try:
            self._tls.do_handshake()
        except ssl.SSLWantReadError:
            self._flush()
            return
        except ssl.SSLError as error:
            self._fail(TlsError(describe_error(error)))
            return
        self._cancel_timer()
        self._phase = _OPEN
        reason = self._certificate_error(self._tls.getpeercert() or {}) if self._certificate_error is not None else ""
        if reason:
            self._encrypt(self._refusal(reason))
            self._fail(TlsError(reason))
            return
        unsent, self._unsent = b"".join(self._unsent), []
        self._encrypt(unsent)
        if self._closes:
            self.close()

    def _deliver(self) -> None:
        """Pass decrypted input to the protocol above."""
        while self._phase == _OPEN and not self._paused:
            try:
                data = self._tls.read(_READ_BYTES)
            except ssl.SSLWantReadError:
                if not self._ended_below:
                    break
                data = b""
            except ssl.SSLZeroReturnError:
                data = b""
            except ssl.SSLError as error:
                self._fail(TlsError(describe_error(error)))
                return
            if data:
                self._above.data_received(data)
                continue
            if not self._eof_delivered:
                self._eof_delivered = True
                if not self._above.eof_received():
                    self.close()
            break
        self._flush()

    def _encrypt(self, data: bytes | bytearray | memoryview) -> None:
        remaining = memoryview(data)
        try:
            while remaining:
                remaining = remaining[self._tls.write(remaining) :]
        except ssl.SSLError as error:
            self._fail(TlsError(describe_error(error)))
            return
        self._flush()

    def _flush(self) -> None:
        if self._outgoing.pending:
            self._below.write(self._outgoing.read())

    def _send_close_notify(self) -> None:
        if self._phase == _OPEN:
            # `unwrap` raises because the other side's close_notify hasn't arrived yet.
            with contextlib.suppress(ssl.SSLError):
                self._tls.unwrap()
            self._flush()
        self._phase = _ENDING

    def _fail(self, error: TlsError) -> None:
        """Close the connection after an error: send the alert, and ignore input until the other side closes."""
        self._cancel_timer()
        self._error = error
        self._phase = _ENDING
        self._flush()
        with contextlib.suppress(OSError, RuntimeError):  # the other side may have already closed the connection
            self._below.write_eof()
            self._below.resume_reading()
        self._timer = asyncio.get_running_loop().call_later(LINGER_S, self._below.abort)

    def _cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()


class ClientTls:
    """A client's TLS configuration.

    `ca_file` contains the CAs to trust, and defaults to the system's trust store. `cert_file` and `key_file` are the
    client's certificate and key. Each is a path, or "" if unset. `server_name` is the name that the server's
    certificate must have, and defaults to the host being dialed.

    Raises TlsError if a file can't be used.
    """

    def __init__(self, *, ca_file: str = "", cert_file: str = "", key_file: str = "", server_name: str = "") -> None:
        self._context = client_context(ca_file=ca_file, cert_file=cert_file, key_file=key_file)
        self._server_name = server_name

    def dial(self, above: asyncio.Protocol, host: str) -> TlsLayer:
        """Return the TLS layer for a connection to `host`."""
        return TlsLayer(above, self._context, server_name=self._server_name or host)
