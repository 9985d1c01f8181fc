"""The roster of known servers, with marks for those that are leaving. Servers exchange rosters instead of gossiping.

Each server provides its own info when a link opens. Any server can mark another as leaving or pruned, and the mark
stays until the marked server refutes it. Every record has a stamp. The highest stamp wins, and ties are broken in a
fixed order.

A server sends its entire roster to each newly linked peer, and to all peers after a change. Linked servers therefore
converge within two rounds of pings, and a restarted server recovers its roster from the others.

The roster is kept only in memory. If all servers restart at the same time, it's lost, and any member that hasn't been
seen since is shown as `(unknown)`. Its only effect on the cluster is that the leader removes members that have left
(membership_planner.py).
"""

from collections.abc import Iterable, Mapping
from dataclasses import astuple, replace
from typing import Any, Final

from raftsim.server.peer_messages import Known, MemberInfo, PeerInfo
from raftsim.server.ports import Network

MAX_SEEN: Final = 1024  # maximum number of servers to remember

LEAVING: Final = "leaving"  # announced by the server itself or by an operator
PRUNED: Final = "pruned"  # set by an operator; like LEAVING, but also hides the server from member lists


class Roster:
    """The servers that this server knows about. `known` maps server IDs to records."""

    def __init__(self, own_info: PeerInfo) -> None:
        self.known: dict[str, Known] = {}
        self._own_info = own_info
        self._version = 0
        self._sent_versions: dict[str, int] = {}  # the last version sent to each peer
        self._put(Known(own_info))

    def link_opened(self, info: PeerInfo, *, is_member: bool = False) -> None:
        """Record that a link to the given server has opened. This proves that it's alive, so any mark is cleared.

        A new server replaces other servers at its address. A member that has moved to the address doesn't, because the
        others may come back elsewhere.
        """
        self._sent_versions.pop(info.id, None)
        if not is_member:
            self._prune_others_at(info)
        previous = self.known.get(info.id)
        if previous is None:
            self._put(Known(info))
        elif previous.info != info or previous.mark:
            self._put(Known(info, "", previous.stamp + 1))

    def _prune_others_at(self, info: PeerInfo) -> None:
        """Mark every other server at the given server's address as PRUNED."""
        for other in list(self.known.values()):
            if other.info.address == info.address and other.info.id != info.id and other.mark != PRUNED:
                self._put(replace(other, mark=PRUNED, stamp=other.stamp + 1))

    def mark(self, id: str, mark: str) -> None:
        """Mark a server as LEAVING or PRUNED. Unknown servers are ignored."""
        known = self.known.get(id)
        if known is not None and known.mark != mark:
            self._put(replace(known, mark=mark, stamp=known.stamp + 1))

    def ids_with_name(self, name: str) -> list[str]:
        """Return the IDs of all servers with this member name, such as `n1.global`."""
        return [known.info.id for known in self.known.values() if known.info.name == name]

    def info(self, id: str) -> PeerInfo | None:
        """Return a server's description of itself, or None if it has never been seen."""
        return self.known[id].info if id in self.known else None

    def get_mark(self, id: str) -> str:
        return self.known[id].mark if id in self.known else ""

    def merge(self, records: Iterable[Known]) -> None:
        """Merge records received from a peer."""
        for received in records:
            known = self.known.get(received.info.id)
            if received == known:
                continue  # Peers send every record whenever one of them changes.
            if known is None or _precedence(received) > _precedence(known):
                self._put(self._refute(received) if received.info.id == self._own_info.id else received)

    def _refute(self, received: Known) -> Known:
        """Return this server's own record. If `received` is incorrect, the result has a higher stamp to override it."""
        own = self.known[self._own_info.id]
        same = (received.info, received.mark) == (own.info, own.mark)
        return replace(own, stamp=received.stamp if same else received.stamp + 1)

    def send_updates(self, network: Network, peers: Mapping[str, str]) -> None:
        """Send the roster to any of `peers` that don't have its current version."""
        self._sent_versions = {id: version for id, version in self._sent_versions.items() if id in peers}
        records = tuple(self.known.values())
        for id in peers:
            if self._sent_versions.get(id) != self._version and network.send(
                MemberInfo(self._own_info.id, id, records)
            ):
                self._sent_versions[id] = self._version

    def _put(self, known: Known) -> None:
        if known.info.id in self.known or len(self.known) < MAX_SEEN:
            self.known[known.info.id] = known
            self._version += 1


def _precedence(known: Known) -> tuple[Any, ...]:
    return known.stamp, known.mark, astuple(known.info)
