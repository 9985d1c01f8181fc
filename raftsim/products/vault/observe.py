"""Observes a Vault server. Only the active server can list the members, and no server reports its own ID."""

from dataclasses import replace
from datetime import datetime
from http import HTTPStatus
from itertools import islice
from typing import Any, ClassVar, Final
from urllib.parse import urlsplit

from raftsim.api_client.client import Response
from raftsim.products.hashicorp.observe import REPORT_INTERVAL_S, autopilot_settings_in
from raftsim.products.hashicorp.raft_metrics import HEARTBEAT_METRIC, timings_in, with_main_loop_state
from raftsim.products.observation import FollowerReport, LeaderReport, Member, Neighbor, Observation
from raftsim.products.observer import (
    MAX_MEMBERS,
    NotThisProduct,
    Observer,
    Repairs,
    ServerSession,
    denial,
    describe_response,
    document_of,
    number_of,
    seconds_of,
    server_error,
    text_of,
)
from raftsim.products.vault.endpoints import (
    AUTOPILOT_CONFIGURATION,
    AUTOPILOT_STATE,
    HA_STATUS,
    HEALTH,
    LEADER,
    METRICS,
    RAFT_CONFIGURATION,
    SEAL_STATUS,
)
from raftsim.products.vault.facts import join_template

_ANY_STATUS: Final = range(200, 600)  # the health endpoint encodes the server's state in the status
_INDEX_AGE_S: Final = 5 + REPORT_INTERVAL_S  # a standby reports its index with each heartbeat


def vault_repairs(title: str, program: str, token_variable: str) -> Repairs:
    members, state, metrics = (path.removeprefix("/v1/") for path in (RAFT_CONFIGURATION, AUTOPILOT_STATE, METRICS))
    all_paths, log_paths = f"{members}, {state}, and {metrics}", f"{state} and {metrics}"
    return Repairs(
        permissions=f'{title} needs a token whose policy has "read" for {all_paths}: set {token_variable}',
        timing_access=f"use a token that can read {metrics}",
        log_access=f'Pass the active server\'s address, and use a token whose policy has "read" for {log_paths}',
        unseal=f"{program} operator unseal -address={{address}}",
        join=f"{join_template(program)} -address={{address}} {{leader}}",
    )


class VaultObserver(Observer):
    repairs = vault_repairs("Vault", "vault", "VAULT_TOKEN")
    silence_s = 7.0  # a standby sends a heartbeat every 5 s
    guesses_api_addresses = True
    leader_can_hang = True
    apply_can_hang = True
    reports_timings = True
    standby_lists_members: ClassVar[bool] = False  # instead of forwarding that request to the active server

    def observe(self, session: ServerSession) -> Observation:
        response = session.first_request(SEAL_STATUS)
        seal = document_of(response)
        if "sealed" not in seal:
            raise NotThisProduct(f"didn't report its seal status: {describe_response(response)}")
        if seal.get("storage_type", "raft") != "raft":
            raise NotThisProduct(f"uses {seal['storage_type']} storage instead of Raft")
        observation = Observation(
            address=session.client.address,
            cluster_id=text_of(seal.get("cluster_id")),
            version=text_of(seal.get("version")),
            initialized=seal.get("initialized") is not False,
            sealed=bool(seal["sealed"]),
            removed=bool(seal.get("removed_from_cluster")),
        )
        if observation.sealed:
            return observation
        if observation.cluster_id:
            session.withhold_token_unless_known([observation.cluster_id])
        observation = _with_leader(observation, session)
        if observation.is_leader or session.given or observation.leader is None:
            observation = _with_report(observation, session, standby_lists_members=self.standby_lists_members)
        return observation


OBSERVER: Final = VaultObserver()


def _with_leader(observation: Observation, session: ServerSession) -> Observation:
    """Add the server's view of the leader. A standby keeps reporting the last leader, even after losing contact."""
    status = document_of(session.request(LEADER))
    if not status:
        return observation
    leader = Member(address=_raft_address(status.get("leader_cluster_address")))
    observation = replace(
        observation,
        leader=leader.address,
        commit_index=number_of(status.get("raft_applied_index")),
        last_index=number_of(status.get("raft_committed_index")),  # despite its name, it includes uncommitted entries
    )
    if status.get("is_self"):
        return replace(observation, is_leader=True, raft_address=leader.address)
    heartbeat_ms = document_of(session.request(HEALTH), _ANY_STATUS).get("last_request_forwarding_heartbeat_ms")
    leader = replace(leader, api_address=text_of(status.get("leader_address")))
    return replace(
        observation,
        heartbeat_s=None if heartbeat_ms is None else int(heartbeat_ms) / 1000,
        neighbors=(Neighbor(member=leader, alive=True),) if leader.api_address else (),
    )


def _with_report(observation: Observation, session: ServerSession, *, standby_lists_members: bool) -> Observation:
    """Add the active server's report. Redirects aren't followed, because the active server is observed anyway."""
    response = session.request(RAFT_CONFIGURATION)
    servers = _data_in(document_of(response)).get("config", {}).get("servers", [])[:MAX_MEMBERS]
    leaders = [text_of(server["node_id"]) for server in servers if server.get("leader")]
    if not servers:
        error = server_error(RAFT_CONFIGURATION, response) if observation.is_leader else ""
        # Vault fails every request that it can't write to an audit device.
        fails_requests = bool(error) and _is_internal_error(response) and _is_internal_error(session.request(HA_STATUS))
        return replace(observation, denied=denial(response), server_error=error, fails_requests=fails_requests)
    members = tuple(map(_member, servers))
    if not leaders:
        return replace(observation, members=members, leader="", is_leader=False)
    states = _data_in(document_of(session.request(AUTOPILOT_STATE))).get("servers") or {}
    if standby_lists_members and not observation.is_leader and not states:
        return replace(observation, members=members)
    nodes = (_data_in(document_of(session.request(HA_STATUS))).get("nodes") or [])[:MAX_MEMBERS]
    api_addresses = {_raft_address(node["cluster_address"]): text_of(node["api_address"]) for node in nodes}
    members = tuple(
        replace(
            member,
            api_address=api_addresses.get(member.address, ""),
            version=text_of(states.get(member.id, {}).get("version")),
            zone=text_of(states.get(member.id, {}).get("redundancy_zone")),
        )
        for member in members
    )
    followers = tuple(
        FollowerReport(id=member.id, contact_s=seconds_of(states[member.id].get("last_contact")))
        for member in members
        if member.id in states and member.id != leaders[0]
    )
    neighbors = tuple(
        Neighbor(member=Member(address=address, api_address=api_address), alive=True)
        for address, api_address in api_addresses.items()
    )
    # These are applied indexes, so the active server's doesn't show where its log ends.
    indexes = {follower.id: number_of(states[follower.id].get("last_index")) for follower in followers}
    metrics = document_of(session.request(METRICS)) if observation.is_leader else {}
    settings = autopilot_settings_in(_data_in(document_of(session.request(AUTOPILOT_CONFIGURATION))))
    return replace(
        with_main_loop_state(observation, metrics),
        id=leaders[0] if observation.is_leader else "",
        neighbors=observation.neighbors + neighbors,
        heartbeat_counts=_count_heartbeats(metrics, states),
        timings=timings_in(metrics),
        log_indexes={id: index for id, index in indexes.items() if index},
        log_indexes_age_s=_INDEX_AGE_S,
        report=LeaderReport(
            leader=leaders[0], members=members, followers=followers, age_s=REPORT_INTERVAL_S, autopilot=settings
        ),
    )


def _is_internal_error(response: Response | None) -> bool:
    """Return whether this is Vault's own generic error, as opposed to a proxy's or one about the token."""
    return document_of(response, (HTTPStatus.INTERNAL_SERVER_ERROR,)).get("errors") == ["internal error"]


def _member(server: dict[str, Any]) -> Member:
    id = text_of(server["node_id"])
    return Member(id=id, name=id, address=text_of(server["address"]), voter=bool(server["voter"]))


def _count_heartbeats(metrics: dict[str, Any], states: dict[str, Any]) -> dict[str, int]:
    """Count the Raft heartbeats that each standby acknowledged in the last complete 10-second metrics interval.

    Autopilot's `states` only show the standbys' own heartbeats, which use connections in the opposite direction. A
    standby is omitted if it may have joined or come back since the interval started.
    """
    heartbeats = [sample for sample in metrics.get("Samples") or () if sample["Name"].endswith(HEARTBEAT_METRIC)]
    counts = {text_of((sample.get("Labels") or {}).get("peer_id")): int(sample["Count"]) for sample in heartbeats}
    if not counts or "" in counts:  # the telemetry settings can remove labels
        return {}
    started = datetime.strptime(metrics["Timestamp"].rpartition(" ")[0], "%Y-%m-%d %H:%M:%S %z")
    steady = [id for id, state in states.items() if _is_healthy_standby_since(state, started)]
    return dict(islice((dict.fromkeys(steady, 0) | counts).items(), MAX_MEMBERS))


def _is_healthy_standby_since(state: dict[str, Any], time: datetime) -> bool:
    is_healthy_standby = state.get("healthy") is True and state.get("status") != "leader"
    return is_healthy_standby and datetime.fromisoformat(state["stable_since"]) < time


def _data_in(document: dict[str, Any]) -> dict[str, Any]:
    return dict(document.get("data") or document)


def _raft_address(url: object) -> str:
    return urlsplit(text_of(url)).netloc
