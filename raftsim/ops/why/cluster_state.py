"""Proves what it can about one cluster: its leader, whether writes commit, and how many failures it tolerates."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import Final

from raftsim.local_cluster.injected_fault import InjectedFault
from raftsim.ops.why.gossip_pool import find_strays
from raftsim.ops.why.leadership import Claim, best_configuration, find_claim, time_without_claim
from raftsim.ops.why.log_progress import LogProgress, measure_progress
from raftsim.ops.why.probes import Readiness, readiness
from raftsim.ops.why.reliability import Risk, find_risks
from raftsim.ops.why.roster import Server, build_roster
from raftsim.ops.why.server_state import CANNOT_VOTE, WORKING, Context, State, follower_report, is_caught_up, state_of
from raftsim.products.observation import Alarm, Member, Observation, Reachability, Survey, host_in
from raftsim.products.observer import Observer
from raftsim.products.registry import PRODUCTS

_ELECTION_S: Final = 2.5  # a shorter time without a leader is a normal election rather than an outage
_REPLICATING: Final = (*WORKING, State.LAGGING)
_NEEDS_LEADER: Final = (State.LEADER, State.FOLLOWER, State.LAGGING, State.STALLED, State.DISCONNECTED)
_SEEN_FROM_OUTSIDE: Final = (State.DOWN, State.PAUSED, State.UNREACHABLE, State.DISCONNECTED)


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterState:
    observations: Sequence[Observation]
    servers: Sequence[Server]
    states: dict[str, State]  # by server key
    risks: dict[str, Risk]  # by server key, for the working members that have one
    readiness: dict[str, Readiness]  # by server key, for the working members
    claim: Claim | None
    has_quorum: bool | None  # whether a leader has a quorum, or None if neither is proven
    progress: LogProgress
    commits: bool | None  # whether that leader can commit entries, or None if neither is proven
    strays: Sequence[Member] = ()  # live servers in the gossip pool that aren't members and didn't respond
    may_be_split: bool = False  # it has one member, and its gossip pool, which could have other leaders, is hidden
    leader_unreachable: bool = False  # the leader has a quorum, but its followers can't connect to it
    leader_is_unidentified: bool = False  # the claimant rejects credentials that the other members accept
    leaderless_s: float = 0.0  # how long the servers have been observed without any of them acting as the leader

    def state(self, server: Server) -> State:
        return self.states[server.key]

    def in_state(self, states: Collection[State], servers: Sequence[Server] | None = None) -> list[Server]:
        return [server for server in (self.servers if servers is None else servers) if self.state(server) in states]

    def with_risk(self, risk: Risk) -> list[Server]:
        return [server for server in self.servers if self.risks.get(server.key) is risk]

    def with_readiness(self, wanted: Collection[Readiness]) -> list[Server]:
        return [server for server in self.servers if self.readiness.get(server.key) in wanted]

    @property
    def members(self) -> list[Server]:
        return [server for server in self.servers if server.listed]

    @property
    def voters(self) -> list[Server]:
        """The voters, or [] if they aren't known."""
        return _voters(self.servers)

    @property
    def quorum(self) -> int:
        return len(self.voters) // 2 + 1

    @property
    def lost_quorum(self) -> bool:
        """Whether too few voters are able to vote, as opposed to failing to elect a leader."""
        return self.has_quorum is False and _too_few_can_vote(self.voters, self.states)

    @property
    def leader(self) -> Server | None:
        return next(iter(self.in_state([State.LEADER])), None)

    @property
    def alarms(self) -> list[Alarm]:
        return list(dict.fromkeys(alarm for observation in self.observations for alarm in observation.alarms))

    @property
    def writable(self) -> bool | None:
        return False if self.alarms else self.has_quorum and self.commits

    @property
    def bypassed(self) -> list[Server]:
        """The slow followers, unless the quorum depends on one of them. They're treated as if they had failed."""
        slow = self.in_state([State.FOLLOWER], self.with_risk(Risk.SLOW))
        others = [voter for voter in self.in_state([*WORKING, State.UNKNOWN], self.voters) if voter not in slow]
        return slow if len(others) >= self.quorum else []

    @property
    def tolerance(self) -> int | None:
        """How many more voters can fail, or None unless writes commit and the state of every voter is known."""
        if not self.writable or not self.voters or self.in_state([State.UNKNOWN], self.voters):
            return None
        bypassed = self.bypassed
        working = [voter for voter in self.in_state(WORKING, self.voters) if voter not in bypassed]
        spare = max(0, len(working) - self.quorum)
        return None if spare and any(voter.key in self.risks for voter in working) else spare

    @property
    def is_fully_verified(self) -> bool:
        """Whether there's positive evidence that writes commit and that every member works."""
        if not self.writable or not self.voters or any(server.just_timed_out for server in self.servers):
            return False
        return self.in_state(WORKING, self.members) == self.members and not self.risks and not self.may_be_split


def prove(
    survey: Survey, observations: Sequence[Observation], others: Sequence[Observation], observer: Observer
) -> ClusterState:
    """Derive the state of the cluster that `observations` belong to. `others` belong to other clusters."""
    claim = find_claim(survey, observations)
    configuration = best_configuration(claim, observations)
    servers = build_roster(survey, observations, others, configuration)
    voters = _voters(servers)
    progress = measure_progress(claim, voters, observer.commit_s)
    context = _context(servers, claim, progress, observer, survey.product)
    states = {server.key: state_of(server, context) for server in servers}
    has_quorum = _has_quorum(servers, states, claim)
    leader_is_unidentified = bool(claim and _rejects_valid_credentials(claim, observations))
    if leader_is_unidentified:
        has_quorum = None
    leaderless_s = time_without_claim(survey, observations)
    may_be_electing = leaderless_s < _ELECTION_S and not _too_few_can_vote(voters, states)
    if has_quorum is False and (may_be_electing or context.has_hidden_leader):
        has_quorum = None

    leader_unreachable = False
    if claim and has_quorum:
        # More voters look broken than a quorum allows, so the evidence against them is about the path to them.
        doubtful = [server for server in voters if _is_doubtful(server, states[server.key], claim)]
        possible = [server for server in voters if states[server.key] in (*_REPLICATING, State.UNKNOWN)]
        if voters and 2 * len(possible) <= len(voters):
            running = [server for server in doubtful if server.response]
            leader_unreachable = bool(running)
            states |= {server.key: State.UNKNOWN for server in running or doubtful}
        leader_unreachable = leader_unreachable or _cannot_forward(servers, states)
        if len(claim.history) == 1 < len(survey.rounds):  # just elected, so followers may not have noticed yet
            states |= {key: State.UNKNOWN for key, state in states.items() if state is State.DISCONNECTED}
    else:  # without a proven leader, a lack of contact with it isn't a server's fault
        for server in servers:
            if states[server.key] in _NEEDS_LEADER:
                is_running = server.response or server.port is Reachability.OK or states[server.key] is State.LEADER
                states[server.key] = State.LEADERLESS if is_running else State.UNKNOWN
    commits = _commits(servers, states, context, observer, survey.faults) if has_quorum else None
    if commits is not False and has_quorum:
        commits = _confirm_with_probes(voters, states, context, commits=commits)
    working = [server for server in servers if server.listed and states[server.key] in WORKING]
    return ClusterState(
        observations=observations,
        servers=servers,
        states=states,
        risks=find_risks(survey, servers, states, claim, observer),
        claim=claim,
        has_quorum=has_quorum,
        progress=progress,
        commits=commits,
        readiness={server.key: readiness(server, claim) for server in working},
        strays=find_strays(survey, observations, servers, trusts_ports=context.trusts_ports) if has_quorum else (),
        may_be_split=observer.uses_gossip and len(voters) == 1 and not any(seen.neighbors for seen in observations),
        leader_unreachable=leader_unreachable,
        leader_is_unidentified=leader_is_unidentified,
        leaderless_s=leaderless_s,
    )


def with_blocking_faults(servers: Sequence[Server], faults: Sequence[InjectedFault]) -> list[Server]:
    """Return the servers that an injected fault may keep from storing entries, although they still respond."""
    faulty = {name for fault in faults if fault.is_blocking and not fault.is_on_links for name in fault.servers}
    return [server for server in servers if server.process and server.process.name in faulty]


def _commits(
    servers: Sequence[Server],
    states: dict[str, State],
    context: Context,
    observer: Observer,
    faults: Sequence[InjectedFault],
) -> bool | None:
    """Return whether entries commit. An idle leader needs a quorum that's ready for its next entry."""
    progress, voters = context.progress, _voters(servers)
    if observer.apply_can_hang and progress.commits:
        progress = progress.firsthand()
    leaders = [server for server in servers if context.claim and context.claim.is_by(server.member)]
    if context.claim and context.claim.failing_requests_s >= observer.commit_s:
        return False
    serves_reads = context.claim and context.claim.read_confirmed
    if progress.commits and any(leader.error for leader in leaders) and not serves_reads:
        return None  # its own entries can commit while it fails its clients' requests
    if not progress.commits or progress.saw_commit:
        return progress.commits
    if observer.leader_can_hang and context.claim and not context.claim.main_loop_active:
        return False if context.claim.main_loop_stalled_s >= observer.commit_s else None
    blocked = with_blocking_faults(voters, faults)
    if any(leader in blocked for leader in leaders):
        return None  # A leader only commits what its own disk has stored.
    ready = [
        voter
        for voter in voters
        if voter not in blocked
        if states[voter.key] in WORKING or (states[voter.key] not in CANNOT_VOTE and is_caught_up(voter, context))
    ]
    return True if not voters or 2 * len(ready) > len(voters) else None


def _confirm_with_probes(
    voters: Sequence[Server], states: dict[str, State], context: Context, *, commits: bool | None
) -> bool | None:
    """Return whether entries commit, given what the probes show. Unless one just did, a quorum must be ready."""
    probed = {voter.key: readiness(voter, context.claim) for voter in voters}
    if context.progress.just_committed or set(probed.values()) <= {Readiness.UNCHECKED}:
        return commits

    def is_quorum(keys: Collection[str]) -> bool:
        leaders = {voter.key for voter in voters if states[voter.key] is State.LEADER}  # It waits for its own disk.
        return 2 * len(keys) > len(voters) and leaders.issubset(keys)

    running = [voter.key for voter in voters if states[voter.key] not in CANNOT_VOTE]
    stuck = {key for key in running if probed[key] is Readiness.STUCK}
    if stuck and not is_quorum(set(running) - stuck):
        return False
    ready = [key for key in running if probed[key] in (Readiness.READY, Readiness.UNCHECKED)]
    return commits if is_quorum(ready) else None


def _rejects_valid_credentials(claim: Claim, observations: Sequence[Observation]) -> bool:
    """Return whether the claimant rejects credentials that another member accepts.

    Members share their tokens, so the claimant has other data. Followers accept its heartbeats if the terms match.
    """
    is_anonymous = all(seen.denied and not seen.id and not seen.report for seen in claim.current)
    return is_anonymous and any(seen.id and seen.known_members and not seen.denied for seen in observations)


def _cannot_forward(servers: Sequence[Server], states: dict[str, State]) -> bool:
    """Return whether the leader's Raft port times out both for this machine and for a follower that forwards to it."""
    if not any(server.port is Reachability.OK for server in servers):
        return False
    is_blocked = any(
        states[server.key] is State.LEADER and server.port is Reachability.UNREACHABLE
        for server in servers
        if server.response
    )
    return is_blocked and any(server.response and server.response.forwarding_timed_out for server in servers)


def _voters(servers: Sequence[Server]) -> list[Server]:
    members = [server for server in servers if server.listed]
    if any(server.member.voter is None for server in members):
        return []
    return [server for server in members if server.member.voter]


def _too_few_can_vote(voters: Sequence[Server], states: dict[str, State]) -> bool:
    available = [server for server in voters if states[server.key] not in CANNOT_VOTE]
    return bool(voters) and 2 * len(available) <= len(voters)


def _context(
    servers: Sequence[Server], claim: Claim | None, progress: LogProgress, observer: Observer, product: str
) -> Context:
    leader_port = next((server.port for server in servers if claim and claim.is_by(server.member)), None)
    hidden_leaders = [server for server in servers if _is_hidden_leader(server, servers, observer)]
    is_rejected = Reachability.REFUSED in (leader_port, *(server.port for server in hidden_leaders))
    trusts_ports = not is_rejected and any(map(_is_on_this_network, servers))
    return Context(
        claim=claim,
        progress=progress,
        reaches_members=trusts_ports or any(_responds_directly(server, servers) for server in servers),
        silence_s=observer.silence_s,
        knows_members=any(server.listed and server.member.id for server in servers),
        unnamed_until_started=PRODUCTS[product].unnamed_until_started,
        is_leaderless={server.response.leader for server in servers if server.response} - {None} == {""},
        trusts_ports=trusts_ports,
        trusts_timeouts=leader_port is Reachability.OK,
        has_hidden_leader=bool(hidden_leaders),
    )


def _responds_directly(server: Server, servers: Sequence[Server]) -> bool:
    """Return whether a member responded at an API address that the cluster lists for it alone."""
    address = server.response.address.rstrip("/") if server.response and server.listed else None
    return [other for other in servers if other.member.api_address.rstrip("/") == address] == [server]


def _is_on_this_network(server: Server) -> bool:
    """Return whether this machine reaches the server's Raft host, and no firewall rejects connections to its port."""
    responds_at_host = server.response and host_in(server.response.address) == host_in(server.member.address)
    return server.port is Reachability.OK or bool(responds_at_host and server.port is Reachability.UNREACHABLE)


def _is_hidden_leader(server: Server, servers: Sequence[Server], observer: Observer) -> bool:
    """Return whether a server looks down or paused from this machine, although another server still follows it.

    A firewall can refuse connections, and a server that's out of file descriptors only serves its existing ones.
    """
    api_is_silent = server.observation and server.observation.reach is Reachability.SILENT
    looks_stopped = api_is_silent or server.port in (Reachability.REFUSED, Reachability.SILENT)
    if not looks_stopped or server.response or server.process or server.failed_in_gossip:
        return False
    followers = [other.response for other in servers if other.response and server.is_called(other.response.leader)]
    return any(_may_be_in_contact(own, server, observer) for own in followers)


def _may_be_in_contact(follower: Observation, leader: Server, observer: Observer) -> bool:
    if follower.leader_contact_s is None:
        return bool(follower.denied) or (observer.drops_silent_leader and leader.port is not Reachability.REFUSED)
    return follower.leader_contact_s <= min(observer.silence_s, follower.at_s)


def _has_quorum(servers: Sequence[Server], states: dict[str, State], claim: Claim | None) -> bool | None:
    voters = _voters(servers)
    if claim and not claim.failed_reads:  # a leader with a stuck disk or a long election timeout stays the leader
        replicating = [server for server in voters if states[server.key] in _REPLICATING]
        if claim.read_confirmed or 2 * len(replicating) > len(voters) or claim.outlasted_lease:
            return True
        if not any(server.process for server in servers):
            return None  # it steps down soon unless it has a quorum, which can include a server that looks foreign
    # If it's unknown which members vote, then every member must be ruled out.
    candidates = voters or [server for server in servers if server.listed]
    possible = [server for server in candidates if _may_have_leader(server, servers, states)]
    if voters:
        return False if 2 * len(possible) <= len(voters) else None
    return False if candidates and not possible else None


def _may_have_leader(server: Server, servers: Sequence[Server], states: dict[str, State]) -> bool:
    """Return False if this server can't currently be part of any leader's quorum."""
    if states[server.key] in CANNOT_VOTE:
        return False
    own = server.response
    if own is None or own.leader is None or own.is_leader:
        return True
    named = next((other for other in servers if other.is_called(own.leader)), None)
    if named is None:
        return own.leader != ""
    has_stepped_down = named.response and named.response.leader is not None and not named.response.is_leader
    return not has_stepped_down and states[named.key] not in CANNOT_VOTE


def _is_doubtful(server: Server, state: State, claim: Claim) -> bool:
    """Return whether the evidence against a server could be caused by a path that Raft doesn't use."""
    if state not in _SEEN_FROM_OUTSIDE or server.process:
        return False
    own = server.response
    if own is None:
        return follower_report(server, claim) is None
    return own.heartbeat_s is not None and (own.commit_index or 0) >= claim.expected_index
