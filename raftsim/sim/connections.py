"""TCP connections between simulated servers and programs that are their clients, over the links of the network.

A connection carries packets. Each has the delay and the faults of its link, as a Raft message has; a lost one is sent
again, so that data arrives late but whole and in order. The kernel of a machine goes on while its server is paused: it
accepts connections and data, which the server reads later. When a server ends, its connections break.
"""

from __future__ import annotations

import errno
from collections import defaultdict
from collections.abc import Callable, Mapping
from functools import partial
from random import Random
from typing import Any, Final, Protocol

from raftsim.server.faults.link_model import CUT, LinkModel
from raftsim.server.peer_messages import Packet
from raftsim.sim.simulation import Simulation, notify
from raftsim.trace.events import CRASH, DELIVER, SEND, Event

# kinds of packets
CONNECT: Final = "connect"
ACCEPT: Final = "accept"
DATA: Final = "data"
END: Final = "end"  # the sender has no more data
RESET: Final = "reset"

# The times of Linux: a lost packet is sent again after this time, then after twice as long, and so on.
_AGAIN_S: Final = 0.2
_CONNECT_AGAIN_S: Final = 1.0
_LONGEST_S: Final = 120.0
_TRIES: Final = 16
_CONNECT_WITHIN_S: Final = 127.0
_LOCAL_S: Final = 0.00002  # the delay within one machine


class Computer(Protocol):
    """A simulated machine as its connections use it. `Host` implements it and describes the methods."""

    id: str

    def emit(self, kind: str, subject: object) -> None: ...
    def run_external(self, act: Callable[[], None]) -> None: ...


class Client:
    """A machine whose programs are clients of the servers. It is always up."""

    def __init__(self, id: str, simulation: Simulation[Any]) -> None:
        self.id = id
        self._simulation = simulation

    def emit(self, kind: str, subject: object) -> None:
        notify(self._simulation.listeners[kind], self._simulation.now, self.id, kind, subject)

    def run_external(self, act: Callable[[], None]) -> None:
        act()


class Receiver(Protocol):
    """The program at one end of a connection."""

    def receive(self, data: bytes) -> None: ...
    def receive_end(self) -> None: ...

    def lose(self, error: int) -> None:
        """The connection broke, with this `errno`."""

    def sent(self) -> None:
        """The other program has read more of the data."""


class End:
    """One end of a connection. Set `receiver` when the connection is open."""

    receiver: Receiver

    def __init__(self, connections: Connections, machine: Computer, number: int, port: int) -> None:
        self.machine = machine
        self.number = number  # of the connection
        self.port = port  # of the server
        self.unread = 0  # bytes that the other program has not read
        self.closed = False
        self.on_open: Callable[[int], None] | None = None  # gets 0, or the `errno` of the failure
        self.peer: End
        self._connections = connections
        self._ended = False  # this end sends no more
        self._packets = 0  # sent
        self._next = 1  # the number of the next packet to hand over
        self._early: dict[int, tuple[str, bytes]] = {}  # packets that overtook another one
        self._waiting = 0  # packets that the server has not read

    # for the program

    def send(self, data: bytes) -> None:
        if not self._ended:
            self.unread += len(data)
            self.transmit(DATA, data)

    def finish(self) -> None:
        """Send no more data. The other end can go on."""
        if not self._ended:
            self._ended = True
            self.transmit(END)

    def close(self) -> None:
        """Close the connection after the data that was sent."""
        self.finish()
        self._forget()

    def abort(self) -> None:
        """Break the connection."""
        if not self.closed:
            self._ended = True
            self.transmit(RESET)
            self._forget()

    def read(self, size: int) -> None:
        """The program has read `size` bytes."""
        peer = self.peer
        peer.unread -= size
        if not peer.closed:
            peer.receiver.sent()

    # for the kernel

    def process_ended(self) -> None:
        """Close the connection for a program that has ended: as an error if it left data unread."""
        if self._waiting:
            self.abort()
        else:
            self.close()

    def connect(self) -> None:
        """Ask the other end to open the connection."""
        self._connections.timeline.at(self._connections.timeline.now + _CONNECT_WITHIN_S, self._check_open, None)
        self.transmit(CONNECT)

    def _check_open(self, _: None) -> None:
        if self.on_open is not None:
            self.give_up()

    def give_up(self) -> None:
        """No packet has reached the other end for too long."""
        if not self.closed:
            self._lose(errno.ETIMEDOUT)

    def arrive(self, number: int, kind: str, data: bytes) -> None:
        """Hand over this packet after all earlier ones."""
        self._early[number] = kind, data
        while self._next in self._early:
            kind, data = self._early.pop(self._next)
            self._next += 1
            self._take(kind, data)

    def accept(self, act: Callable[[End], None]) -> None:
        """Open the connection, and call `act(self)` as soon as the server runs."""
        self.transmit(ACCEPT)
        self._when_running(partial(act, self))

    def _take(self, kind: str, data: bytes) -> None:
        if kind == CONNECT:
            self._connections.accept(self)
        elif kind == ACCEPT or self.on_open is not None:
            self._opened(0 if kind == ACCEPT else errno.ECONNREFUSED)
        elif self.closed:
            self._refuse(kind)
        else:
            self._when_running(partial(self._hand_over, kind, data))

    def _when_running(self, act: Callable[[], None]) -> None:
        def read() -> None:
            self._waiting -= 1
            act()

        self._waiting += 1
        self.machine.run_external(read)

    def _refuse(self, kind: str) -> None:
        """Answer a packet that came too late: this end is closed."""
        if kind == DATA and not self.peer.closed:
            self.transmit(RESET)

    def _opened(self, error: int) -> None:
        on_open, self.on_open = self.on_open, None
        if error:
            self._forget()
        if on_open is not None:
            on_open(error)

    def _hand_over(self, kind: str, data: bytes) -> None:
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
        """Send a packet until it arrives."""
        self._packets += 1
        _Transit(self._connections, self, self._packets, kind, data).go()


class _Transit:
    """A packet on its way, until it arrives."""

    def __init__(self, connections: Connections, sender: End, number: int, kind: str, data: bytes) -> None:
        self._connections = connections
        self._sender = sender
        self._number = number
        self._kind = kind
        self._data = data
        self._tries = 0
        self._copies = 0  # on their way
        self._arrived = False
        src, dst = sender.machine.id, sender.peer.machine.id
        self._packet = Packet(src, dst, sender.number, kind, len(data), start_line(data))

    def go(self, _: object = None) -> None:
        """Send the packet, perhaps again."""
        self._tries += 1
        machine, network = self._sender.machine, self._connections.network
        if self._packet.src == self._packet.dst:
            self._connections.timeline.at(self._connections.timeline.now + _LOCAL_S, self._hand_over, None)
            return
        machine.emit(SEND, self._packet)
        self._copies = network.transmit(self._connections.links, machine, self._packet, self._arrive)
        self._go_again()

    def _arrive(self, packet: Packet) -> None:
        network, machine = self._connections.network, self._sender.peer.machine
        link = (packet.src, packet.dst)
        if network.clogged(link, self._arrive, packet):
            return
        self._copies -= 1
        if self._arrived:
            return
        if link in network.cuts:
            network.drop(machine, packet, CUT)
            self._go_again()
            return
        machine.emit(DELIVER, packet)
        self._hand_over(None)

    def _hand_over(self, _: None) -> None:
        self._arrived = True
        self._sender.peer.arrive(self._number, self._kind, self._data)

    def _go_again(self) -> None:
        """Send the packet again later, if no copy of it is left."""
        if self._copies or (self._kind == CONNECT and self._sender.closed):
            return
        if self._tries == _TRIES:
            self._sender.give_up()
            return
        first_s = _CONNECT_AGAIN_S if self._kind == CONNECT else _AGAIN_S
        wait_s = min(first_s * 2 ** (self._tries - 1), _LONGEST_S)
        self._connections.timeline.at(self._connections.timeline.now + wait_s, self.go, None)


class Connections:
    """All connections and open ports of a simulation.

    `client` is the name of one more machine, without a server. Faults of links can name it.
    """

    def __init__(self, simulation: Simulation[Any], client: str) -> None:
        self.timeline = simulation.timeline
        self.network = simulation.network
        self.links = LinkModel(Random(f"{simulation.seed}/connections"))  # packets change no delays between servers
        self._hosts: Mapping[str, Computer] = simulation.hosts
        self._client = Client(client, simulation)
        simulation.ids[client] = client
        simulation.listeners[CRASH].append(self._end_process)
        self._ports: dict[tuple[str, int], Callable[[End], None]] = {}
        self._open: defaultdict[str, dict[End, None]] = defaultdict(dict)  # by the id of their machine, in order
        self._count = 0

    def listen(self, name: str, port: int, accept: Callable[[End], None]) -> None:
        """Open a port of a machine. `accept` gets the server's end of each connection. Raises OSError: it is in use."""
        place = (self._machine(name).id, port)
        if place in self._ports:
            raise OSError(errno.EADDRINUSE, f"port {port} of {name} is in use")
        self._ports[place] = accept

    def stop_listening(self, name: str, port: int) -> None:
        self._ports.pop((self._machine(name).id, port), None)

    def connect(self, src: str, dst: str, port: int, on_open: Callable[[int], None]) -> End:
        """Begin a connection. `on_open` gets 0 once it is open, or the `errno` of the failure."""
        self._count += 1
        near, far = (End(self, self._machine(name), self._count, port) for name in (src, dst))
        near.peer, far.peer = far, near
        near.on_open = on_open
        self._open[near.machine.id][near] = None
        near.connect()
        return near

    def accept(self, end: End) -> None:
        """Accept or refuse a connection that has reached this end."""
        accept = self._ports.get((end.machine.id, end.port))
        if accept is None:
            end.abort()
            return
        self._open[end.machine.id][end] = None
        end.accept(accept)

    def _machine(self, name: str) -> Computer:
        return self._client if name == self._client.id else self._hosts[name]

    def forget(self, end: End) -> None:
        self._open[end.machine.id].pop(end, None)

    def _end_process(self, event: Event) -> None:
        """Close the ports and the connections of a server that has ended."""
        id = self._machine(event.node).id
        for place in [place for place in self._ports if place[0] == id]:
            del self._ports[place]
        for end in list(self._open[id]):
            end.process_ended()


def start_line(data: bytes) -> str:
    """The first line of an HTTP request or response at the beginning of `data`, otherwise ""."""
    line = data[:300].partition(b"\r\n")[0]
    return line.decode("ascii", "replace") if b"HTTP/1." in line else ""
