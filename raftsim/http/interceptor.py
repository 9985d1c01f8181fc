"""Lose or delay a live server's HTTP requests and responses, for the `intercept` step."""

import asyncio
import socket
import struct
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from math import inf
from typing import Final

from raftsim.http.client_connection import ClientConnection
from raftsim.network.interception_files import Aim, InterceptionFiles
from raftsim.trace.events import REQUEST_FAULT

_POLL_S: Final = 0.05
_NO_LINGER: Final = struct.pack("ii", 1, 0)  # makes closing a socket send a reset


class Interceptor:
    """Applies the faults in `files` on the server called `name`. `record` takes the fields of a `fault` event."""

    def __init__(self, files: InterceptionFiles, name: str, record: Callable[[tuple[str, ...]], None]) -> None:
        self._files = files
        self._name = name
        self._record = record

    async def before_request(self, method: str, path: str, connection: ClientConnection) -> None:
        """Return once the request may be handled, after setting the connection's `before_response` if necessary."""
        if (taken := self._files.take(method, path)) is None:
            return
        number, aim = taken
        strike = partial(self._strike, number, aim, connection)
        if aim.held == "request":
            await strike()
        else:
            connection.before_response = strike

    async def _strike(self, number: int, aim: Aim, connection: ClientConnection) -> None:
        if not self._files.is_armed(number):
            return
        self._record((REQUEST_FAULT, self._name, aim.fault, f"{aim.method} {aim.path}", aim.description))
        loop = connection.loop
        if aim.resets:
            with suppress(OSError, AttributeError):  # The client has already disconnected.
                connection.transport.get_extra_info("socket").setsockopt(
                    socket.SOL_SOCKET, socket.SO_LINGER, _NO_LINGER
                )
            connection.transport.abort()
            await loop.create_future()  # aiohttp cancels the handler when it learns that the connection is gone.
        end = inf if aim.delay_s is None else loop.time() + aim.delay_s
        while loop.time() < end and self._files.is_armed(number):  # noqa: ASYNC110 - another process disarms it
            await asyncio.sleep(_POLL_S)
