"""The writes of a cluster's ordinary clients."""

import contextlib
import threading
from collections.abc import Iterator

from tests.trials.cluster import Cluster, Server

_WRITE_INTERVAL_SECONDS = 0.2
_LARGE_WRITES = 8
_LARGE_VALUE_BYTES = 30_000


def write_large_values(cluster: Cluster, server: Server) -> None:
    """Write enough to use up a database's free pages and to exceed an MTU. Stop at the first failure."""
    for number in range(_LARGE_WRITES):
        if not cluster.write_large(server, f"large{number}", _LARGE_VALUE_BYTES):
            return


@contextlib.contextmanager
def writing_through(cluster: Cluster, servers: list[Server]) -> Iterator[None]:
    """Keep one client writing through each of these servers."""
    finished = threading.Event()

    def keep_writing(server: Server) -> None:
        count = 0
        while not finished.wait(_WRITE_INTERVAL_SECONDS):
            count += 1
            cluster.write(server, f"busy{server.index}-{count}")

    for server in servers:
        threading.Thread(target=keep_writing, args=(server,), daemon=True).start()
    try:
        yield
    finally:
        finished.set()
