"""TLS between a transport and a protocol: it is a protocol to the one below and a transport to the one above.

asyncio's own TLS closes a connection after a failed handshake without sending the alert. This one sends it, so that the
other side learns the reason, answers in plain text to a client that does not speak TLS, and reports the reason on this
side. It also behaves the same on every event loop.

The protocol above gets its transport at once, so its timeouts and limits apply to the handshake, too. Its output waits
for the end of the handshake, and it gets no input before.
"""

from __future__ import annotations

import asyncio
import contextlib
import ssl
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Final, cast

from raftsim.network.tls import TlsError
from raftsim.network.tls.contexts import client_context
from raftsim.network.tls.handshake_errors import TLS_REQUIRED, describe_error
from raftsim.network.wire.foreign_protocols import HTTP_PORT, HTTP_RESPONSE

LINGER_S: Final = 1.0  # after a failure, input is read for this long: a reset would discard the alert
_READ_BYTES: Final = 256 << 10
_HANDSHAKE_RECORD: Final = 0x16
InTheClear = Callable[[bytes], tuple[bytes, str]]

# The phases.
_SHAKING: Final = "shaking hands"
_OPEN: Final = "open"
_ENDING: Final = "ending"  # input is ignored; output is still sent


class TlsLayer(asyncio.Protocol, asyncio.Transport):
    """The TLS layer of one connection. `server_name` is the server that this side dialled; None: this side accepted.

    `handshake_s` limits the duration of the handshake; None if the protocol above has its own limit. `objection` checks
    the other side's certificate before any data is sent, and returns "" or the reason to refuse it; `refusal` encodes
    that reason for the other side. `in_the_clear` gets the first bytes of a client that does not speak TLS, and returns
    the answer and the reason. `complain` gets the other side's address and the reason of a failure, except when the
    connection closes before the first byte. The protocol above gets the same reason as a TlsError.
    """

    def __init__(
        self,
        above: asyncio.Protocol,
        context: ssl.SSLContext,
        *,
        server_name: str | None = None,
        handshake_s: float | None = None,
        objection: Callable[[Mapping[str, Any]], str] | None = None,
        refusal: Callable[[str], bytes] = str.encode,
        in_the_clear: InTheClear = lambda _: (b"", TLS_REQUIRED),
        complain: Callable[[str, str], None] | None = None,
    ) -> None:
        super().__init__()
        self._above = above
        self._below: asyncio.Transport
        self._dials = server_name is not None
        self._handshake_s = handshake_s
        self._objection = objection
        self._refusal = refusal
        self._in_the_clear = in_the_clear
        self._complain = complain
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(
            self._incoming, self._outgoing, server_side=not self._dials, server_hostname=server_name
        )
        self._phase = _SHAKING
        self._began = self._dials  # the first bytes were received or sent
        self._unsent: list[bytes] = []  # output that waits for the handshake
        self._closes = False  # close after the handshake
        self._paused = False
        self._ended_below = False  # the other side has closed its direction
        self._told_end = False
        self._error: TlsError | None = None
        self._timer: asyncio.TimerHandle | None = None

    # calls from the transport below

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._below = cast("asyncio.Transport", transport)
        if self._handshake_s is not None:
            late = TlsError(f"no TLS handshake within {self._handshake_s:g} s")
            self._timer = asyncio.get_running_loop().call_later(self._handshake_s, self._fail, late)
        self._above.connection_made(self)
        if self._dials and self._phase == _SHAKING:
            self._shake_hands()

    def data_received(self, data: bytes) -> None:
        if self._phase == _ENDING:
            return
        if self._phase == _SHAKING and self._dials and data.startswith(HTTP_RESPONSE):
            self._fail(TlsError(HTTP_PORT))
            return
        if not self._began:
            self._began = True
            if data[0] != _HANDSHAKE_RECORD:
                answer, why = self._in_the_clear(data)
                self._below.write(answer)
                self._fail(TlsError(why))
                return
        self._incoming.write(data)
        if self._phase == _SHAKING:
            self._shake_hands()
        self._deliver()

    def eof_received(self) -> bool:
        self._ended_below = True
        if self._phase == _SHAKING and self._began:
            self._error = TlsError("it ended the connection in the TLS handshake")
        if self._phase != _OPEN:
            return False
        self._deliver()
        return True  # `_deliver` has closed it, unless the protocol above still wants to write

    def connection_lost(self, error: Exception | None) -> None:
        self._cancel_timer()
        if self._error is None and self._phase == _SHAKING and self._began and not self._closes:
            self._error = TlsError("it ended the connection in the TLS handshake")
        self._phase = _ENDING
        if self._error is not None and self._complain is not None:
            address = self._below.get_extra_info("peername")
            self._complain(f"{address[0]}:{address[1]}" if address else "a stranger", str(self._error))
        self._above.connection_lost(self._error or error)

    def pause_writing(self) -> None:
        self._above.pause_writing()

    def resume_writing(self) -> None:
        self._above.resume_writing()

    # calls from the protocol above

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        """Info of the transport below. `peercert` is the other side's certificate as a dict, None when closed."""
        if name == "peercert":
            return self._tls.getpeercert() if self._phase == _OPEN else None
        return self._below.get_extra_info(name, default)

    def write(self, data: bytes | bytearray | memoryview) -> None:
        if self._phase == _SHAKING:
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
        asyncio.get_running_loop().call_soon(self._deliver)  # input that is decrypted already, but not delivered

    def write_eof(self) -> None:
        """Close this direction. Input that still arrives is ignored."""
        self._say_goodbye()
        if self._below.can_write_eof():
            self._below.write_eof()

    def can_write_eof(self) -> bool:
        return self._below.can_write_eof()

    def is_closing(self) -> bool:
        return self._phase == _ENDING or self._closes or self._below.is_closing()

    def close(self) -> None:
        if self._phase == _SHAKING and self._unsent:
            self._closes = True
            return
        self._say_goodbye()
        self._below.close()

    def abort(self) -> None:
        self._phase = _ENDING
        self._below.abort()

    # internal

    def _shake_hands(self) -> None:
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
        why = self._objection(self._tls.getpeercert() or {}) if self._objection is not None else ""
        if why:
            self._encrypt(self._refusal(why))
            self._fail(TlsError(why))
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
            if not self._told_end:
                self._told_end = True
                if not self._above.eof_received():
                    self.close()
            break
        self._flush()

    def _encrypt(self, data: bytes | bytearray | memoryview) -> None:
        rest = memoryview(data)
        try:
            while rest:
                rest = rest[self._tls.write(rest) :]
        except ssl.SSLError as error:
            self._fail(TlsError(describe_error(error)))
            return
        self._flush()

    def _flush(self) -> None:
        if self._outgoing.pending:
            self._below.write(self._outgoing.read())

    def _say_goodbye(self) -> None:
        if self._phase == _OPEN:
            with contextlib.suppress(ssl.SSLError):  # unwrap wants to wait for the other side's close_notify
                self._tls.unwrap()
            self._flush()
        self._phase = _ENDING

    def _fail(self, error: TlsError) -> None:
        """Close the connection after an error: send the alert, and ignore input until the other side closes."""
        self._cancel_timer()
        self._error = error
        self._phase = _ENDING
        self._flush()
        with contextlib.suppress(OSError, RuntimeError):  # the other side may have closed already
            self._below.write_eof()
            self._below.resume_reading()
        self._timer = asyncio.get_running_loop().call_later(LINGER_S, self._below.abort)

    def _cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()


class ClientTls:
    """Certificates of a client. Files are paths, "" for none.

    `ca_file` has the trusted authorities, by default the system's; `cert_file` and `key_file` are the client's
    certificate. `server_name` is the name that a server's certificate must have, by default the host that is dialled.
    Raises TlsError for files that cannot be used.
    """

    def __init__(self, *, ca_file: str = "", cert_file: str = "", key_file: str = "", server_name: str = "") -> None:
        self._context = client_context(ca_file=ca_file, cert_file=cert_file, key_file=key_file)
        self._server_name = server_name

    def dial(self, above: asyncio.Protocol, host: str) -> TlsLayer:
        """The TLS layer for a connection to `host`."""
        return TlsLayer(above, self._context, server_name=self._server_name or host)
