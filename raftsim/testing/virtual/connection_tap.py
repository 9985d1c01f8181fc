"""Reports the requests and responses on the program's connections to `RequestFaults`, which decides their fate."""

from collections import deque
from collections.abc import Callable, Iterable
from functools import partial

from raftsim.sim.connections import DATA, RESET, End
from raftsim.sim.request_faults import Message, RequestFaults, SeenRequest
from raftsim.testing.virtual.wire_requests import WireReader, WireRequest, WireResponse

type _Report = Callable[[Message], None]
type _Scan = Callable[[bytes], Iterable[tuple[int, _Report]]]  # finds the offsets of the messages in a packet


class ConnectionTap:
    """Sits in front of both ends of a new connection from the program to `server`."""

    def __init__(self, faults: RequestFaults, server: str, client_end: End, reader: WireReader) -> None:
        self._faults = faults
        self._server = server
        self._client_end = client_end
        self._pending: dict[int, SeenRequest] = {}
        client_end.peer.tap = _Stream(
            client_end.peer, lambda data: [(each.offset, partial(self._arrive, each)) for each in reader.requests(data)]
        ).receive
        client_end.tap = _Stream(
            client_end, lambda data: [(each.offset, partial(self._respond, each)) for each in reader.responses(data)]
        ).receive

    def _arrive(self, request: WireRequest, message: Message) -> None:
        self._pending[request.id] = self._faults.arrive(
            self._server, request.method, request.target, message, is_write=request.is_write
        )

    def _respond(self, response: WireResponse, message: Message) -> None:
        request = self._pending.pop(response.id, None)
        if request is None or self._client_end.closed:  # The program has stopped waiting.
            message.deliver()
        else:
            self._faults.respond(request, response.status, message)


class _Stream:
    """The packets that reach one end. As in TCP, everything waits behind a message that hasn't been delivered.

    Implements `Message` for the one that's being held. A packet is split only where a message is held.
    """

    def __init__(self, end: End, scan: _Scan) -> None:
        self._end = end
        self._scan = scan
        self._queue: deque[tuple[str, bytes] | _Report] = deque()  # Each report comes just before its message's bytes.
        self._is_held = False
        self._is_draining = False

    def receive(self, kind: str, data: bytes) -> None:
        start = 0
        for offset, report in self._scan(data) if kind == DATA else ():
            if offset > start:
                self._queue.append((DATA, data[start:offset]))
            self._queue.append(report)
            start = offset
        self._queue.append((kind, data[start:]))
        self._drain()

    def deliver(self) -> None:
        self._is_held = False
        self._drain()

    def reset(self) -> None:
        self._end.record_loss()
        self._end.transmit(RESET)
        self._queue = deque([(RESET, b"")])
        self._scan = lambda _: ()
        self.deliver()

    def _drain(self) -> None:
        if self._is_draining:
            return
        self._is_draining = True
        passed: list[tuple[str, bytes]] = []
        while self._queue and not self._is_held:
            item = self._queue.popleft()
            if not isinstance(item, tuple):
                self._is_held = True
                item(self)
            elif passed and passed[-1][0] == item[0] == DATA:
                passed[-1] = DATA, passed[-1][1] + item[1]
            else:
                passed.append(item)
        self._is_draining = False
        for kind, data in passed:
            self._end.handle(kind, data)
