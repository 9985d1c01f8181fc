"""Opens and closes listening ports, with TLS if the RPC port uses it."""

from __future__ import annotations

import asyncio
import contextlib
import os
from collections.abc import Callable
from functools import partial
from typing import Final

from raftsim.network.tls.handshake_errors import TLS_REQUIRED
from raftsim.network.tls.ports import Complain, TlsPorts
from raftsim.network.wire import refusal
from raftsim.network.wire.foreign_protocols import foreign_protocol

BACKLOG: Final = 512  # connections that the kernel queues until they are accepted


def stop_listening(server: asyncio.Server) -> None:
    """Stop accepting connections, and close `server` in the next iteration of the event loop.

    If the server closed in the same iteration in which asyncio accepts a connection, asyncio would forget that
    connection: it would stay open and unanswered until the garbage collector finds it.
    """
    loop = server.get_loop()
    with contextlib.suppress(NotImplementedError):  # Windows, which accepts one connection at a time
        for sock in server.sockets:
            loop.remove_reader(sock)
    loop.call_soon(server.close)


def cannot_listen(error: OSError, whom: str, address: str) -> OSError:
    """`error` with a message for the operator: the address, and the reason without an error number."""
    why = os.strerror(error.errno) if error.errno and error.errno > 0 else str(error)
    return OSError(error.errno, f"cannot listen for {whom} on {address}: {why}")


async def listen(
    connect: Callable[[], asyncio.Protocol],
    host: str,
    port: int,
    tls: TlsPorts | None,
    complain: Complain,
    api_url: str,
) -> asyncio.Server:
    """Listen, and call `connect` for every connection, before its TLS handshake. Raises OSError with a readable text.

    `api_url`: the HTTP API of this server, for clients that took the RPC port for it.
    """

    def accepted() -> asyncio.Protocol:
        if tls is None:
            return connect()
        return tls.accept_peer(connect(), in_the_clear=partial(refuse_cleartext, api_url), complain=complain)

    try:
        return await asyncio.get_running_loop().create_server(accepted, host, port, backlog=BACKLOG)
    except OSError as error:
        raise cannot_listen(error, "peers", f"{host}:{port}") from error


def refuse_cleartext(api_url: str, data: bytes) -> tuple[bytes, str]:
    """The answer to a connection without TLS that began with `data`, and the reason for the log."""
    foreign = foreign_protocol(data)
    if foreign is not None and foreign.requests:
        return foreign.response(api_url), foreign.at_rpc_port(api_url)
    return refusal.NO_CLEARTEXT, TLS_REQUIRED
