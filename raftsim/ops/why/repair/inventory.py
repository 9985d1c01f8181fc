"""Lists every server that a repair may involve. Unlike a roster, the list spans all histories."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from enum import Enum, auto
from typing import Final

from raftsim.ops.why.case import Case
from raftsim.ops.why.roster import Server
from raftsim.ops.why.server_state import State
from raftsim.ops.why.status_rules import statuses
from raftsim.products.observation import LocalProcess, LogSummary, Observation, Reachability, Source, Survey
from raftsim.products.raftsim.log_summary import summarize_status
from raftsim.server.status_types import ServerStatus


class Presence(Enum):
    RESPONDING = auto()
    HIDDEN = auto()  # it's running, but this machine can't query it
    PAUSED = auto()
    DOWN = auto()
    SILENT = auto()  # it may be down or only out of reach


ABSENT: Final = (Presence.PAUSED, Presence.DOWN, Presence.SILENT)
_PRESENCE_BY_STATE: Final = {
    State.DOWN: Presence.DOWN,
    State.PAUSED: Presence.PAUSED,
    State.UNREACHABLE: Presence.SILENT,
}


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Replica:
    """A server's process and disk. `log` is None if the disk is empty, corrupt, or unknown."""

    name: str
    id: str
    address: str
    api_address: str
    presence: Presence
    keys: frozenset[str] = frozenset()  # what the findings call it
    port: Reachability | None = None  # the state of its Raft port
    is_given: bool = False
    log: LogSummary | None = None
    is_empty: bool = False
    status: ServerStatus | None = None
    process: LocalProcess | None = None

    @property
    def is_corrupt(self) -> bool:
        return self.process is not None and self.process.is_corrupt

    @property
    def is_unknown(self) -> bool:
        """Whether its disk could hold anything."""
        return self.log is None and not self.is_empty and not self.is_corrupt

    def misses(self, other: Replica) -> bool:
        """Return whether this server lists the other one, but hasn't heard from it recently."""
        peers = self.status["configuration"]["servers"] if self.status else []
        return any(peer["id"] == other.id and peer.get("alive") is False for peer in peers)


def take_inventory(cases: Sequence[Case], survey: Survey) -> list[Replica]:
    """Return each server once, sorted by name."""
    replicas: list[Replica] = []
    for candidate in _candidates(cases, survey):
        if not any(_stands_for(replica, candidate) for replica in replicas):
            replicas.append(candidate)
    servers = [server for case in cases for server in case.cluster.servers]
    return [_with_keys(replica, servers) for replica in sorted(replicas, key=lambda replica: replica.name)]


def _candidates(cases: Sequence[Case], survey: Survey) -> Iterator[Replica]:
    """Yield the best-known descriptions first."""
    for case in cases:
        responses = [server.response for server in case.cluster.servers if server.response]
        # A roster has room for only one server at each member's address.
        responses += (seen for seen in case.cluster.observations if seen.source is Source.GIVEN)
        yield from (_responding(seen, seen.status, survey) for seen in responses if seen.status)
    yield from map(local_replica, survey.processes)
    for case in cases:
        yield from (_unresponsive(server, case) for server in case.cluster.servers if not server.response)


def _stands_for(known: Replica, other: Replica) -> bool:
    """Return whether `other` is the same server, or a member whose address that server has taken over."""
    if known.status and other.status:
        return (known.id, known.address) == (other.id, other.address)
    if not other.id and known.api_address == other.api_address:
        return True
    return known.id == other.id != "" or known.address == other.address != ""


def _responding(seen: Observation, status: ServerStatus, survey: Survey) -> Replica:
    process = next((process for process in survey.processes if process.running and process.id == seen.id), None)
    log = summarize_status(status) if seen.initialized else None
    return Replica(
        name=process.name if process else seen.name.rpartition(".")[0] or seen.address,
        id=seen.id,
        address=seen.raft_address,
        api_address=seen.address,
        presence=Presence.RESPONDING,
        port=survey.rounds[-1].ports.get(seen.raft_address),
        log=log,
        is_empty=log is None,
        status=status,
        process=process,
    )


def local_replica(process: LocalProcess) -> Replica:
    presence = Presence.HIDDEN if process.running else Presence.DOWN
    return Replica(
        name=process.name,
        id=process.id,
        address=process.raft_address,
        api_address=process.api_address,
        presence=Presence.PAUSED if process.paused else presence,
        log=process.log,
        is_empty=process.is_empty,
        process=process,
    )


def _unresponsive(server: Server, case: Case) -> Replica:
    state = case.cluster.state(server)
    presence = _PRESENCE_BY_STATE.get(state, Presence.HIDDEN)
    if state is State.UNKNOWN and server.listed and server.port is not Reachability.OK and not case.cluster.claim:
        peers = (peer for status in statuses(case) for peer in status["configuration"]["servers"])
        is_heard = any(peer["id"] == server.key and peer.get("alive") for peer in peers)
        presence = Presence.HIDDEN if is_heard else Presence.SILENT
    return Replica(
        name=case.name(server),
        id=server.member.id,
        address=server.member.address,
        api_address=server.api_address,
        presence=presence,
    )


def _with_keys(replica: Replica, servers: Sequence[Server]) -> Replica:
    same = [one for one in servers if one.key == replica.id or one.api_address == replica.api_address != ""]
    is_given = any(server.observation and server.observation.source is Source.GIVEN for server in same)
    return replace(replica, keys=frozenset(server.key for server in same), is_given=is_given)
