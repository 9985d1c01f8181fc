"""A PySyncObj transport over raftsim's connections.

The library's TCP transport has one connection for both directions of a link, while raftsim has one for each. So each
message carries a session number, which increases whenever either direction breaks. A server ignores older sessions,
just as it can't read from a socket that it has closed.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

from raftsim.grader.libraries.pysyncobj_adapter.sandbox import load_library
from raftsim.grader.loading.contract import Node
from raftsim.grader.loading.message_forms import HIDDEN

RESET: Final = "connection_reset"  # tells a peer that its session is over


@dataclass(slots=True)
class _Link:
    """`member` is the library's object for the peer. `connection` is the newest one that a message arrived on."""

    member: Any
    session: int = 0
    connection: int = 0
    is_up: bool = False


class PeerLinks:
    """One server's links. `prepare` is called with each outgoing message, and returns its description."""

    def __init__(self, node: Node, prepare: Callable[[dict[str, Any]], dict[str, Any]]) -> None:
        library = load_library()
        self._node = node
        self._prepare = prepare
        self.names = sorted([node.id, *node.peers])  # indexed by member ID
        # The library iterates over sets of members. Unlike strings, integers have the same order in every process.
        members = {name: library.node.Node(number) for number, name in enumerate(self.names)}
        self.own_member = members.pop(node.id)
        self.members = members
        self._links = {name: _Link(member) for name, member in members.items()}
        self.transport = library.transport.Transport(None, self.own_member, [*members.values()])
        self.transport.send = self._send

    def connect_all(self) -> None:
        for link in self._links.values():
            self._connect(link)

    def disconnect(self, peer: str) -> None:
        link = self._links[peer]
        link.session += 1
        link.is_up = False
        self.transport._onNodeDisconnected(link.member)

    def receive(self, peer: str, envelope: dict[str, Any]) -> None:
        link = self._links[peer]
        session, message = envelope[HIDDEN]
        if self._node.connection < link.connection:
            return
        link.connection = self._node.connection
        if session < link.session:
            self._node.send(peer, {"type": RESET, HIDDEN: (link.session, None)})
            return
        link.session = session
        self._connect(link)
        if message is not None:
            self.transport._onMessageReceived(link.member, message)

    def _connect(self, link: _Link) -> None:
        if not link.is_up:
            link.is_up = True
            self.transport._onNodeConnected(link.member)

    def _send(self, member: Any, message: dict[str, Any]) -> bool:
        peer = self.names[member.id]
        link = self._links[peer]
        if link.is_up:
            self._node.send(peer, {**self._prepare(message), HIDDEN: (link.session, message)})
        return link.is_up
