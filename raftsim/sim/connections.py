"""Simulate TCP connections between servers and client programs, on top of the network's links.

A connection carries packets, which are subject to the same link delays and faults as Raft messages. Lost packets are
retransmitted, so data may arrive late, but it arrives complete and in order. A host's kernel keeps running while its
server is paused, so it still accepts connections and buffers data for the server to read later. When a server exits,
its connections break. A host without power drops every packet, and has forgotten its connections when it's back.
"""

import errno
from collections import defaultdict
from collections.abc import Callable, Mapping
from functools import partial
from random import Random
from typing import Any, Final, Protocol

from raftsim.server.faults.link_model import CUT, DOWN, STRUCK, LinkModel
from raftsim.server.peer_messages import Packet
from raftsim.sim.simulation import Simulation, notify
from raftsim.trace.events import CRASH, DELIVER, SEND, Event

# Packet kinds
CONNECT: Final = "connect"
ACCEPT: Final = "accept"
DATA: Final = "data"
END: Final = "end"  # the sender has no more data to send
RESET: Final = "reset"

# These timings match Linux. A lost packet is retransmitted after the initial delay, which doubles with each attempt.
_RETRANSMIT_S: Final = 0.2
_CONNECT_RETRANSMIT_S: Final = 1.0
_RETRANSMIT_CAP_S: Final = 120.0
_ATTEMPT_LIMIT: Final = 16
_CONNECT_TIMEOUT_S: Final = 127.0
_LOOPBACK_S: Final = 0.00002  # loopback latency


class SocketHost(Protocol):
    """The interface that connections need from a simulated host. See `Host` for descriptions of the methods."""

    id: str
    has_power: bool

    def emit(self, kind: str, subject: object) -> None: ...
    def run_external(self, callback: Callable[[], None]) -> None: ...


class Client:
    """A host that runs client programs. It's always up."""

    def __init__(self, id: str, simulation: Simulation[Any]) -> None:
        self.id = id
        self.has_power = True
        self._simulation = simulation

    def emit(self, kind: str, subject: object) -> None:
        notify(self._simulation.listeners[kind], self._simulation.now, self.id, kind, subject)

    def run_external(self, callback: Callable[[], None]) -> None:
        callback()


class Receiver(Protocol):
    """The program at one end of a connection."""

    def receive(self, data: bytes) -> None: ...
    def receive_end(self) -> None: ...

    def lose(self, error: int) -> None:
        """Handle a broken connection. `error` is an `errno` value."""

    def sent(self) -> None:
        """Handle a notification that the remote program has read more data."""


class End:
    """One end of a connection. Set `receiver` once the connection is open."""

    receiver: Receiver

    def __init__(self, connections: Connections, machine: SocketHost, number: int, port: int) -> None:
        self.machine = machine
        self.number = number  # identifies the connection
        self.port = port  # the server's port
        self.unread = 0  # bytes sent that the remote program hasn't read yet
        self.closed = False
        self.on_open: Callable[[int], None] | None = None  # called with 0 on success, or with an `errno` value
        self.tap: Callable[[str, bytes], None] | None = None  # gets each packet in order, and passes it to `handle`
        self.peer: End
        self._connections = connections
        self._ended = False  # whether this end has finished sending
        self._packets = 0  # the number of packets sent
        self._next = 1  # the sequence number of the next packet to deliver
        self._out_of_order: dict[int, tuple[str, bytes]] = {}  # packets that arrived out of order
        self._in_tap: list[Packet] = []  # Their events wait, because the tap may hold or discard them.
        self._waiting = 0  # the number of packets that the server hasn't read yet

    # Methods called by the program

    def send(self, data: bytes) -> None:
        if not self._ended:
            self.unread += len(data)
            self.transmit(DATA, data)

    def finish(self) -> None:
        """Half-close the connection. The other end can still send data."""
        if not self._ended:
            self._ended = True
            self.transmit(END)

    def close(self) -> None:
        """Close the connection gracefully. Data that has already been sent is still delivered."""
        self.finish()
        self._forget()

    def abort(self) -> None:
        """Reset the connection."""
        if not self.closed:
            self._ended = True
            self.transmit(RESET)
            self._forget()

    def read(self, size: int) -> None:
        """Record that the program has read `size` bytes."""
        peer = self.peer
        peer.unread -= size
        if not peer.closed:
            peer.receiver.sent()

    # Methods called by the kernel

    def process_ended(self) -> None:
        """Close the connection after its program has exited. If the program left data unread, reset it instead."""
        if not self.machine.has_power:
            self._ended = True
            self._forget()
        elif self._waiting:
            self.abort()
        else:
            self.close()

    def connect(self) -> None:
        """Send a connection request to the other end."""
        self._connections.timeline.at(self._connections.timeline.now + _CONNECT_TIMEOUT_S, self._check_open, None)
        self.transmit(CONNECT)

    def _check_open(self, _: None) -> None:
        if self.on_open is not None:
            self.time_out()

    def time_out(self) -> None:
        """Time out the connection because packets aren't reaching the other end."""
        if not self.closed:
            self._lose(errno.ETIMEDOUT)

    def record_arrival(self, number: int, packet: Packet) -> None:
        if self.tap is not None and number == self._next:
            self._in_tap.append(packet)
        else:
            self.machine.emit(DELIVER, packet)

    def record_loss(self) -> None:
        """Record that the tap has discarded the packets that it was holding."""
        while self._in_tap:
            self._connections.network.drop(self.machine, self._in_tap.pop(0), STRUCK)

    def arrive(self, number: int, kind: str, data: bytes) -> None:
        """Buffer a packet, and deliver it once all earlier packets have been delivered."""
        self._out_of_order[number] = kind, data
        while self._next in self._out_of_order:
            kind, data = self._out_of_order.pop(self._next)
            self._next += 1
            (self.tap or self.handle)(kind, data)

    def accept(self, callback: Callable[[End], None]) -> None:
        """Accept the connection, and call `callback(self)` as soon as the server can handle input."""
        self.transmit(ACCEPT)
        self._when_running(partial(callback, self))

    def handle(self, kind: str, data: bytes) -> None:
        while self._in_tap:
            self.machine.emit(DELIVER, self._in_tap.pop(0))
        if kind == CONNECT:
            self._connections.accept(self)
        elif kind == ACCEPT or self.on_open is not None:
            self._opened(0 if kind == ACCEPT else errno.ECONNREFUSED)
        elif self.closed:
            self._refuse(kind)
        else:
            self._when_running(partial(self._deliver, kind, data))

    def _when_running(self, callback: Callable[[], None]) -> None:
        def read() -> None:
            self._waiting -= 1
            callback()

        self._waiting += 1
        self.machine.run_external(read)

    def _refuse(self, kind: str) -> None:
        """Respond to a packet that arrived after this end was closed."""
        if kind == DATA and not self.peer.closed:
            self.transmit(RESET)

    def _opened(self, error: int) -> None:
        on_open, self.on_open = self.on_open, None
        if error:
            self._forget()
        if on_open is not None:
            on_open(error)

    def _deliver(self, kind: str, data: bytes) -> None:
        if self.closed:
            self._refuse(kind)
        elif kind == DATA:
            self.receiver.receive(data)
        elif kind == END:
            self.receiver.receive_end()
        else:
            self._lose(errno.ECONNRESET)

    def _lose(self, error: int) -> None:
        self._ended = True
        self._forget()
        if self.on_open is not None:
            self._opened(error)
        else:
            self.receiver.lose(error)

    def _forget(self) -> None:
        self.closed = True
        self._connections.forget(self)

    def transmit(self, kind: str, data: bytes = b"") -> None:
        """Send a packet, retransmitting it as needed."""
        self._packets += 1
        _Transit(self._connections, self, self._packets, kind, data).send()


class _Transit:
    """A packet in transit."""

    def __init__(self, connections: Connections, sender: End, number: int, kind: str, data: bytes) -> None:
        self._connections = connections
        self._sender = sender
        self._number = number
        self._kind = kind
        self._data = data
        self._attempts = 0
        self._copies = 0  # the number of copies in flight
        self._arrived = False
        src, dst = sender.machine.id, sender.peer.machine.id
        self._packet = Packet(src, dst, sender.number, kind, len(data), start_line(data))

    def send(self, _: object = None) -> None:
        """Transmit or retransmit the packet."""
        self._attempts += 1
        machine, network = self._sender.machine, self._connections.network
        if self._packet.src == self._packet.dst:
            self._connections.timeline.at(self._connections.timeline.now + _LOOPBACK_S, self._deliver, None)
            return
        machine.emit(SEND, self._packet)
        self._copies = network.transmit(self._connections.links, machine, self._packet, self._arrive)
        self._schedule_retransmit()

    def _arrive(self, packet: Packet) -> None:
        network, machine = self._connections.network, self._sender.peer.machine
        link = (packet.src, packet.dst)
        if network.clogged(link, self._arrive, packet):
            return
        self._copies -= 1
        if self._arrived:
            return
        if link in network.cuts or not machine.has_power:
            network.drop(machine, packet, CUT if link in network.cuts else DOWN)
            self._schedule_retransmit()
            return
        self._sender.peer.record_arrival(self._number, packet)
        self._deliver(None)

    def _deliver(self, _: None) -> None:
        self._arrived = True
        self._sender.peer.arrive(self._number, self._kind, self._data)

    def _schedule_retransmit(self) -> None:
        """Schedule a retransmission if every copy of the packet has been lost."""
        if self._copies or (self._kind == CONNECT and self._sender.closed):
            return
        if self._attempts == _ATTEMPT_LIMIT:
            self._sender.time_out()
            return
        first_s = _CONNECT_RETRANSMIT_S if self._kind == CONNECT else _RETRANSMIT_S
        wait_s = min(first_s * 2 ** (self._attempts - 1), _RETRANSMIT_CAP_S)
        self._connections.timeline.at(self._connections.timeline.now + wait_s, self.send, None)


class Connections:
    """All the connections and listening ports in a simulation.

    `client` is the name of an extra host that doesn't run a server. Link faults can refer to it by that name.
    `on_connect` is called with the destination's name and the connecting end of each new connection.
    """

    def __init__(
        self, simulation: Simulation[Any], client: str, on_connect: Callable[[str, End], None] = lambda _, __: None
    ) -> None:
        self._on_connect = on_connect
        self.timeline = simulation.timeline
        self.network = simulation.network
        # Use a separate random generator so that packets don't affect the delays between servers.
        self.links = LinkModel(Random(f"{simulation.seed}/connections"))
        self._hosts: Mapping[str, SocketHost] = simulation.hosts
        self._client = Client(client, simulation)
        simulation.ids[client] = client
        simulation.listeners[CRASH].append(self._end_process)
        self._ports: dict[tuple[str, int], Callable[[End], None]] = {}
        self._open: defaultdict[str, dict[End, None]] = defaultdict(dict)  # ordered sets, keyed by host ID
        self._count = 0

    def listen(self, name: str, port: int, accept: Callable[[End], None]) -> None:
        """Listen on a host's port, and call `accept` with the server's end of each new connection.

        Raises OSError if the port is already in use.
        """
        address = (self._machine(name).id, port)
        if address in self._ports:
            raise OSError(errno.EADDRINUSE, f"port {port} is already in use on {name}")
        self._ports[address] = accept

    def stop_listening(self, name: str, port: int) -> None:
        self._ports.pop((self._machine(name).id, port), None)

    def connect(self, src: str, dst: str, port: int, on_open: Callable[[int], None]) -> End:
        """Start opening a connection.

        `on_open` is called with 0 once the connection is open, or with an `errno` value on failure.
        """
        self._count += 1
        local, remote = (End(self, self._machine(name), self._count, port) for name in (src, dst))
        local.peer, remote.peer = remote, local
        local.on_open = on_open
        self._open[local.machine.id][local] = None
        self._on_connect(dst, local)
        local.connect()
        return local

    def accept(self, end: End) -> None:
        """Accept an incoming connection, or refuse it if nothing is listening on the port."""
        accept = self._ports.get((end.machine.id, end.port))
        if accept is None:
            end.abort()
            return
        self._open[end.machine.id][end] = None
        end.accept(accept)

    def _machine(self, name: str) -> SocketHost:
        return self._client if name == self._client.id else self._hosts[name]

    def forget(self, end: End) -> None:
        self._open[end.machine.id].pop(end, None)

    def _end_process(self, event: Event) -> None:
        """Close the ports and connections of a server that has exited."""
        id = self._machine(event.node).id
        for address in [address for address in self._ports if address[0] == id]:
            del self._ports[address]
        for end in list(self._open[id]):
            end.process_ended()


def start_line(data: bytes) -> str:
    """Return the HTTP request line or status line at the start of `data`, or "" if there isn't one."""
    line = data[:300].partition(b"\r\n")[0]
    return line.decode("ascii", "replace") if b"HTTP/1." in line else ""
