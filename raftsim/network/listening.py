"""Opens the RPC port, with TLS if it's enabled, and explains why a port can't be opened."""

import asyncio
import os
from collections.abc import Callable
from functools import partial
from typing import Final

from raftsim.network.acceptor import Acceptor, ListeningPort
from raftsim.network.tls.handshake_errors import TLS_REQUIRED
from raftsim.network.tls.ports import ErrorCallback, TlsPorts
from raftsim.network.wire import refusal
from raftsim.network.wire.foreign_protocols import foreign_protocol

BACKLOG: Final = 512  # number of connections that the kernel queues until they're accepted


def cannot_listen(error: OSError, audience: str, address: str) -> OSError:
    """Return a copy of `error` with an operator-friendly message that gives the address and omits the errno."""
    reason = os.strerror(error.errno) if error.errno and error.errno > 0 else str(error)
    return OSError(error.errno, f"can't listen for {audience} on {address}: {reason}")


async def listen(
    connect: Callable[[], asyncio.Protocol],
    host: str,
    port: int,
    tls: TlsPorts | None,
    on_error: ErrorCallback,
    api_url: str,
    acceptor: Acceptor,
) -> ListeningPort:
    """Start listening, and call `connect` for each new connection before its TLS handshake.

    `api_url` is the URL of this server's HTTP API, which is shown to clients that connect to the RPC port by mistake.
    Raises OSError with a user-facing message.
    """

    def accepted() -> asyncio.Protocol:
        if tls is None:
            return connect()
        return tls.accept_peer(connect(), on_cleartext=partial(refuse_cleartext, api_url), on_error=on_error)

    try:
        return await acceptor.listen(accepted, [host], port, acceptor.budget.rpc, BACKLOG)
    except OSError as error:
        raise cannot_listen(error, "peers", f"{host}:{port}") from error


def refuse_cleartext(api_url: str, data: bytes) -> tuple[bytes, str]:
    """Return the response and the log message for a plaintext connection whose first bytes are `data`."""
    foreign = foreign_protocol(data)
    if foreign is not None and foreign.requests:
        return foreign.response(api_url), foreign.at_rpc_port(api_url)
    return refusal.NO_CLEARTEXT, TLS_REQUIRED
