"""Failure detector: which servers are alive, by pings over the links between them, in place of gossip.

Every server pings all linked peers every PING_INTERVAL_S, because followers send each other nothing else. With the
pings go changes of the roster. The list of members for operators combines the configuration, the roster and the last
contacts.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from raftsim.raft.config import Server
from raftsim.raft.raft import Raft
from raftsim.server import requests
from raftsim.server.peer_messages import PeerInfo, Ping
from raftsim.server.ports import Network
from raftsim.server.requests import OK, ForceLeave, Outcome
from raftsim.server.roster import LEAVING, PRUNED, Roster

PING_INTERVAL_S: Final = 1.0
SILENCE_S: Final = 3.0  # without any message, after which a server counts as failed
REJECTION_S: Final = 60.0  # how long the reason for a rejected connection is shown

ALIVE: Final = "alive"
FAILED: Final = "failed"  # a silent member
LEFT: Final = "left"  # a silent server that is no member, or is marked as leaving


class FailureDetector:
    """`mine`: the info of this server."""

    def __init__(self, mine: PeerInfo, raft: Raft, roster: Roster) -> None:
        self.roster = roster
        self._mine = mine
        self._raft = raft
        self.heard: dict[str, float] = {}  # when the last message of any kind arrived, by server id
        self._ejected: dict[str, str] = {}  # marks that only this server knows, by server id
        self._rejected: dict[str, tuple[str, float]] = {}  # why a member was rejected last, and when, by server id

    def link_opened(self, info: PeerInfo, now: float) -> None:
        """A link with this server opened."""
        if not self.is_alive(info.id, now):
            self._ejected.pop(info.id, None)
        self._rejected.pop(info.id, None)
        self.roster.met(info, is_member=info.id in self._raft.config.members())
        self.heard[info.id] = now

    def process_died(self, id: str) -> None:
        """The process of this server has ended. Its next message makes it alive again."""
        self.heard.pop(id, None)

    def link_rejected(self, id: str, reason: str, now: float) -> None:
        """This server or the server `id` does not accept the other one, for this reason."""
        if id in self._raft.config.members():
            self._rejected[id] = reason, now

    def rejected(self, now: float) -> dict[str, str]:
        """The members whose connections were rejected in the last REJECTION_S, with the reasons."""
        return {id: reason for id, (reason, last) in self._rejected.items() if now - last <= REJECTION_S}

    def ping(self, network: Network, peers: Mapping[str, str], now: float) -> None:
        """Send a ping to `peers` (addresses by id), and forget contacts older than SILENCE_S."""
        self.heard = {id: last for id, last in self.heard.items() if now - last <= SILENCE_S}
        for id in peers:
            network.send(Ping(self._mine.id, id))
        self.roster.tell(network, peers)

    def force_leave(self, request: ForceLeave, now: float) -> Outcome:
        """An operator says that these servers are gone. A live one will contradict, and this server does so at once.

        As in Nomad, the only other live server is not told. So it does not contradict before it returns.
        """
        others = {id for id in self.roster.known if id != self._mine.id and self.is_alive(id, now)}
        for id in self.roster.named(request.name):
            mark = PRUNED if request.prune else LEAVING
            if others == {id}:
                self._ejected[id] = mark
            elif id != self._mine.id:
                self.roster.mark(id, mark)
        return Outcome(OK)

    def depart(self, _: requests.AnnounceLeave) -> Outcome:
        """This server is about to leave."""
        self.roster.mark(self._mine.id, LEAVING)
        return Outcome(OK)

    def has_left(self, id: str, now: float) -> bool:
        """Whether the server is marked as leaving or pruned, and silent."""
        return bool(self._marked(id)) and not self.is_alive(id, now)

    def _marked(self, id: str) -> str:
        return self._ejected.get(id) or self.roster.marked(id)

    def moved_to(self, server: Server, now: float) -> str | None:
        """The new address of a live member, None if the configuration has it already."""
        known = self.roster.known.get(server.id)
        if known is None or known.info.raft_protocol == 2 or not self.is_alive(server.id, now):
            return None
        return known.info.address if known.info.address != server.address else None

    def last_heard(self, id: str) -> float:
        """When the last message of this server arrived; -inf if it has been silent for long, or its process ended."""
        return self.heard.get(id, float("-inf"))

    def is_alive(self, id: str, now: float) -> bool:
        """Whether a message of this server arrived in the last SILENCE_S."""
        return id == self._mine.id or now - self.last_heard(id) <= SILENCE_S

    def members(self, now: float) -> list[dict[str, Any]]:
        """All members, this server, and known former members, sorted by name and address.

        [{"id", "address": str, "name": str or None, "raft_protocol": int or None (both None if never met),
        "datacenter", "build": str ("" if never met), "nonvoter": bool,
        "status": "alive" | "leaving" | "left" | "failed"}]
        """
        config = self._raft.config
        known = self.roster.known
        addresses = {server.id: self.moved_to(server, now) or server.address for server in config.servers}
        for id, other in known.items():
            if id not in addresses and (other.mark != PRUNED or self.is_alive(id, now)):
                addresses[id] = other.info.address
        members = []
        for id, address in addresses.items():
            if self._ejected.get(id) == PRUNED:
                continue
            info = known[id].info if id in known else None
            members.append(
                {
                    "id": id,
                    "address": address,
                    "name": info.name if info else None,
                    "raft_protocol": info.raft_protocol if info else None,
                    "datacenter": info.datacenter if info else "",
                    "build": info.build if info else "",
                    "nonvoter": id in config.learners,
                    "status": self._status(id, now),
                }
            )
        return sorted(members, key=lambda member: (member["name"] or "", member["address"]))

    def _status(self, id: str, now: float) -> str:
        alive = self.is_alive(id, now)
        marked = self._marked(id)
        if alive:
            return LEAVING if marked else ALIVE
        return FAILED if id in self._raft.config.members() and not marked else LEFT
