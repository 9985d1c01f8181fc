"""Helpers for the tests of live servers: timeouts, ports and fakes."""

import asyncio
import contextlib
import socket
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass

from raftsim.network.discovery_port import DiscoveryPort
from raftsim.network.remote_log import LogRequest, LogTap
from raftsim.network.wire.discovery_messages import Answer, DiscoveryRequest
from raftsim.raft.errors import ProtocolViolation
from raftsim.raft.messages import Vote
from raftsim.server.discovery_view import Decision
from raftsim.server.peer_messages import PeerInfo, PeerMessage
from raftsim.server.requests import OK, Outcome, Request

BOUND_S = 60.0  # longer than any step of these tests takes on a busy machine


@contextlib.contextmanager
def reserved_ports(count: int) -> Iterator[list[int]]:
    """Free ports. A socket stays bound to each, without listening, so that only the test's servers use them."""
    with contextlib.ExitStack() as stack:
        ports = []
        for _ in range(count):
            sock = stack.enter_context(socket.socket())
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            sock.bind(("127.0.0.1", 0))
            ports.append(sock.getsockname()[1])
        yield ports


def info_of(id: str, port: int) -> PeerInfo:
    return PeerInfo(id, f"{id}.global", f"127.0.0.1:{port}", 2)


@dataclass
class FakeTap:
    """A log whose lines are in `text` until they are taken."""

    asked: object  # the options that the log was opened with
    text: bytes = b""
    closed: bool = False

    def take(self) -> bytes:
        text, self.text = self.text, b""
        return text

    def close(self) -> None:
        self.closed = True


class FakeNode:
    """Records the calls of the network."""

    def __init__(self) -> None:
        self.received: list[PeerMessage] = []
        self.seen: list[PeerInfo] = []
        self.lost: list[str] = []
        self.refused: list[str] = []
        self.rejected: dict[str, str] = {}
        self.taken: list[str] = []
        self.asked: list[Request] = []
        self.violation = ""
        self.taps: list[FakeTap] = []

    def receive(self, message: PeerMessage) -> None:
        if self.violation:
            raise ProtocolViolation(self.violation)
        self.received.append(message)

    def peer_seen(self, info: PeerInfo) -> None:
        self.seen.append(info)

    def disk_conflict(self, _) -> str:
        return ""

    def peer_accepted(self, hello) -> None: ...

    def link_lost(self, peer: str) -> None:
        self.lost.append(peer)

    def link_refused(self, peer: str) -> None:
        self.refused.append(peer)

    def link_rejected(self, peer: str, reason: str) -> None:
        self.rejected[peer] = reason

    def identity_taken(self, reason: str) -> None:
        self.taken.append(reason)

    def client_request(self, request: Request, done: Callable[[Outcome], None]) -> None:
        self.asked.append(request)
        done(Outcome(OK))

    def on_discovery_request(self, knock: DiscoveryRequest, answer: Callable[[Answer], None]) -> None:
        answer(Answer(knock.view, "fake refusal"))

    def open_log(self, wanted: LogRequest) -> LogTap:
        self.taps.append(FakeTap(wanted))
        return self.taps[-1]

    def clients_gone(self, waited: Collection[Callable[[Outcome], None]]) -> None: ...

    def leader_address(self) -> str:
        return ""


def vote(src: str, dst: str, term: int = 1) -> Vote:
    return Vote(term, src, dst, 0, 0)


async def discovering(port: DiscoveryPort, number: int) -> asyncio.Task[Decision | None]:
    """Open the discovery port on the given port number, and return the task that waits for its decision."""
    await port.listen(("127.0.0.1", number))
    return asyncio.create_task(port.run(0))


def stop_listening(server: asyncio.Server) -> None:
    """Close a stub server in the next loop iteration, or asyncio would leak a connection accepted in this one."""
    loop = server.get_loop()
    for sock in server.sockets:
        loop.remove_reader(sock)
    loop.call_soon(server.close)
