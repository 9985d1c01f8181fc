"""Describes what was observed about a server, one fact per sentence."""

from collections.abc import Iterator
from typing import Final

from raftsim.ops.why.case import Case
from raftsim.ops.why.roster import Server
from raftsim.ops.why.server_state import State, follower_report, misses_heartbeats
from raftsim.products.observation import Observation, Reachability, Source

_FAILURES: Final = {
    Reachability.REFUSED: "connection refused",
    Reachability.SILENT: "connected, but timed out",
    Reachability.UNREACHABLE: "no connection from this machine",
    Reachability.TLS: "TLS handshake failed",
    Reachability.INVALID: "invalid response",
}


def evidence_about(server: Server, case: Case) -> tuple[str, ...]:
    return tuple(_sentences(server, case))


def own_view(own: Observation, case: Case) -> str:
    """Describe which leader a server reports, such as `no leader in term 3`."""
    term = f" in term {own.term}" if own.term else ""
    if own.is_leader:
        return f"itself as the leader{term}"
    return f"{case.name_of(own.leader)} as the leader{term}" if own.leader else f"no leader{term}"


def _sentences(server: Server, case: Case) -> Iterator[str]:
    api, claim = server.observation, case.cluster.claim
    if server.process and (server.process.paused or not server.process.running):
        if server.process.is_corrupt:
            yield "Its data is corrupt."
        elif server.process.is_empty:
            yield "Its disk has no data."
        return
    if server.foreign:
        yield f"The server at {server.foreign.address} reports a different cluster."
    elif api and api.responded:
        yield from _self_reported(api, case)
    elif api and api.reach in _FAILURES and (api.source is not Source.GUESSED or api.reach is server.port):
        is_invalid = api.reach is Reachability.INVALID
        yield f"{api.error}." if is_invalid else _failure(case.name(server), "API address", api.address, api.reach)
    if server.port in _FAILURES and not (api and api.sealed):
        yield _failure(case.name(server), "Raft address", server.member.address, server.port)
    elif server.port is Reachability.OK and not server.response:
        yield f"Its Raft port at {server.member.address} responds to this machine."
    if server.failed_in_gossip:
        yield "The other servers report that they've lost contact with it."
    if misses_heartbeats(server, claim):
        yield "The leader's latest metrics show no Raft heartbeats to it. They can be up to 20 s old."
    progress = case.cluster.progress
    index, _ = progress.position(server)
    is_secondhand = not api or api.commit_index is None
    if is_secondhand and index is not None and case.cluster.state(server) is State.LAGGING:
        yield f"The leader reports that it's at index {index}, but {progress.committed} is already committed."
    report = follower_report(server, claim)
    if report and report.contact_s is None:
        yield "The leader has no response from it."
    elif report and report.contact_s is not None and report.contact_s >= 1:
        yield f"The leader reports its last contact as {report.contact_s:.1f} s ago."


def _failure(name: str, kind: str, address: str, reach: Reachability) -> str:
    where = "" if name == address else f" at its {kind}, {address}"
    return f"{name} does not answer{where} ({_FAILURES[reach]})."


def _self_reported(own: Observation, case: Case) -> Iterator[str]:
    if own.removed:
        yield f"{own.address} reports that it was removed from the cluster."
    elif not own.initialized:
        yield f"{own.address} reports that it has no cluster."
    elif own.sealed:
        yield f"{own.address} reports that it's sealed."
    elif own.leader is not None:
        yield f"{own.address} reports {own_view(own, case)}."
    contact_s = own.leader_contact_s or own.heartbeat_s
    if contact_s and contact_s >= 1:
        yield f"Its last contact with a leader was {contact_s:.1f} s ago."
    if own.server_error:
        yield f"{own.server_error}."
    if own.read_confirmed is False:
        yield "A linearizable read through it failed."
    claim = case.cluster.claim
    if claim and claim.earlier and own.commit_index is not None and own.commit_index < claim.expected_index:
        yield f"Its commit index is {own.commit_index}, but the leader had already reached {claim.expected_index}."
