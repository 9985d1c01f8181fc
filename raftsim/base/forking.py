"""Keeps a forked child from holding on to a server's ports, connections, and directory lock.

A program that embeds a server may fork, as a process pool does. The kernel only closes a socket or releases a lock once
every process has closed it, so peers wouldn't notice the server's exit, and the server couldn't start again.
"""

import os
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final
from weakref import WeakKeyDictionary

_owners: Final[WeakKeyDictionary[Any, Callable[[Any], int]]] = WeakKeyDictionary()


def close_in_children[T](owner: T, descriptor_of: Callable[[T], int]) -> None:
    """Close `descriptor_of(owner)` in every forked child. The function must return -1 once `owner` is closed."""
    with suppress(TypeError):  # Another event loop's transports may not support weak references.
        _owners[owner] = descriptor_of


def transport_descriptor(transport: Any) -> int:
    """Return an asyncio transport's descriptor, for `close_in_children`."""
    sock = None if transport.is_closing() else transport.get_extra_info("socket")
    return -1 if sock is None else int(sock.fileno())


def _close_inherited() -> None:
    if not _owners:
        return
    # Replace each descriptor instead of closing it, or its owner could later close an unrelated file with that number.
    with open(os.devnull, "rb") as null:
        for owner, descriptor_of in list(_owners.items()):
            with suppress(OSError):
                descriptor = descriptor_of(owner)
                os.fstat(descriptor)  # This fails for a closed or simulated socket.
                os.dup2(null.fileno(), descriptor, inheritable=False)
    _owners.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_close_inherited)
