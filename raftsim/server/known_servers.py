"""Knows the other servers: a roster with marks for leaving ones, whether each of them is alive, and their versions."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import astuple, replace
from typing import Any, Final

from raftsim.machine.base import Leasing, Machine, Slices, UnreadableState
from raftsim.machine.variables import LOCKS_SINCE
from raftsim.raft.config import Server
from raftsim.raft.messages import LEADER
from raftsim.raft.raft import Raft
from raftsim.server import requests
from raftsim.server.ports import OLDEST_PROTOCOL, PEER_PROTOCOL, Known, MemberInfo, Network, PeerInfo, Ping
from raftsim.server.requests import OK, REFUSED, Command, ForceLeave, Outcome, RenewLock, Request, RestoreStep

# The roster of known servers, with marks for leaving ones. Servers exchange it over their links, in place of gossip.
#
# A server's info comes from the server itself, when a link opens. Any server may mark another one as leaving or pruned,
# and the mark holds until that server contradicts it. Each record has a stamp. The highest stamp wins; a fixed order
# decides between equal stamps. A server sends its whole roster to each newly linked peer, and to all peers after a
# change. So linked servers agree within two rounds of pings, and a restarted server gets its roster back from the
# others. The roster is in memory only: if all servers restart at once it is lost, and a member not met since is shown
# as `(unknown)`. It has one effect on the cluster: the leader removes members that have left (membership.py).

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
        for other in () if is_member else list(self.known.values()):
            if other.info.address == info.address and other.info.id != info.id and other.mark != PRUNED:
                self._put(replace(other, mark=PRUNED, stamp=other.stamp + 1))
        before = self.known.get(info.id)
        if before is None:
            self._put(Known(info), direct=True)
        elif before.info != info or before.mark:
            self._put(Known(info, "", before.stamp + 1), direct=True)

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


# Failure detector: which servers are alive, by pings over the links between them, in place of gossip.
#
# Every server pings all linked peers every PING_INTERVAL_S, because followers send each other nothing else. With the
# pings go changes of the roster. The list of members for operators combines the configuration, the roster and the last
# contacts.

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
        config, known = self._raft.config, self.roster.known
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
        alive, marked = self.is_alive(id, now), self._marked(id)
        if alive:
            return LEAVING if marked else ALIVE
        return FAILED if id in self._raft.config.members() and not marked else LEFT


# Rolling upgrades: servers of two versions in one cluster.
#
# An old server ignores unknown fields of messages (network/wire/message_codec.py). Commands that it cannot apply must
# not get into the log: the leader refuses them until every member has announced the peer protocol that introduced them.
# After the first such command there is no downgrade: an old server that finds it in the log or in a snapshot stops.
#
# Peer protocol 7 introduced variable locks and the announcement of the protocol itself, 8 two commands of ACLs.

_GATED: Final = frozenset({Command, RenewLock, RestoreStep})


class NewerState(UnreadableState):
    """The state contains data of a newer version of raftsim."""


class UpgradeGate:
    """Refuses requests that some member is too old for. `known`: the records of all known servers, by id."""

    def __init__(self, raft: Raft, machine: Machine, leasing: Leasing | None, known: Mapping[str, Known]) -> None:
        self._raft = raft
        self._machine = machine
        self._leasing = leasing
        self._known = known

    def refusal(self, request: Request) -> Outcome | None:
        """The refusal of a request that needs upgraded servers, or None."""
        if type(request) not in _GATED:
            return None
        raft, known = self._raft, self._known
        # The servers that must understand the request: for the leader all members, for others the leader.
        members: Iterable[str] = raft.config.members() if raft.role == LEADER else known.keys() & {raft.leader}
        older = [id for id in members if id not in known or known[id].info.peer_protocol < PEER_PROTOCOL]
        if not older:
            return None  # the usual case, at the price of one loop
        needed = self._needed(request)
        if needed <= LOCKS_SINCE and raft.role == LEADER and self._leasing is not None and self._leasing.leases():
            return None  # while a lock is held the state is new already, and its holder must be able to release it
        names = [known[id].info.name for id in older if id in known and known[id].info.peer_protocol < needed]
        if isinstance(request, Command) and needed:
            names += [id for id in older if id not in known]
        return Outcome(REFUSED, reason=requests.TOO_OLD, detail={"needed": needed, "servers": names}) if names else None

    def _needed(self, request: Request) -> int:
        if isinstance(request, Command):
            return self._machine.check_command(request.data) or 0
        return LOCKS_SINCE  # a restored state may hold locks, too


def as_read_by(reader: PeerInfo, info: PeerInfo) -> PeerInfo:
    """`info` as the server `reader` understands it: an old one does not read the peer protocol."""
    return info if reader.peer_protocol >= LOCKS_SINCE else replace(info, peer_protocol=OLDEST_PROTOCOL)


class OldProtocolMachine:
    """The `Machine` of a server that speaks an older peer protocol: newer commands and states raise NewerState."""

    def __init__(self, machine: Machine, leasing: Leasing | None, speaks: int) -> None:
        self._machine = machine
        self._leasing = leasing
        self._speaks = speaks
        self.check_command = machine.check_command
        self.query = machine.query
        self.snapshot = machine.snapshot

    def apply(self, index: int, data: bytes) -> Any:
        self._demand(self._machine.check_command(data) or 0, f"the entry at index {index}")
        return self._machine.apply(index, data)

    def restore(self, state: Iterable[bytes]) -> Slices[None]:
        yield from self._machine.restore(state)
        self._look()

    def replace(self, index: int, state: Iterable[bytes]) -> Slices[None]:
        yield from self._machine.replace(index, state)
        self._look()

    def _look(self) -> None:
        if self._leasing is not None and self._leasing.leases():
            self._demand(LOCKS_SINCE, "the state in the snapshot")

    def _demand(self, needed: int, what: str) -> None:
        if needed > self._speaks:
            raise NewerState(f"{what} is of peer protocol {needed}, and this server speaks {self._speaks}: upgrade it")
