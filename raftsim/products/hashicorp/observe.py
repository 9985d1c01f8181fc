"""Observes a server through the agent and operator APIs that Nomad and Consul share."""

import re
from dataclasses import replace
from http import HTTPStatus
from typing import Any, ClassVar, Final

from raftsim.api_client.client import Response
from raftsim.network.addresses import is_address, join_address
from raftsim.products.autopilot_settings import AutopilotSettings
from raftsim.products.hashicorp.endpoints import (
    AGENT_MEMBERS,
    AGENT_SELF,
    AUTOPILOT_CONFIGURATION,
    AUTOPILOT_HEALTH,
    RAFT_CONFIGURATION,
    STATUS_LEADER,
    STATUS_PEERS,
)
from raftsim.products.observation import FollowerReport, LeaderReport, Member, Neighbor, Observation, host_in
from raftsim.products.observed_cluster import UNKNOWN
from raftsim.products.observer import (
    MAX_MEMBERS,
    NotThisProduct,
    Observer,
    ServerSession,
    denial,
    describe_response,
    document_of,
    number_of,
    seconds_of,
    text_of,
)

REPORT_INTERVAL_S: Final = 2.0  # how often autopilot updates its report
_INDEX_AGE_S: Final = REPORT_INTERVAL_S + 1  # autopilot waits up to a second for the servers' statistics
_PEER: Final = re.compile(r"\{Suffrage:(\w+) ID:(\S+) Address:([^\s}]+)\}")
_ALIVE: Final = ("alive", 1)  # Consul reports Serf's statuses as numbers
_GONE: Final = ("failed", "left")
_FAILED: Final = ("failed", 4)


class AgentObserver(Observer):
    """Uses whichever endpoints the token can read. Anyone can read the leader's and the peers' addresses."""

    guesses_api_addresses = True
    uses_gossip = True
    drops_silent_leader = True
    leader_can_hang = True
    reports_timings = True
    stats_key: ClassVar[str]  # the section of the agent's statistics that has the leader's address

    def observe(self, session: ServerSession) -> Observation:
        leader = _leader_in(session.first_request(STATUS_LEADER, stale="true"))
        if not session.given:
            peers = [leader] if leader else _peers_in(session.request_anonymously(STATUS_PEERS, stale="true"))
            session.withhold_token_unless_known(peers or ())
        observation = Observation(address=session.client.address, leader=leader)
        observation = _with_own_state(observation, session, self.stats_key)
        if not observation.members and observation.initialized:
            observation = _with_stale_members(observation, session)
        if session.given or not observation.leader:
            observation = replace(observation, neighbors=_read_neighbors(session))
        if observation.leader != "" and (session.given or observation.is_leader):
            observation = self._with_report(observation, session)
        return observation

    def _with_report(self, observation: Observation, session: ServerSession) -> Observation:
        response = session.request(RAFT_CONFIGURATION)
        if response is None:
            return replace(observation, forwarding_timed_out=not observation.is_leader)
        health = document_of(session.request(AUTOPILOT_HEALTH), (HTTPStatus.OK, HTTPStatus.TOO_MANY_REQUESTS))
        report = _read_report(observation, document_of(response), health)
        observation = self.with_leader_check(replace(observation, report=report), session)
        if report is None:
            return observation
        # No verdict depends on the settings or the zones, so they come last in case the time runs out.
        settings = autopilot_settings_in(document_of(session.request(AUTOPILOT_CONFIGURATION)))
        return replace(
            observation,
            report=replace(self.with_zones(report, session), autopilot=settings),
            log_indexes=_log_indexes(health, report.leader),
            log_indexes_age_s=_INDEX_AGE_S,
        )

    def with_zones(self, report: LeaderReport, _visit: ServerSession) -> LeaderReport:
        """Add the members' redundancy zones, if the health report doesn't include them."""
        return report

    def with_leader_check(self, observation: Observation, session: ServerSession) -> Observation:
        """Add the product's evidence of whether the leader's main loop is running."""
        raise NotImplementedError


def _leader_in(response: Response) -> str:
    """Return the leader's address, or "" if the server has no leader. Raises NotThisProduct."""
    leader = response.document() if response.status == HTTPStatus.OK else None
    if isinstance(leader, str) and (not leader or is_address(leader)):
        return leader
    if response.status == HTTPStatus.INTERNAL_SERVER_ERROR and "No cluster leader" in response.text:
        return ""
    hint = f"Pass the address of a server's HTTP API. A proxy must allow {STATUS_LEADER} without a token."
    raise NotThisProduct(f"didn't report its leader: {describe_response(response)}", hint)


def _with_own_state(observation: Observation, session: ServerSession, stats_key: str) -> Observation:
    """Add the server's identity and Raft state, if the token can read them."""
    agent = {key.lower(): value for key, value in document_of(session.request(AGENT_SELF)).items()}
    if "stats" not in agent:
        return observation
    raft = agent["stats"].get("raft")
    if not raft or not _is_in_region(agent["member"], session.client.common.get("region", "")):
        return replace(observation, is_server=False)
    own = _gossip_member(agent["member"])
    members = tuple(
        Member(id=id, address=address, voter=suffrage == "Voter")
        for suffrage, id, address in _PEER.findall(raft["latest_configuration"])[:MAX_MEMBERS]
    )
    uses_address_as_id = any(member.id == member.address == own.address for member in members)  # Raft protocol 2
    return replace(
        observation,
        id=own.address if uses_address_as_id else own.id,
        name=own.name,
        raft_address=own.address,
        version=own.version,
        initialized=bool(members),
        is_leader=raft["state"] == "Leader",
        leader=text_of(agent["stats"].get(stats_key, {}).get("leader_addr", observation.leader)),
        term=number_of(raft.get("term")),
        commit_index=number_of(raft.get("commit_index")),
        last_index=number_of(raft.get("last_log_index")),
        leader_contact_s=seconds_of(raft.get("last_contact")),
        members=members,
    )


def _with_stale_members(observation: Observation, session: ServerSession) -> Observation:
    """Add the server's own configuration, or just the peers' addresses if the token can't read it."""
    response = session.request(RAFT_CONFIGURATION, stale="true")
    members = _members_in(document_of(response))
    if not members:
        peers = _peers_in(session.request(STATUS_PEERS, stale="true"))
        members = tuple(Member(address=peer) for peer in peers or ())
        if peers == [] and observation.leader == "":
            observation = replace(observation, initialized=False)
    on_same_host = [member.address for member in members if host_in(member.address) == host_in(observation.address)]
    is_leader = observation.is_server and on_same_host == [observation.leader]
    return replace(observation, members=members, is_leader=is_leader, denied=denial(response))


def _peers_in(response: Response | None) -> list[str] | None:
    peers = response.document() if response else None
    return [str(peer) for peer in peers[:MAX_MEMBERS]] if isinstance(peers, list) else None


def _read_report(
    observation: Observation, configuration: dict[str, Any], health: dict[str, Any]
) -> LeaderReport | None:
    """Combine the leader's configuration with autopilot's report, which also comes from the leader."""
    listing = configuration or health  # Nomad shows its configuration only to a management token
    leaders = [text_of(server["ID"]) for server in _servers_in(listing) if server.get("Leader") is True]
    if not leaders:
        return None
    members = _members_in(listing)
    if not configuration and observation.is_leader and observation.id:  # its own configuration is more recent
        members = observation.members
    members = with_autopilot_details(members, {server["ID"]: server for server in _servers_in(health)})
    followers = tuple(
        FollowerReport(
            id=text_of(server["ID"]),
            contact_s=_last_contact_s(server),
            connected=False if server.get("SerfStatus") in _GONE else None,
        )
        for server in _servers_in(health)
        if server["ID"] != leaders[0]
    )
    return LeaderReport(leader=leaders[0], members=members, followers=followers, age_s=REPORT_INTERVAL_S)


def _log_indexes(health: dict[str, Any], leader_id: str) -> dict[str, int]:
    """Return the last indexes in autopilot's report. It has a zero for a server that it couldn't query."""
    servers = {text_of(server["ID"]): server for server in _servers_in(health) if server.get("LastIndex")}
    leader = servers.get(leader_id)
    if leader is None:
        return {}
    indexes = {}
    for id, server in servers.items():
        indexes[id] = int(server["LastIndex"])
        if server.get("LastTerm") != leader.get("LastTerm"):  # however long its log is, it lacks the latest entry
            indexes[id] = min(indexes[id], int(leader["LastIndex"]) - 1)
    return indexes


def autopilot_settings_in(document: dict[str, Any]) -> AutopilotSettings | None:
    """Convert an autopilot configuration in any product's spelling. Return None if it's incomplete."""
    values = {key.lower().replace("_", ""): value for key, value in document.items()}
    cleanup = values.get("cleanupdeadservers")
    stabilization_s = seconds_of(values.get("serverstabilizationtime"))
    contact_s = seconds_of(values.get("lastcontactthreshold"))
    min_quorum, trailing_logs = number_of(values.get("minquorum")), number_of(values.get("maxtrailinglogs"))
    if cleanup is None or stabilization_s is None or contact_s is None or min_quorum is None or trailing_logs is None:
        return None
    return AutopilotSettings(
        cleanup_dead_servers=bool(cleanup),
        min_quorum=min_quorum,
        server_stabilization_time_s=stabilization_s,
        last_contact_threshold_s=contact_s,
        max_trailing_logs=trailing_logs,
        dead_server_last_contact_threshold_s=seconds_of(values.get("deadserverlastcontactthreshold")),
    )


def with_autopilot_details(members: tuple[Member, ...], records: dict[str, Any]) -> tuple[Member, ...]:
    """Add the versions and zones from autopilot's records, which are keyed by ID."""

    def detail(member: Member, key: str) -> str:
        return text_of(records.get(member.id, {}).get(key))

    return tuple(
        replace(
            member,
            version=member.version or detail(member, "Version"),
            zone=member.zone or detail(member, "RedundancyZone"),
        )
        for member in members
    )


def _last_contact_s(server: dict[str, Any]) -> float | None:
    never_responded = server.get("Healthy") is False and server.get("LastTerm") == server.get("LastIndex") == 0
    return None if never_responded else seconds_of(server.get("LastContact"))


def _servers_in(document: dict[str, Any]) -> list[dict[str, Any]]:
    return list(document.get("Servers") or ())[:MAX_MEMBERS]


def _members_in(document: dict[str, Any]) -> tuple[Member, ...]:
    members = []
    for server in _servers_in(document):
        name = text_of(server.get("Node") or server.get("Name"))
        members.append(
            Member(
                id=text_of(server["ID"]),
                address=text_of(server["Address"]),
                name="" if name == UNKNOWN else name,
                voter=bool(server["Voter"]),
            )
        )
    return tuple(members)


def _read_neighbors(session: ServerSession) -> tuple[Neighbor, ...]:
    """Read the region's servers from gossip, except those that left."""
    response = session.request(AGENT_MEMBERS)
    document = response.document() if response and response.status == HTTPStatus.OK else None
    region = session.client.common.get("region", "")
    if isinstance(document, dict):  # Nomad wraps the list, which covers all regions
        region = region or text_of(document.get("ServerRegion"))
        document = document.get("Members")
    servers = [
        entry
        for entry in document or ()
        if (entry.get("Tags") or {}).get("port")
        and entry["Status"] in _ALIVE + _FAILED
        and _is_in_region(entry, region)
    ]
    return tuple(
        Neighbor(member=_gossip_member(entry), alive=entry["Status"] in _ALIVE) for entry in servers[:MAX_MEMBERS]
    )


def _is_in_region(entry: dict[str, Any], region: str) -> bool:
    return not region or entry["Tags"].get("region", region) == region


def _gossip_member(entry: dict[str, Any]) -> Member:
    tags = entry["Tags"]
    address = join_address(text_of(tags.get("rpc_addr") or entry["Addr"]), int(tags["port"]))
    version = text_of(tags.get("build")).partition(":")[0]
    return Member(id=text_of(tags.get("id")), address=address, name=text_of(entry.get("Name")), version=version)
