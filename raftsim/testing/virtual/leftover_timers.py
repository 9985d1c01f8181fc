"""Fires the timers that long-lived objects leave on a run's event loop.

A cache such as aiocache expires each entry with `loop.call_later`. The loop ends with the run, so the entry would stay
forever, and later seeds would never reach the cluster.
"""

from __future__ import annotations

import asyncio
import gc
from types import MethodType

from raftsim.testing.virtual.cpython_internals import pending_timers


def fire_leftover_timers(loop: asyncio.AbstractEventLoop) -> None:
    """Schedule every pending timer that calls a method of an object from before the run to fire immediately."""
    timers = [(callback, args) for callback, args in pending_timers(loop) if type(callback) is MethodType]
    if not timers:
        return
    created_in_run = set(map(id, gc.get_objects()))  # Older objects are frozen during a run, so they aren't listed.
    for method, args in timers:
        if gc.is_tracked(method.__self__) and id(method.__self__) not in created_in_run:
            loop.call_soon(method, *args)
