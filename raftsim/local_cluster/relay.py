"""Cut and slow down the links between a product's servers, without needing root or a firewall.

Each server listens for peers on BACKEND_HOST but advertises the same ports on 127.0.0.1, where its relay listens. The
relay identifies a connection's sender as the process that owns the source port, and a gossip packet's sender by its
source port alone. While a link is cut, TCP data is held back, since TCP would retransmit it, and UDP is dropped.
"""

import asyncio
import socket
import struct
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable
from contextlib import ExitStack, closing, suppress
from functools import partial
from math import inf
from random import Random
from threading import Lock, Thread
from typing import Final, NamedTuple

from raftsim.agent.process import DEAD
from raftsim.local_cluster.cluster_spec import BACKEND_HOST
from raftsim.local_cluster.fault_file import faults_file_of
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.network.addresses import LOOPBACK
from raftsim.server.faults.fault_json import parse_model
from raftsim.server.faults.link_model import CLOG, CUT, SENT, THIN, Link, NetworkModel

_POLL_S: Final = 0.05
_RELOAD_S: Final = 0.5  # interval for reloading the faults that other commands set
_AF_NETLINK: Final = 16
_NETLINK_SOCK_DIAG: Final = 4
_SOCK_DIAG_BY_FAMILY: Final = 20
_CONNECT_S: Final = 15.0  # longer than any supported product's connection timeout
_CHUNK_BYTES: Final = 1 << 16
_QUEUE_CHUNKS: Final = 64  # maximum number of chunks in flight in each direction of a connection


class _Hold(NamedTuple):
    effect: str
    until: float


class _Chunk(NamedTuple):
    data: bytes  # empty at the end of the stream
    arrival: float
    counted: _Hold | None  # the fault that held the link when the chunk was sent


class Relay(Thread):
    """The relay for one server process. It exits with that process, so a dead server's ports refuse connections.

    Faults are read from the nodes' files, which other commands can also change. Raises OSError if a port is in use.
    """

    def __init__(self, node: ClusterNode, nodes: Callable[[], Iterable[ClusterNode]]) -> None:
        super().__init__(name=f"relay for {node.plan.name}", daemon=True)
        self.effects: Counter[tuple[str, str, str]] = Counter()  # indexed by source, target, and effect
        self.longest_stall_s = 0.0  # the longest time that all links to the server were delayed without a fault
        self._node = node
        self._nodes = nodes
        self._rng = Random()
        self._free_at: defaultdict[Link, float] = defaultdict(float)  # when each link's queue will be empty
        self._connections: set[asyncio.Task[None]] = set()
        self._reload_lock = Lock()  # keeps an older read from overwriting a newer one
        with ExitStack() as opened:
            ports = filter(None, (node.plan.rpc_port, node.plan.gossip_port))
            self._listeners = [opened.enter_context(socket.create_server((LOOPBACK, port))) for port in ports]
            self.packets = opened.enter_context(socket.socket(type=socket.SOCK_DGRAM))
            self.packets.bind((LOOPBACK, node.plan.gossip_port))
            self.close = opened.pop_all().close
        self.packets.settimeout(0)
        self.read_faults()

    def read_faults(self) -> None:
        cuts: set[Link] = set()
        clogs: dict[Link, float] = {}
        models: dict[Link, NetworkModel] = {}
        with self._reload_lock:
            for node in self._nodes():
                links = faults_file_of(node).get("links", {})
                id = node.plan.id
                cuts.update(map(tuple, links.get("cuts", ())))
                clogs.update(((src, dst), until) for src, dst, until in links.get("clogs", ()))
                models.update(((id, peer), parse_model(model)) for peer, model in links.get("models", {}).items())
            self._cuts = cuts
            self._clogs = clogs
            self._models = models

    def run(self) -> None:
        try:
            asyncio.run(self._serve())
        finally:
            self.close()

    async def _serve(self) -> None:
        process = self._node.process()
        read_at = 0.0
        asyncio.get_running_loop().add_reader(self.packets, self._forward_packet)
        servers = [await asyncio.start_server(self._connected, sock=listener) for listener in self._listeners]
        while process is not None and process.state() != DEAD:
            due = time.monotonic() + _POLL_S
            await asyncio.sleep(_POLL_S)
            self.longest_stall_s = max(self.longest_stall_s, time.monotonic() - due)
            if time.monotonic() > read_at + _RELOAD_S:
                read_at = time.monotonic()
                await asyncio.to_thread(self.read_faults)
        # asyncio sets up a connection one iteration after accepting it, and fails if the server has closed by then.
        for listener in self._listeners:
            asyncio.get_running_loop().remove_reader(listener)
        await asyncio.sleep(0)
        for server in servers:
            server.close()

    def _forward_packet(self) -> None:
        """Forward a packet through its sender's relay, so that the reply goes back to that relay."""
        with suppress(OSError):
            data, (_, port) = self.packets.recvfrom(_CHUNK_BYTES)
            for sender in self._nodes():
                link = sender.plan.id, self._node.plan.id
                if sender.plan.gossip_port == port and (relay := getattr(sender, "relay", None)):
                    if self._count_hold(link):
                        return
                    send = partial(_send, relay.packets, data, (BACKEND_HOST, self._node.plan.gossip_port))
                    asyncio.get_running_loop().call_at(self._arrival(link, len(data)), send)

    def _connected(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.create_task(self._forward_connection(reader, writer))
        self._connections.add(task)
        task.add_done_callback(self._connections.discard)
        task.add_done_callback(lambda _: writer.close())

    async def _forward_connection(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        source = writer.get_extra_info("peername")
        target = writer.get_extra_info("sockname")
        with suppress(OSError, ExceptionGroup):  # one side reset or abandoned the connection
            forward = await asyncio.to_thread(self._sender, source, target), self._node.plan.id
            reverse = forward[1], forward[0]
            await asyncio.wait_for(self._await_open({forward: None, reverse: None}), _CONNECT_S)
            server_reader, server_writer = await asyncio.open_connection(BACKEND_HOST, target[1])
            with closing(server_writer):
                async with asyncio.TaskGroup() as tasks:
                    for stream, sink, link in (reader, server_writer, forward), (server_reader, writer, reverse):
                        chunks: asyncio.Queue[_Chunk] = asyncio.Queue(_QUEUE_CHUNKS)
                        tasks.create_task(self._receive(stream, chunks, link))
                        tasks.create_task(self._deliver(chunks, sink, link))

    async def _receive(self, source: asyncio.StreamReader, chunks: asyncio.Queue[_Chunk], link: Link) -> None:
        while data := await source.read(_CHUNK_BYTES):
            await chunks.put(_Chunk(data, self._arrival(link, len(data)), self._count_hold(link)))
        await chunks.put(_Chunk(b"", 0.0, None))

    async def _deliver(self, chunks: asyncio.Queue[_Chunk], sink: asyncio.StreamWriter, link: Link) -> None:
        while True:
            data, arrival, counted = await chunks.get()
            if arrival > (now := time.monotonic()):
                await asyncio.sleep(arrival - now)
            await self._await_open({link: counted})
            if not data:
                return sink.write_eof()
            sink.write(data)
            await sink.drain()

    async def _await_open(self, holds: dict[Link, _Hold | None]) -> None:
        """Wait until all these links are open. Each link maps to the hold that has already been counted, if any."""
        while True:
            holds = {link: self._count_hold(link, counted) for link, counted in holds.items()}
            if not any(holds.values()):
                return
            await asyncio.sleep(_POLL_S)

    def _count_hold(self, link: Link, counted: _Hold | None = None) -> _Hold | None:
        """Return the fault that holds back a link's data, or None. Count it as an effect unless it's `counted`."""
        if link in self._cuts:
            hold = _Hold(CUT, inf)
        elif (until := self._clogs.get(link, 0.0)) > time.monotonic():
            hold = _Hold(CLOG, until)
        else:
            return None
        if hold != counted:
            self.effects[*link, hold.effect] += 1
        return hold

    def _arrival(self, link: Link, size: int) -> float:
        now = time.monotonic()
        model = self._models.get(link)
        if model is None:
            return now
        self.effects[*link, SENT] += 1
        self.effects[*link, THIN] += 1 if model.bytes_per_s < inf else 0
        self._free_at[link] = max(now, self._free_at[link]) + size / model.bytes_per_s
        return self._free_at[link] + model.delay.draw(self._rng)

    def _sender(self, source: tuple[str, int], target: tuple[str, int]) -> str:
        """Return the ID of the server that opened this connection, or "" if another program did. Raises OSError."""
        socket_name = f"socket:[{socket_inode(source, target)}]"
        for node in self._nodes():
            if socket_name in node.sockets():
                return node.plan.id
        socket_inode(source, target)  # raises if a server closed the connection during the search
        return ""


def socket_inode(source: tuple[str, int], target: tuple[str, int]) -> int:
    """Return a TCP socket's inode using sock_diag(7). Reading /proc/net/tcp would delay heartbeats by 20 ms.

    Raises OSError if the process has closed the socket. The sender is then unknown, so forwarding its data might bypass
    a cut.
    """
    ends = struct.pack("!HH16s16s", source[1], target[1], socket.inet_aton(source[0]), socket.inet_aton(target[0]))
    request = struct.pack("=BBxxi36sIq", socket.AF_INET, socket.IPPROTO_TCP, -1, ends, 0, -1)
    with socket.socket(_AF_NETLINK, socket.SOCK_DGRAM, _NETLINK_SOCK_DIAG) as kernel:
        kernel.send(struct.pack("=IHH8x", 16 + len(request), _SOCK_DIAG_BY_FAMILY, 1) + request)
        kind, inode = struct.unpack_from("=4xH78xI", kernel.recv(1024))
    if kind != _SOCK_DIAG_BY_FAMILY or not inode:
        raise ConnectionAbortedError
    return int(inode)


def _send(packets: socket.socket, data: bytes, address: tuple[str, int]) -> None:
    with suppress(OSError):  # the sender may have exited in the meantime
        packets.sendto(data, address)
