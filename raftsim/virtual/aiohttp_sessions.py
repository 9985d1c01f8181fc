"""Lends a long-lived aiohttp session to the event loop of each run that uses it.

Unlike other connection pools, a session stores the loop that created it. This is the only module that uses aiohttp's
private attributes.
"""

import asyncio
from collections import OrderedDict, defaultdict, deque
from contextlib import ExitStack
from functools import partial
from typing import Any, Final

from raftsim.virtual.event_loop import VirtualLoop
from raftsim.virtual.ordered_set import OrderedSet

START_REQUEST: Final = "_request"  # the `ClientSession` method that every request and WebSocket goes through


class Sessions:
    """The sessions that one run has borrowed."""

    def __init__(self) -> None:
        self._undo = ExitStack()

    def adopt(self, session: Any) -> None:
        """Move a session to the running loop, with an empty pool, if it belongs to real time or to an earlier run."""
        if session.closed or not _is_from_outside(session._loop):
            return
        loop = asyncio.get_running_loop()
        self._set(session, _loop=loop)
        connector = session.connector
        if not _is_from_outside(connector._loop):  # Sessions can share a connector.
            return
        self._set(
            connector,
            _loop=loop,
            _factory=partial(connector._factory, loop=loop),
            _conns=defaultdict(deque),
            _acquired=OrderedSet({}),
            _acquired_per_host=defaultdict(set),
            _waiters=defaultdict(OrderedDict),
            _cleanup_handle=None,
        )
        if hasattr(connector, "_resolver"):
            connector.clear_dns_cache()
            self._undo.callback(connector.clear_dns_cache)
            self._set(connector._resolver, _loop=loop)

    def restore(self) -> None:
        """Give every session its own loop and connections back."""
        self._undo.close()

    def _set(self, owner: object, **attributes: object) -> None:
        for name, value in attributes.items():
            if hasattr(owner, name):
                self._undo.callback(setattr, owner, name, getattr(owner, name))
                setattr(owner, name, value)


def close_connections_in_order(connector: Any) -> None:
    """Make a new connector close its busy connections in the order that it acquired them, not by address."""
    connector._acquired = OrderedSet({})


def _is_from_outside(loop: asyncio.AbstractEventLoop) -> bool:
    """Return whether a loop belongs to real time or to an earlier run.

    A loop that the program closed during this run doesn't, because its sessions would also fail in real time.
    """
    running = asyncio.get_running_loop()
    return isinstance(running, VirtualLoop) and not running.is_in_same_run(loop)
