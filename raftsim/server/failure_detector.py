"""A failure detector that tracks which servers are alive by pinging over peer links instead of gossiping.

Every server pings all linked peers every PING_INTERVAL_S, because followers otherwise send each other nothing. Roster
changes are sent along with the pings. The member list that operators see combines the configuration, the roster, and
the last contact times. It only shows this server's own links, so it never causes a removal (see member_records.py).
"""

from collections.abc import Mapping
from typing import Final, TypedDict

from raftsim.raft.config import Server
from raftsim.raft.raft import Raft
from raftsim.server import requests
from raftsim.server.peer_messages import PeerInfo, Ping
from raftsim.server.ports import Network
from raftsim.server.requests import OK, ForceLeave, Outcome
from raftsim.server.roster import LEAVING, MAX_SEEN, PRUNED, Roster

PING_INTERVAL_S: Final = 1.0  # time between pings to each peer
SILENCE_S: Final = 3.0  # maximum silence before a server is considered failed
REJECTION_S: Final = 60.0  # how long the reason for a rejected connection is shown

ALIVE: Final = "alive"
FAILED: Final = "failed"  # an unresponsive member
LEFT: Final = "left"  # an unresponsive server that isn't a member or is marked as leaving


class KnownServer(TypedDict):
    """A current or former member. The optional values are None or "" if the server has never been seen."""

    id: str
    address: str
    name: str | None
    raft_protocol: int | None
    datacenter: str
    build: str
    nonvoter: bool
    status: str  # "alive", "leaving", "left", or "failed"


class FailureDetector:
    """Tracks the last contact with each server. `own_info` describes this server."""

    def __init__(self, own_info: PeerInfo, raft: Raft, roster: Roster) -> None:
        self.roster = roster
        self._own_info = own_info
        self._raft = raft
        self.heard: dict[str, float] = {}  # arrival time of the last message of any kind, by server ID
        self._local_marks: dict[str, str] = {}  # marks that aren't shared with other servers, by server ID
        self._rejected: dict[str, tuple[str, float]] = {}  # reason and time of the last rejection, by member ID
        self.exited: dict[str, float] = {}  # when each member's process was found to have exited, until it reconnects
        self._links: dict[str, tuple[PeerInfo, float]] = {}  # the process that each link last reached, and when
        self._has_pinged = False

    def link_opened(self, info: PeerInfo, now: float) -> None:
        """Record that a link to the given server has opened."""
        if not self.is_alive(info.id, now):
            self._local_marks.pop(info.id, None)
        self._rejected.pop(info.id, None)
        self.roster.link_opened(info, is_member=info.id in self._raft.config.members())
        self.heard[info.id] = now
        self.exited.pop(info.id, None)
        if info.id in self.roster.known:
            self._links[info.id] = info, now

    def process_died(self, id: str, now: float) -> None:
        """Record that a server's process has exited. Its next message marks it as alive again."""
        self.heard.pop(id, None)
        if id in self.roster.known:
            self.exited[id] = now

    def join_id(self, id: str) -> str:
        """Return the join ID of the linked process. The roster is only a fallback, because it can be out of date."""
        info = self._links[id][0] if id in self._links else self.roster.info(id)
        return info.join_id if info else ""

    def was_up(self, id: str, time: float) -> bool:
        """Return whether another server had been running for long enough to connect to its peers."""
        return id in self._links and time - self._links[id][1] > PING_INTERVAL_S

    def link_rejected(self, id: str, reason: str, now: float) -> None:
        """Record that a connection between this server and server `id` was rejected by either side."""
        if id in self._raft.config.members():
            self._rejected[id] = reason, now

    def rejected(self, now: float) -> dict[str, str]:
        """Return the members whose connections were rejected within the last REJECTION_S, with the reasons."""
        members = self._raft.config.members()
        return {
            id: reason for id, (reason, last) in self._rejected.items() if id in members and now - last <= REJECTION_S
        }

    def ping(self, network: Network, peers: Mapping[str, str], now: float) -> None:
        """Ping `peers`, which maps IDs to addresses, and forget contacts older than SILENCE_S."""
        self.heard = {id: last for id, last in self.heard.items() if now - last <= SILENCE_S}
        # If a simulation starts the pings late, the followers have had no reason to contact each other yet.
        silent = tuple([id for id in peers if id not in self.heard][:MAX_SEEN]) if self._has_pinged else ()
        self._has_pinged = True
        for id in peers:
            network.send(Ping(self._own_info.id, id, silent=silent))
        self.roster.send_updates(network, peers)

    def force_leave(self, request: ForceLeave, now: float) -> Outcome:
        """Mark the named servers as gone at an operator's request.

        A live server refutes the mark, and this server ignores a mark for itself. As in Nomad, a target that is the
        only other live server isn't notified, so it doesn't refute the mark until it comes back.

        Agents on one host share a name by default. If several servers have the name, only those that are down are
        marked.
        """
        others = {id for id in self.roster.known if id != self._own_info.id and self.is_alive(id, now)}
        named = self.roster.ids_with_name(request.name)
        for id in named if len(named) == 1 else [id for id in named if not self.is_alive(id, now)]:
            mark = PRUNED if request.prune else LEAVING
            if others == {id}:
                self._local_marks[id] = mark
            elif id != self._own_info.id:
                self.roster.mark(id, mark)
        return Outcome(OK)

    def announce_leave(self, _: requests.AnnounceLeave) -> Outcome:
        """Mark this server as leaving."""
        self.roster.mark(self._own_info.id, LEAVING)
        return Outcome(OK)

    def is_marked(self, id: str) -> bool:
        """Return whether the server is marked as leaving or pruned."""
        return bool(self._current_mark(id))

    def _current_mark(self, id: str) -> str:
        return self._local_marks.get(id) or self.roster.get_mark(id)

    def moved_to(self, server: Server, now: float) -> str | None:
        """Return a live member's new address, or None if the configuration is up to date."""
        info = self.roster.info(server.id)
        return info.moved_from(server.address) if info and self.is_alive(server.id, now) else None

    def last_heard(self, id: str) -> float:
        """Return when the server's last message arrived, or -inf if it has exited or been silent for a long time."""
        return self.heard.get(id, float("-inf"))

    def is_alive(self, id: str, now: float) -> bool:
        """Return whether a message from the server arrived within the last SILENCE_S."""
        return id == self._own_info.id or now - self.last_heard(id) <= SILENCE_S

    def members(self, now: float) -> list[KnownServer]:
        """Return all members, known former members, and this server, sorted by name and address."""
        config = self._raft.config
        known = self.roster.known
        addresses = {server.id: self.moved_to(server, now) or server.address for server in config.servers}
        # As in Nomad, a server takes the place of a former member with the same name.
        names_in_use = {other.info.name for id, other in known.items() if id in addresses or self.is_alive(id, now)}
        for id, other in known.items():
            is_superseded = other.mark == PRUNED or other.info.name in names_in_use
            if id not in addresses and (self.is_alive(id, now) or not is_superseded):
                addresses[id] = other.info.address
        members: list[KnownServer] = []
        for id, address in addresses.items():
            if self._local_marks.get(id) == PRUNED:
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
        mark = self._current_mark(id)
        if alive:
            return LEAVING if mark else ALIVE
        return FAILED if id in self._raft.config.members() and not mark else LEFT
