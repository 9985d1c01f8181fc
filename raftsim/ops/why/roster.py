"""Matches the observations of one cluster to its members, so that each server has all of its evidence in one place."""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace

from raftsim.products.observation import LocalProcess, Member, Observation, Reachability, Source, Survey, host_in


@dataclass(frozen=True, slots=True, kw_only=True)
class Server:
    """A member of the cluster, or another server that was observed."""

    member: Member
    listed: bool  # it's in the configuration
    observation: Observation | None = None  # from its API address, whether or not it responded
    history: tuple[Observation | None, ...] = ()  # its observation in each round, oldest first
    foreign: Observation | None = None  # from a server of another cluster that has this server's address
    port: Reachability | None = None  # the state of its Raft port
    process: LocalProcess | None = None
    just_timed_out: bool = False  # a request was cut short or failed for the first time, so it may only be slow
    failed_in_gossip: bool = False  # every server that reports on it has lost contact with it
    lost_by_cluster: bool = False  # the leader or half of the members say so, and not just an isolated server

    @property
    def key(self) -> str:
        """Its real ID, or else the address at which it was observed."""
        return self.member.id or self.api_address or self.member.address

    @property
    def response(self) -> Observation | None:
        return self.observation if self.observation and self.observation.responded else None

    @property
    def direct_response(self) -> Observation | None:
        """Its response, unless a load balancer may have substituted another server's metrics."""
        own = self.response
        is_direct = own and (self.port is Reachability.OK or host_in(own.address) == host_in(self.member.address))
        return own if is_direct else None

    @property
    def error(self) -> str:
        """How it failed a request although it responded to others, or "" if it didn't."""
        return self.response.server_error if self.response else ""

    @property
    def ignores_connections(self) -> bool:
        """Whether both its API and its Raft port accept connections without responding."""
        return self.observation is not None and self.observation.reach is self.port is Reachability.SILENT

    @property
    def api_address(self) -> str:
        observation = self.observation or self.foreign
        if observation and (observation.responded or observation.source is not Source.GUESSED):
            return observation.address
        return self.member.api_address

    def is_called(self, key: str | None) -> bool:
        """Return whether `key` is this server's ID or Raft address."""
        return bool(key) and key in (self.member.id, self.member.address)


def build_roster(
    survey: Survey, own: Sequence[Observation], others: Sequence[Observation], configuration: Sequence[Member]
) -> list[Server]:
    """Return the members, followed by the other servers in `own`. `others` are the observations of other clusters."""
    members = [_with_details(_with_local_address(member, survey.processes), own) for member in configuration]
    observed: dict[Member, Observation] = {}
    outsiders: dict[str, Observation] = {}
    balancers = _balancers(survey)
    for observation in sorted(own, key=lambda seen: _preference(seen, balancers)):
        if observation.responded and not observation.is_server:
            continue
        observation = _with_raft_address(observation, own)
        member = _match(observation, members)
        if member and member not in observed:
            observed[member] = observation
        elif observation.responded:
            if not member and not _is_wrong_guess(observation, members):
                outsiders.setdefault(observation.id or observation.raft_address or observation.address, observation)
        elif observation.source is Source.GIVEN or (not members and observation.source is Source.LISTED):
            outsiders.setdefault(observation.raft_address or observation.address, observation)
    foreign = {_match(observation, members): observation for observation in others if observation.responded}
    servers = [
        Server(
            member=member,
            listed=True,
            observation=observed.get(member),
            foreign=foreign.get(member),
            failed_in_gossip=_failed_in_gossip(member, own),
            lost_by_cluster=_is_lost_by_cluster(member, observed, len(members)),
        )
        for member in members
    ]
    servers += [Server(member=_identity(seen, own), listed=False, observation=seen) for seen in outsiders.values()]
    ports = survey.rounds[-1].ports
    return [
        replace(
            server,
            history=_history(server.observation, survey) if server.observation else (),
            port=ports.get(server.member.address),
            just_timed_out=_just_timed_out(server.observation, survey),
            process=_process_of(server, survey.processes),
        )
        for server in servers
    ]


def _history(latest: Observation, survey: Survey) -> tuple[Observation | None, ...]:
    """Return the same server's observation in each round. A load balancer can lead to another ID in each."""
    return tuple(
        next((seen for seen in past.observations if (seen.address, seen.id) == (latest.address, latest.id)), None)
        for past in survey.rounds
    )


def _failed_in_gossip(member: Member, observations: Sequence[Observation]) -> bool:
    neighbors = [neighbor for observation in observations for neighbor in observation.neighbors]
    return {neighbor.alive for neighbor in neighbors if neighbor.member.address == member.address != ""} == {False}


def _is_lost_by_cluster(member: Member, observed: Mapping[Member, Observation], size: int) -> bool:
    witnesses = [seen for seen in observed.values() if _failed_in_gossip(member, [seen])]
    return 2 * len(witnesses) >= size or any(seen.is_leader for seen in witnesses)


def _just_timed_out(current: Observation | None, survey: Survey) -> bool:
    if current is None:
        return False
    if current.reach is Reachability.UNKNOWN:
        return True
    timed_out = current.reach in (Reachability.SILENT, Reachability.UNREACHABLE)
    if len(survey.rounds) < 2:  # if this machine couldn't even finish one round, it may have caused the timeout
        return timed_out and any(seen.reach is Reachability.UNKNOWN for seen in survey.rounds[0].observations)
    previous = [seen for seen in survey.rounds[-2].observations if seen.address == current.address]
    if timed_out:
        return any(seen.responded for seen in previous)
    if current.server_error:
        return any(seen.responded and not seen.server_error for seen in previous)
    return current.read_confirmed is False and any(seen.read_confirmed for seen in previous)


def _is_wrong_guess(observation: Observation, members: Sequence[Member]) -> bool:
    """Return whether guessing a member's API address led to another raftsim server on the same host."""
    has_members_address = any(member.address == observation.raft_address for member in members)
    return observation.source is Source.GUESSED and observation.status is not None and not has_members_address


def _balancers(survey: Survey) -> set[str]:
    """Return the addresses at which several servers have responded. One observation there can mix their responses."""
    responders = {(seen.address, seen.id) for past in survey.rounds for seen in past.observations if seen.id}
    return {address for address, count in Counter(address for address, _ in responders).items() if count > 1}


def _preference(observation: Observation, balancers: set[str]) -> tuple[bool, ...]:
    """Sort the best observation of a server first."""
    is_indirect = observation.address in balancers
    return not observation.responded, not observation.id, is_indirect, observation.source is not Source.GIVEN


def _match(observation: Observation, members: Sequence[Member]) -> Member | None:
    """Find the member that was observed, by the most reliable identifier that matches exactly one."""
    address = observation.address.rstrip("/")
    tests: list[Callable[[Member], bool]] = [
        lambda member: member.id == observation.id != "",
        lambda member: member.address == observation.raft_address != "",
    ]
    if not observation.raft_address:
        tests.append(lambda member: member.api_address.rstrip("/") == address)
        tests.append(lambda member: host_in(member.address) == host_in(address) and _may_be(member, observation))
    for test in tests:
        matches = [member for member in members if test(member)]
        if len(matches) == 1:
            return matches[0]
    return None


def _may_be(member: Member, observation: Observation) -> bool:
    """Return False if the IDs or the listed API address show that this is another server on the member's host."""
    if member.id and observation.id:
        return False
    return host_in(member.api_address) != host_in(observation.address)


def _descriptions(observations: Sequence[Observation]) -> list[Member]:
    """Return every description of a server in these observations."""
    members = []
    for observation in observations:
        members.append(Member(id=observation.id, address=observation.raft_address, name=observation.name))
        members += observation.known_members
        members += (neighbor.member for neighbor in observation.neighbors)
    return members


def _with_details(member: Member, observations: Sequence[Observation]) -> Member:
    """Fill in a missing name, API address, or version from what the other servers reported."""
    same = [
        other
        for other in _descriptions(observations)
        if (other.id == member.id if other.id and member.id else other.address == member.address != "")
    ]
    return replace(
        member,
        name=member.name or next((other.name for other in same if other.name), ""),
        api_address=member.api_address or next((other.api_address for other in same if other.api_address), ""),
        version=member.version or next((other.version for other in same if other.version), ""),
    )


def _with_local_address(member: Member, processes: Sequence[LocalProcess]) -> Member:
    """Fill in a local server's API address, which is the only way to recognize it while it doesn't respond."""
    address = next((process.api_address for process in processes if process.id == member.id), "")
    return replace(member, api_address=member.api_address or address)


def _with_raft_address(observation: Observation, observations: Sequence[Observation]) -> Observation:
    """Identify an anonymous observation, if another server reports which Raft address goes with its API address."""
    if observation.raft_address or observation.id:
        return observation
    addresses = {
        member.address
        for member in _descriptions(observations)
        if member.api_address.rstrip("/") == observation.address.rstrip("/")
    }
    return replace(observation, raft_address=addresses.pop()) if len(addresses) == 1 else observation


def _identity(observation: Observation, observations: Sequence[Observation]) -> Member:
    raft_address = observation.raft_address or (observation.is_leader and observation.leader) or ""
    member = Member(id=observation.id, address=raft_address, name=observation.name, api_address=observation.address)
    return _with_details(member, observations)


def _process_of(server: Server, processes: Sequence[LocalProcess]) -> LocalProcess | None:
    for process in processes:
        if process.id == server.member.id or (not server.member.id and process.api_address == server.api_address):
            return process
    return None
