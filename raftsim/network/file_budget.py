"""Divides a server's open file limit among its connections.

A server that can't open its next log file has to stop, so part of the limit is never given out. That reserve also
covers outbound peer links and DNS lookups. Each kind of connection is guaranteed a minimum share of the rest, and can
grow into whatever the other kinds aren't using.
"""

import asyncio
import errno
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

from raftsim.network.limits import UNLIMITED_FILES

_BASE_RESERVE: Final = 24  # the standard streams, the event loop, the listening sockets, and the data directory
_PORTS: Final = 3  # RPC, HTTP, and gossip


class Share:
    """The files for one kind of connection. `open` counts the files in use."""

    def __init__(self, budget: FileBudget, minimum: int) -> None:
        self.open = 0
        self._budget = budget
        self._minimum = minimum
        self._guaranteed = minimum
        self._users: list[asyncio.Task[Any]] = []

    @property
    def claimed(self) -> int:
        """The number of files that other kinds of connections can't use."""
        return max(self.open, self._guaranteed)

    @property
    def limit(self) -> int:
        """The number of files that this kind of connection can currently use."""
        return max(self._guaranteed, self.claimed + self._budget.unclaimed)

    def reserve(self, files: int) -> None:
        """Keep this many files available, including the open ones. This replaces the previous reservation."""
        self._guaranteed = max(self._minimum, files)

    @contextmanager
    def use(self) -> Iterator[None]:
        """Count one file as open during the block. Raises OSError if the share is full."""
        if self.open >= self.limit:
            raise OSError(errno.EMFILE, "too many open connections, try again later")
        task = asyncio.current_task()
        assert task is not None
        self._users.append(task)
        self.open += 1
        try:
            yield
        finally:
            self.open -= 1
            self._users.remove(task)

    def count_users(self) -> int:
        """Count the `use` blocks of running tasks. A task that abandons a generator can end inside such a block."""
        return sum(not task.done() for task in self._users)


class FileBudget:
    """The shares of a process that can open `max_files` files."""

    def __init__(self, max_files: int = UNLIMITED_FILES) -> None:
        # A full port still accepts this many connections, to reject them or to let them replace idle ones.
        self.overflow = max(1, max_files // 64)
        # The part of the RPC port's share that clients can't use. It's for peers and unidentified connections.
        self.peer_connections = max(4, max_files // 8)
        self.gossip_connections = max(2, max_files // 128)
        self._files = max_files - _BASE_RESERVE - max_files // 8 - _PORTS * self.overflow
        minimum = max(2, self._files // 16)
        self.rpc = Share(self, self.peer_connections + minimum)
        self.http = Share(self, minimum)
        # A gossip connection is forwarded over a second one, and the pair that it replaces takes a moment to close.
        self.gossip = Share(self, 4 * self.gossip_connections)
        self.forwarding = Share(self, minimum)  # outbound connections on behalf of HTTP clients

    @property
    def unclaimed(self) -> int:
        return self._files - sum(share.claimed for share in (self.rpc, self.http, self.gossip, self.forwarding))
