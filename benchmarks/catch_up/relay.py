"""Relay the servers' peer connections, to cut and delay one follower's link on kernels that don't have netem.

As in a local cluster, each server listens on BACKEND_HOST and advertises the same port on 127.0.0.1.
"""

import asyncio
import selectors
import time
from collections.abc import Callable, Coroutine, Sequence
from contextlib import closing, suppress
from functools import partial
from threading import Thread

from benchmarks.catch_up.shaping import FOLLOWER_HOST
from raftsim.local_cluster.cluster_spec import BACKEND_HOST
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.relay import socket_inode
from raftsim.network.addresses import LOOPBACK

_CHUNK_BYTES = 1 << 16
_QUEUE_CHUNKS = 2048  # in each direction of a connection; at 100 Mbit/s, this is at least 0.2 s of packets

_Chunks = asyncio.Queue[tuple[float, bytes]]  # arrival times and data, which is empty at the end of the stream


class DelayRelay:
    """A relay for all servers, which runs in a thread until the process exits."""

    def __init__(self, nodes: Sequence[ClusterNode]) -> None:
        self.delivered_bytes = 0  # to the follower, since `heal`
        self.connected_at: dict[ClusterNode, float] = {}  # when each server and the follower first reconnected
        self._nodes = nodes
        self._follower: ClusterNode | None = None
        self._is_cut = False
        self._delay_s = 0.0
        self._connections: dict[asyncio.Task[None], tuple[ClusterNode, ClusterNode]] = {}
        # The default selector rounds timeouts up to a millisecond, which would double the shortest delay.
        self._loop = asyncio.SelectorEventLoop(selectors.SelectSelector())
        Thread(target=self._loop.run_forever, name="relay", daemon=True).start()
        for node in nodes:
            self._call(asyncio.start_server(partial(self._accept, node), LOOPBACK, node.plan.rpc_port))

    def isolate(self, follower: ClusterNode) -> None:
        """Close the follower's connections, including any that are opened before `heal`."""
        self._call(self._isolate(follower))

    def heal(self, delay_s: float) -> None:
        """Let the follower reconnect, with this delay in each direction."""
        self._delay_s = delay_s
        self.delivered_bytes = 0
        self._is_cut = False

    def _call(self, coroutine: Coroutine[None, None, object]) -> None:
        asyncio.run_coroutine_threadsafe(coroutine, self._loop).result()

    async def _isolate(self, follower: ClusterNode) -> None:
        self._follower = follower
        self._is_cut = True
        for task, ends in self._connections.items():
            if follower in ends:
                task.cancel()

    def _accept(self, target: ClusterNode, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        source = self._dialer(writer)
        if source is None or (self._is_cut and self._follower in (source, target)):
            writer.close()
            return
        task = asyncio.create_task(self._forward(source, target, reader, writer))
        self._connections[task] = source, target
        task.add_done_callback(self._connections.pop)
        task.add_done_callback(lambda _: writer.close())

    def _dialer(self, writer: asyncio.StreamWriter) -> ClusterNode | None:
        """Return the server that opened a connection, or None if that server has already closed it."""
        try:
            inode = socket_inode(writer.get_extra_info("peername"), writer.get_extra_info("sockname"))
        except OSError:
            return None
        return next((node for node in self._nodes if f"socket:[{inode}]" in node.sockets()), None)

    async def _forward(
        self, source: ClusterNode, target: ClusterNode, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        delay_s = 0.0
        if self._follower in (source, target):
            delay_s = self._delay_s
            self.connected_at.setdefault(target if source is self._follower else source, time.monotonic())
            await asyncio.sleep(2 * delay_s)  # TCP's handshake
        host = FOLLOWER_HOST if source is self._follower else LOOPBACK
        with suppress(OSError, ExceptionGroup):  # one side reset the connection
            target_reader, target_writer = await asyncio.open_connection(
                BACKEND_HOST, target.plan.rpc_port, local_addr=(host, 0)
            )
            with closing(target_writer):
                async with asyncio.TaskGroup() as tasks:
                    for stream, sink, receiver in (reader, target_writer, target), (target_reader, writer, source):
                        chunks: _Chunks = asyncio.Queue(_QUEUE_CHUNKS)
                        tasks.create_task(_receive(stream, chunks, delay_s))
                        tasks.create_task(_deliver(chunks, sink, partial(self._count, receiver)))

    def _count(self, receiver: ClusterNode, size: int) -> None:
        if receiver is self._follower:
            self.delivered_bytes += size


async def _receive(stream: asyncio.StreamReader, chunks: _Chunks, delay_s: float) -> None:
    while data := await stream.read(_CHUNK_BYTES):
        await chunks.put((time.monotonic() + delay_s, data))
    await chunks.put((time.monotonic() + delay_s, b""))


async def _deliver(chunks: _Chunks, sink: asyncio.StreamWriter, count: Callable[[int], None]) -> None:
    while True:
        arrival, data = await chunks.get()
        if arrival > (now := time.monotonic()):
            await asyncio.sleep(arrival - now)
        if not data:
            sink.write_eof()
            return
        sink.write(data)
        count(len(data))
        await sink.drain()
