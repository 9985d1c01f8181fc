"""TCP between simulated hosts, with acknowledgements, retransmission, keepalive, and TCP_USER_TIMEOUT.

This is the kernel's part, so it keeps working while a process is paused. Unlike in `sim/connections.py`, a sender
depends on acknowledgements, so it also times out after a one-way cut or its peer's power loss.

There's no congestion control. A sender retransmits only after a real loss, and sees a window reopen without delay.
On a reliable link, data is also acknowledged without delay, which saves a quarter of a run's events.
"""

import errno
from collections import Counter, deque
from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum, auto
from math import inf
from typing import Any, Final

from raftsim.agent_sim.links import SMALLEST_SEGMENT, Links
from raftsim.server.faults.link_model import CLOG, CUT, Link
from raftsim.sim.virtual_time import Timeline

ANY_IP: Final = "0.0.0.0"
LOOPBACK_IP: Final = "127.0.0.1"

# These timings match Linux.
_RETRANSMIT_S: Final = 0.2
_REJECTION_S: Final = 0.001
_CONNECT_RETRANSMIT_S: Final = 1.0
_RETRANSMIT_CAP_S: Final = 120.0
_CONNECT_TIMEOUT_S: Final = 127.0
_DEFAULT_TIMEOUT_S: Final = 924.6


class _Kind(Enum):
    CONNECT = auto()
    DATA = auto()
    PROBE = auto()
    FINISH = auto()
    ACK = auto()
    RESET = auto()


@dataclass(slots=True)
class _Segment:
    kind: _Kind
    number: int = 0  # the sequence number, or for an ACK, the last one received
    data: bytes = b""


class Subnet:
    """The interfaces that have power, by IP address. `on_send` is called with a host's name and each write's bytes."""

    def __init__(self, timeline: Timeline, links: Links, on_send: Callable[[str, bytes], None]) -> None:
        self.timeline = timeline
        self.links = links
        self.on_send = on_send
        self.interfaces: dict[str, Interface] = {}
        self.unroutable: Counter[str] = Counter()  # These hosts can't open or receive new connections.
        self.retransmits_at: dict[str, float] = {}  # by host. The latest time set for resending to a live peer.
        self.balancers: dict[
            str, Callable[[str], str]
        ] = {}  # by IP address. Each maps a host's name to a backend's IP.


class Interface:
    """A host's ports and connections, from boot until power loss. Implements `virtual.sockets.Connections`."""

    def __init__(self, subnet: Subnet, name: str, ip: str) -> None:
        self.subnet = subnet
        self.name = name
        self.ip = ip
        self.has_power = True
        self._ports: dict[tuple[str, int], Callable[[End], None]] = {}
        subnet.interfaces[ip] = self

    def power_off(self) -> None:
        """Stop sending and responding, without notifying any peer."""
        if self.has_power:
            self.has_power = False
            del self.subnet.interfaces[self.ip]

    def listen(self, name: str, port: int, accept: Callable[[End], None]) -> None:
        """Listen on the IP address `name`. Raises OSError."""
        if name not in (self.ip, ANY_IP, LOOPBACK_IP):
            raise OSError(errno.EADDRNOTAVAIL, f"{name} isn't an address of {self.name}")
        if self.listener(name, port) or (name == ANY_IP and any(port == used for _, used in self._ports)):
            raise OSError(errno.EADDRINUSE, f"port {port} is already in use on {self.name}")
        self._ports[name, port] = accept

    def stop_listening(self, name: str, port: int) -> None:
        self._ports.pop((name, port), None)

    def listener(self, ip: str, port: int) -> Callable[[End], None] | None:
        return self._ports.get((ip, port)) or self._ports.get((ANY_IP, port))

    def connect(self, src: str, dst: str, port: int, on_open: Callable[[int], None]) -> End:
        """Start connecting to the IP address `dst`. `on_open` is called with 0 or an `errno` value."""
        del src  # The source is always this host.
        balancer = self.subnet.balancers.get(dst)
        end = End(self, dst if balancer is None else balancer(self.name), port)
        end.open(on_open)
        return end

    def route(self, ip: str) -> Interface | None:
        return self if ip in (LOOPBACK_IP, ANY_IP) else self.subnet.interfaces.get(ip)


class End:
    """One end of a connection. Implements `virtual.sockets.End`."""

    receiver: Any  # the socket

    def __init__(self, interface: Interface, remote_ip: str, port: int, peer: End | None = None) -> None:
        self.unread = 0  # bytes sent that the remote program hasn't read yet
        self._interface = interface
        self._remote_ip = remote_ip
        self._port = port
        self._peer = peer
        self._timeline = interface.subnet.timeline
        self._links = interface.subnet.links
        self._on_open: Callable[[int], None] | None = None
        self._is_finished = False  # The program has nothing more to send.
        self._is_closed = False  # The program has closed the socket, but the kernel still sends its data.
        self._is_forgotten = False  # The kernel has dropped the connection.
        self._unsent: deque[_Segment] = deque()
        self._unacknowledged: deque[_Segment] = deque()
        self._last_queued = 0
        self._last_sent = 0
        self._last_received = 0
        self._last_arrival = 0.0  # keeps this end's segments in order
        self._is_link_busy = False
        self._will_retransmit = False
        self._retransmit_s = _RETRANSMIT_S
        self._timeout_s = _DEFAULT_TIMEOUT_S
        self._keepalive_s = inf
        self._waiting_since = inf  # when the wait for the next acknowledgement started
        self._last_contact = self._timeline.now
        self._timer_due = inf

    @property
    def peer(self) -> End:
        assert self._peer is not None
        return self._peer

    # Methods called by the socket

    def open(self, on_open: Callable[[int], None]) -> None:
        self._on_open = on_open
        self._retransmit_s = _CONNECT_RETRANSMIT_S
        unroutable, remote = self._interface.subnet.unroutable, self._interface.route(self._remote_ip)
        if unroutable[self._interface.name] or (remote is not None and unroutable[remote.name]):
            self._timeline.at(self._timeline.now + _REJECTION_S, self.reset, errno.EHOSTUNREACH)
        else:
            self._queue(_Kind.CONNECT)

    def reset(self, error: int) -> None:
        """Break the connection from outside the program, as a firewall does."""
        if self._exists and not self._is_closed:
            if self._peer is not None:
                self._transmit(_Segment(_Kind.RESET))
            self._fail(error)

    def set_user_timeout(self, timeout_s: float) -> None:
        self._timeout_s = timeout_s or _DEFAULT_TIMEOUT_S
        self._set_timer()

    def set_keepalive(self, idle_s: float) -> None:
        self._keepalive_s = idle_s
        self._set_timer()

    def send(self, data: bytes) -> None:
        if self._is_finished or not self._exists:
            return
        self._interface.subnet.on_send(self._interface.name, data)
        self.unread += len(data)
        if 0 < len(data) <= SMALLEST_SEGMENT:
            if not (self._unsent and self._coalesce(data)):
                self._queue(_Kind.DATA, data)
            return
        size = self._links.segment_bytes((self._interface.name, self.peer._interface.name))
        for offset in range(0, len(data), size):
            self._queue(_Kind.DATA, data[offset : offset + size])

    def finish(self) -> None:
        if not self._is_finished:
            self._is_finished = True
            self._queue(_Kind.FINISH)

    def close(self) -> None:
        self._is_closed = True
        self._keepalive_s = inf
        self.finish()

    def abort(self) -> None:
        if self._exists:
            self._transmit(_Segment(_Kind.RESET))
        self._is_closed = self._is_forgotten = True

    def read(self, size: int) -> None:
        peer = self.peer
        is_blocked = not peer._is_closed and not peer.receiver.is_writable
        peer.unread -= size
        if is_blocked:
            peer.receiver.sent()

    # Sending

    @property
    def _exists(self) -> bool:
        return self._interface.has_power and not self._is_forgotten

    def _coalesce(self, data: bytes) -> bool:
        """Add data to the last waiting segment if possible, so that a backlog of small writes shares its headers."""
        last = self._unsent[-1]
        if last.kind is not _Kind.DATA or last.number <= self._last_sent or len(last.data + data) > SMALLEST_SEGMENT:
            return False
        self._unsent[-1] = _Segment(_Kind.DATA, last.number, last.data + data)
        return True

    def _queue(self, kind: _Kind, data: bytes = b"") -> None:
        self._last_queued += 1
        self._unsent.append(_Segment(kind, self._last_queued, data))
        if self._waiting_since == inf:
            self._waiting_since = self._timeline.now
            self._set_timer()
        if not self._is_link_busy:
            self._send_queued()

    def _send_queued(self, _: None = None) -> None:
        self._is_link_busy = False
        while self._unsent and self._exists and not self._will_retransmit:
            segment = self._unsent.popleft()
            self._unacknowledged.append(segment)
            self._last_sent = max(self._last_sent, segment.number)
            departure = self._transmit(segment)
            if departure > self._timeline.now:
                self._is_link_busy = True
                self._timeline.at(departure, self._send_queued, None)
                return

    def _transmit(self, segment: _Segment) -> float:
        """Put a segment on the link, and return when it will have left."""
        target = self._interface.route(self._remote_ip)
        if target is None:
            self._on_loss(segment)
            return self._timeline.now
        link = self._interface.name, target.name
        departure, arrival = self._links.send(link, len(segment.data))
        if arrival is None:
            self._on_loss(segment)
        else:
            self._last_arrival = max(arrival, self._last_arrival)
            self._timeline.at(self._last_arrival, self._arrive, (link, target, segment))
        return departure

    def _arrive(self, flight: tuple[Link, Interface, _Segment]) -> None:
        """Hand one of this end's segments to the remote host."""
        link, target, segment = flight
        peer = self._peer
        if (clog_end := self._links.clogged_until.get(link, 0.0)) > self._timeline.now:
            self._links.effect_counts[link, CLOG] += 1
            self._links.clogged_arrivals.at(clog_end, self._arrive, flight)
        elif link in self._links.cuts or not target.has_power:
            self._links.effect_counts[link, CUT] += link in self._links.cuts
            self._on_loss(segment)
        elif peer is not None and peer._exists:
            peer._receive(segment)
        elif segment.kind not in (_Kind.ACK, _Kind.RESET):
            self._accept_or_reset(target, segment)

    def _accept_or_reset(self, target: Interface, segment: _Segment) -> None:
        remote = End(target, self._interface.ip, self._port, self)
        accept = target.listener(self._remote_ip, self._port)
        if segment.kind is _Kind.CONNECT and accept is not None and self._peer is None and self._exists:
            self._peer = remote
            remote._receive(segment)
            accept(remote)
        else:
            remote.abort()

    def _on_loss(self, segment: _Segment) -> None:
        """Start the retransmission timer of the end that now won't get a response."""
        end = self._peer if segment.kind in (_Kind.ACK, _Kind.RESET) else self
        if end is not None and end._unacknowledged and not end._will_retransmit:
            end._will_retransmit = True
            due = self._timeline.now + end._retransmit_s
            self._timeline.at(due, end._retransmit, None)
            if end._peer is not None and end._peer._exists:
                times, name = end._interface.subnet.retransmits_at, end._interface.name
                times[name] = max(due, times.get(name, due))
            end._retransmit_s = min(2 * end._retransmit_s, _RETRANSMIT_CAP_S)

    def _retransmit(self, _: None) -> None:
        self._will_retransmit = False
        self._unsent.extendleft(reversed(self._unacknowledged))
        self._unacknowledged.clear()
        if not self._is_link_busy:
            self._send_queued()

    # Receiving

    def _receive(self, segment: _Segment) -> None:
        self._last_contact = self._timeline.now
        if segment.kind is _Kind.RESET:
            self._fail(errno.ECONNRESET if self._on_open is None else errno.ECONNREFUSED)
            return
        if self._on_open is not None:
            on_open, self._on_open = self._on_open, None
            on_open(0)
        if segment.kind is _Kind.ACK:
            self._on_acknowledged(segment.number)
        elif segment.number > self._last_received + 1:
            self.peer._on_loss(segment)
        else:
            if segment.number > self._last_received:
                self._last_received = segment.number
                self._deliver(segment)
            if self._exists:
                self._acknowledge(segment)

    def _acknowledge(self, segment: _Segment) -> None:
        peer = self.peer
        link = self._interface.name, peer._interface.name
        if segment.kind is _Kind.DATA and peer._exists and self._links.is_reliable(link):
            peer._last_contact = self._timeline.now
            peer._on_acknowledged(self._last_received)
        else:
            self._transmit(_Segment(_Kind.ACK, self._last_received))

    def _deliver(self, segment: _Segment) -> None:
        if self._is_closed:
            if segment.kind is not _Kind.FINISH:
                self.abort()
        elif segment.kind is _Kind.DATA:
            self.receiver.receive(segment.data)
        elif segment.kind is _Kind.FINISH:
            self.receiver.receive_end()

    def _on_acknowledged(self, number: int) -> None:
        for segments in (self._unacknowledged, self._unsent):  # A retransmission moves segments back to `_unsent`.
            while segments and segments[0].number <= number:
                segments.popleft()
                self._retransmit_s = _RETRANSMIT_S
                self._waiting_since = inf if number == self._last_queued else self._timeline.now
        self._set_timer()

    def _fail(self, error: int) -> None:
        self._is_forgotten = True
        if self._on_open is not None:
            self._on_open(error)
        elif not self._is_closed:
            self.receiver.lose(error)

    # Timeouts

    def _deadline(self) -> float:
        if self._waiting_since == inf:
            return self._last_contact + self._keepalive_s
        return self._waiting_since + (self._timeout_s if self._on_open is None else _CONNECT_TIMEOUT_S)

    def _set_timer(self) -> None:
        """Keep an earlier timer, because nearly every segment moves the deadline."""
        if (deadline := self._deadline()) < self._timer_due:
            self._timer_due = deadline
            self._timeline.at(deadline, self._on_timer, deadline)

    def _on_timer(self, due: float) -> None:
        if due != self._timer_due or not self._exists:
            return
        self._timer_due = inf
        if self._timeline.now < self._deadline():
            self._set_timer()
        elif self._waiting_since == inf:
            self._queue(_Kind.PROBE)
        else:
            self._fail(errno.ETIMEDOUT)
