"""The roster of known servers, with marks for those that are leaving. Servers exchange it instead of gossiping.

A server's info comes from the server itself, when a link opens. Any server may mark another one as leaving or pruned,
and the mark holds until that server contradicts it. Each record has a stamp. The highest stamp wins; a fixed order
decides between equal stamps. A server sends its whole roster to each newly linked peer, and to all peers after a
change. So linked servers agree within two rounds of pings, and a restarted server gets its roster back from the
others. The roster is in memory only: if all servers restart at once it is lost, and a member not met since is shown
as `(unknown)`. It has one effect on the cluster: the leader removes members that have left (membership_cleanup.py).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import astuple, replace
from typing import Any, Final

from raftsim.server.peer_messages import Known, MemberInfo, PeerInfo
from raftsim.server.ports import Network
from raftsim.server.rolling_upgrades import as_read_by

MAX_SEEN: Final = 1024  # servers remembered

LEAVING: Final = "leaving"  # announced by the server itself or by an operator
PRUNED: Final = "pruned"  # by an operator: as leaving, and hidden from lists of members


class Roster:
    """`known`: the records by server id. `seen`: the info of each server by address, kept up to date here."""

    def __init__(self, mine: PeerInfo, seen: dict[str, PeerInfo]) -> None:
        self.known: dict[str, Known] = {}
        self._mine = mine
        self._seen = seen
        self._version = 0
        self._sent_versions: dict[str, int] = {}  # the last version sent to each peer
        self._put(Known(mine), direct=True)

    def met(self, info: PeerInfo, *, is_member: bool = False) -> None:
        """A link with this server opened: it is alive, so any mark is removed.

        A new server replaces others with its address. A member that moved there does not: they may come back elsewhere.
        """
        info = as_read_by(self._mine, info)
        self._sent_versions.pop(info.id, None)
        if not is_member:
            self._prune_others_at(info)
        before = self.known.get(info.id)
        if before is None:
            self._put(Known(info), direct=True)
        elif before.info != info or before.mark:
            self._put(Known(info, "", before.stamp + 1), direct=True)

    def _prune_others_at(self, info: PeerInfo) -> None:
        """Mark every other server that has this server's address as PRUNED."""
        for other in list(self.known.values()):
            if other.info.address == info.address and other.info.id != info.id and other.mark != PRUNED:
                self._put(replace(other, mark=PRUNED, stamp=other.stamp + 1))

    def mark(self, id: str, mark: str) -> None:
        """Mark the server as LEAVING or PRUNED. Unknown servers cannot be marked."""
        known = self.known.get(id)
        if known is not None and known.mark != mark:
            self._put(replace(known, mark=mark, stamp=known.stamp + 1))

    def named(self, name: str) -> list[str]:
        """The ids of all servers with this member name (`n1.global`)."""
        return [known.info.id for known in self.known.values() if known.info.name == name]

    def marked(self, id: str) -> str:
        return self.known[id].mark if id in self.known else ""

    def merge(self, news: Iterable[Known]) -> None:
        """Merge the records of a peer."""
        for record in news:
            said = replace(record, info=as_read_by(self._mine, record.info))
            known = self.known.get(said.info.id)
            if known is None or _weight(said) > _weight(known):
                self._put(self._contradicted(said) if said.info.id == self._mine.id else said)

    def _contradicted(self, said: Known) -> Known:
        """This server's own record, with a stamp that wins against a wrong record `said` about it."""
        own = self.known[self._mine.id]
        same = (said.info, said.mark) == (own.info, own.mark)
        return replace(own, stamp=said.stamp if same else said.stamp + 1)

    def tell(self, network: Network, peers: Mapping[str, str]) -> None:
        """Send the roster to those of `peers` that do not have its present version."""
        self._sent_versions = {id: version for id, version in self._sent_versions.items() if id in peers}
        everything = tuple(self.known.values())
        for id in peers:
            if self._sent_versions.get(id) != self._version and network.send(MemberInfo(self._mine.id, id, everything)):
                self._sent_versions[id] = self._version

    def _put(self, known: Known, *, direct: bool = False) -> None:
        info = known.info
        before = self.known.get(info.id)
        if before is None and len(self.known) >= MAX_SEEN:
            return
        self.known[info.id] = known
        self._version += 1
        if before is not None and before.info.address != info.address and self._is_at(before.info.address, info.id):
            del self._seen[before.info.address]
        if direct or info.address not in self._seen or self._is_at(info.address, info.id):
            self._seen[info.address] = info

    def _is_at(self, address: str, id: str) -> bool:
        return address in self._seen and self._seen[address].id == id


def _weight(known: Known) -> tuple[Any, ...]:
    return known.stamp, known.mark, astuple(known.info)
