"""Expires the cache entries that are waiting for a timer when a run ends.

The event loop ends with the run, so such an entry would stay forever, and later seeds would never reach the cluster.
Other timers must not fire early, because they may be timeouts.
"""

import asyncio
from types import FunctionType, MethodType
from typing import Final

from raftsim.virtual.cpython_internals import pending_timers

_CACHE_MODULES: Final = ("aiocache.backends.memory",)  # Every timer that these modules set deletes one entry.


def expire_cache_entries(loop: asyncio.AbstractEventLoop) -> None:
    for callback, args in pending_timers(loop):
        # An action's timer has a wrapper function, which keeps the method's module. See `watch_timer`.
        if type(callback) in (FunctionType, MethodType) and callback.__module__ in _CACHE_MODULES:
            callback(*args)
