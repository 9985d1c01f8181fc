"""Explains a single subject for `raftsim why SUBJECT`."""

from collections.abc import Callable
from typing import Final, TypedDict

from raftsim.base.errors import Failure
from raftsim.http.go_values import quote
from raftsim.ops.why import status_reasons
from raftsim.ops.why.diagnosis import Diagnosis
from raftsim.ops.why.report import unreachable_error
from raftsim.ops.why.server_state import State
from raftsim.ops.why.watch import TIME_LIMIT_S, add_local_servers, reading_statuses
from raftsim.products.facts import RAFTSIM
from raftsim.products.observation import Observation
from raftsim.products.servers import Servers
from raftsim.products.survey import Surveyor
from raftsim.server.status_types import ServerStatus

LEADER: Final = "leader"
_TOPICS: Final[dict[str, Callable[[ServerStatus], list[str]]]] = {
    LEADER: status_reasons.leader,
    "commit": status_reasons.commit,
    "change": status_reasons.change,
    "autopilot": status_reasons.autopilot,
}


class Explanation(TypedDict):
    """The output of `raftsim why SUBJECT -json`."""

    Server: str
    Subject: str
    Reasons: list[str]


def explain_status(servers: Servers, subject: str) -> Explanation:
    """Explain a subject from a raftsim server's status. Raises ApiError, and Failure for an unknown subject."""
    observation = _observe(servers)
    leader_status = observation.report.status if observation.report and subject != LEADER else None
    status = leader_status or observation.status
    assert status is not None
    with reading_statuses(RAFTSIM):
        sentences = _TOPICS[subject](status) if subject in _TOPICS else status_reasons.node(status, subject)
        reporter = status_reasons.label(status, status["id"])
    if sentences is None:
        raise _no_match(subject)
    return {"Server": reporter, "Subject": subject, "Reasons": sentences}


def describe_server(diagnosis: Diagnosis, subject: str) -> list[str]:
    """Describe the server with this name, ID, or address. Raises Failure unless exactly one matches."""
    case = diagnosis.case
    matches = [
        server
        for server in case.cluster.servers
        if subject in (server.key, server.member.address, server.member.name, server.api_address, case.name(server))
    ]
    if len(matches) != 1:
        raise _no_match(subject)
    (server,) = matches
    findings = [finding for finding in diagnosis.findings if finding.servers == (server.key,)]
    if findings:
        return [sentence for finding in findings for sentence in (finding.summary, *finding.evidence)]
    role = {True: "voter", False: "non-voter", None: "server"}[server.member.voter]
    descriptions = {
        State.LEADER: "is the leader",
        State.FOLLOWER: f"is a {role} that's in contact with the leader",
        State.LEADERLESS: f"is a running {role} without a proven leader",
    }
    return [f"{case.name(server)} {descriptions.get(case.cluster.state(server), f'is a {role} in an unknown state')}."]


def _observe(servers: Servers) -> Observation:
    """Observe the first given server that responds, or else the best-informed server of its local cluster."""
    surveyor = Surveyor(servers, RAFTSIM)
    observations = surveyor.collect(TIME_LIMIT_S, discover=False, guess=False)[0].observations
    responses = [observation for observation in observations if observation.responded]
    if not responses and add_local_servers(surveyor, servers):
        others = surveyor.collect(TIME_LIMIT_S, discover=False, guess=False)[0].observations
        responses = sorted((seen for seen in others if seen.responded), key=lambda seen: not seen.is_leader)
    if not responses:
        raise unreachable_error(observations)
    return responses[0]


def _no_match(subject: str) -> Failure:
    return Failure(f"{quote(subject)} doesn't match exactly one server's name, ID, or address")
