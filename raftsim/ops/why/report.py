"""Renders a diagnosis as the document that `raftsim why -json` prints."""

from collections.abc import Sequence
from typing import Any, Final

from raftsim.api_client.client import ApiError, Unreachable
from raftsim.ops.why import status_reasons
from raftsim.ops.why.case import Case
from raftsim.ops.why.diagnosis import Diagnosis, Health
from raftsim.ops.why.findings import Step, finding_json, step_json
from raftsim.ops.why.gaps import missing_evidence, notes
from raftsim.ops.why.next_step import NextStep
from raftsim.ops.why.roster import Server
from raftsim.ops.why.server_state import State, transfer_to
from raftsim.ops.why.status_rules import statuses
from raftsim.ops.why.verdict import verdict_of
from raftsim.products.observation import Observation, Reachability, Source
from raftsim.server.status_types import ServerStatus

_WRITABLE: Final = {True: "yes", False: "no", None: "unknown"}


def reporting_status(diagnosis: Diagnosis) -> ServerStatus | None:
    """Return the raftsim status that `reasons` describes: the leader's, or else the first given server's."""
    return next(iter(statuses(diagnosis.case)), None)


def reasons(diagnosis: Diagnosis) -> list[str]:
    """Return the details that a raftsim server reports about the cluster's problems."""
    status = reporting_status(diagnosis)
    if status is None or diagnosis.health is Health.HEALTHY:
        return []
    if diagnosis.case.cluster.commits is not False:  # a busy leader always has entries in flight
        status = {**status, "why": {**status["why"], "uncommitted": None}}
    return status_reasons.problems(status)


def further_reasons(diagnosis: Diagnosis) -> list[str]:
    """Return the `reasons` that add to the findings. Otherwise, they would only describe the same problems again."""
    status, findings = reporting_status(diagnosis), diagnosis.findings
    if status is None or not any(finding.servers for finding in findings):
        return reasons(diagnosis)
    is_blocked = status["role"] == "leader" and status["why"]["change_waits"] is not None
    return status_reasons.change(status) if is_blocked else []


def remarks(diagnosis: Diagnosis) -> list[Step]:
    """Return what couldn't be verified, followed by optional advice."""
    return [*missing_evidence(diagnosis), *diagnosis.advice]


def diagnosis_json(diagnosis: Diagnosis, address: str, subject: str) -> dict[str, Any]:
    """Return the JSON document. `address` is what the user specified."""
    status, leader = reporting_status(diagnosis), diagnosis.case.cluster.leader
    verdict = verdict_of(diagnosis)
    servers = [_server_json(server, diagnosis.case.cluster.state(server)) for server in diagnosis.case.cluster.servers]
    known_addresses = {server["APIAddress"] for server in servers}
    for other in diagnosis.other_cases:
        outsiders = [server for server in other.cluster.servers if server.api_address not in known_addresses]
        servers += (_server_json(server, State.FOREIGN) | {"Voter": None} for server in outsiders if server.response)
    is_ambiguous = diagnosis.writable is None and bool(diagnosis.case.cluster.writable or diagnosis.other_cases)
    document: dict[str, Any] = {
        "Server": status_reasons.label(status, status["id"]) if status else address,
        "Subject": subject,
        "Verdict": " ".join([f"{verdict.headline}.", *verdict.problems]),
        "Reasons": reasons(diagnosis) + [step.as_line() for step in remarks(diagnosis)],
        "Health": verdict.health.value,
        "Writable": _WRITABLE[verdict.writable],
        "Leader": (leader.member.id or None) if leader and not is_ambiguous else None,
        "Tolerance": verdict.tolerance,
        "Next": verdict.next and _next_json(verdict.next),
        "CommitObserved": diagnosis.case.cluster.progress.saw_commit,
        "Notes": notes(diagnosis),
        "SeenFrom": diagnosis.seen_from,
        "Servers": servers,
        "Findings": [finding_json(finding) for finding in diagnosis.findings],
    }
    if repair := diagnosis.repair:
        document["Repair"] = {
            "Steps": [step_json(step) for step in repair.steps],
            "Fallbacks": [step_json(step) for step in repair.fallbacks],
        }
    transfers = _transfers_json(diagnosis.case)
    return {**document, "Transfers": transfers} if transfers else document


def unreachable_error(observations: Sequence[Observation]) -> ApiError:
    """Return the error to report when no server responded."""
    given = [observation for observation in observations if observation.source is Source.GIVEN]
    message, first = "; ".join(observation.error for observation in given), given[0]
    if first.reach in (Reachability.REFUSED, Reachability.SILENT, Reachability.UNREACHABLE, Reachability.UNKNOWN):
        return Unreachable(message, first.address, hint=first.hint, timed_out=first.reach is Reachability.SILENT)
    if first.reach is Reachability.INVALID and first.hint:  # hints only appear on a terminal
        return ApiError(f"{message}. {first.hint}")
    return ApiError(message, hint=first.hint)


def _next_json(step: NextStep) -> dict[str, str]:
    return {
        "Kind": step.kind.value,
        "Label": step.label,
        "Text": step.text,
        "Command": step.command,
        "Confirm": step.confirmation,
    }


def _server_json(server: Server, state: State) -> dict[str, Any]:
    member = server.member
    return {
        "ID": member.id or None,
        "Name": member.name or None,
        "Address": member.address or None,
        "APIAddress": server.api_address or None,
        "Voter": member.voter,
        "State": state.value,
    }


def _transfers_json(case: Case) -> list[dict[str, Any]]:
    transfers = (transfer_to(server, case.cluster.claim) for server in case.cluster.in_state([State.LAGGING]))
    return [
        {
            "ID": transfer["id"],
            "Kind": transfer["kind"],
            "DoneBytes": transfer["done_bytes"],
            "TotalBytes": transfer["total_bytes"],
            "BytesPerSecond": transfer["bytes_per_s"],
            "RemainingSeconds": transfer["remaining_s"],
            "Stalled": transfer["stalled"],
        }
        for transfer in transfers
        if transfer
    ]
