"""Convert a failed outcome to an HTTP error, using the Nomad messages that operators and client libraries expect.

As in Nomad, the message in a 500 response starts with `rpc error: ` if the error came from another server or the
connection to that server failed. The `X-Raft-Outcome` header is either `refused` (the request had no effect) or
`unknown`.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Final

from raftsim.http.go_values import quote_excerpt
from raftsim.http.nomad_errors import NOT_IN_CONFIGURATION
from raftsim.http.request_response import HttpResponse, text_response
from raftsim.server import requests
from raftsim.server.requests import UNKNOWN, Outcome
from raftsim.server.result_types import (
    Rollback,
)

_MESSAGES: Final[Mapping[str, Callable[[Outcome], str]]] = {
    requests.NO_LEADER: lambda _: "No cluster leader",
    requests.NOT_READY: lambda _: "Not ready to serve consistent reads",
    requests.NOT_LEADER: lambda _: "node is not the leader",
    requests.LEADERSHIP_LOST: lambda _: "leadership lost while committing log",
    requests.LINK_LOST: lambda _: "EOF",
    requests.STOPPED: lambda _: "raft is already shutdown",
    requests.INVALID: lambda outcome: f"RPC Error:: 400,{outcome.detail}",
    requests.BAD_RESULT: lambda outcome: str(outcome.detail),
    requests.BUSY: lambda outcome: f"server is busy, nothing was changed: the {outcome.detail} limit was reached",
    requests.UNREACHABLE: lambda outcome: f"failed to get conn: dial tcp {outcome.detail}: connect: connection refused",
    requests.NOT_FOUND: lambda outcome: not_found(**outcome.detail),
    requests.LAGGING: lambda outcome: f"request rejected, nothing was changed: {outcome.detail}",
    requests.NOT_A_VOTER: lambda _: _transfer_failed("node is not a voter"),
    requests.TRANSFERRING: lambda _: _transfer_failed("leadership transfer in progress"),
    requests.NOT_TAKEN: lambda outcome: _transfer_timed_out(outcome.kind == UNKNOWN),
    requests.LAST_VOTER: lambda outcome: _last_voter(outcome.detail),
    requests.TIMED_OUT: lambda outcome: _timed_out(outcome.kind == UNKNOWN),
    requests.TOO_LARGE: lambda outcome: f"the response is too large to send between servers ({outcome.detail} bytes)",
    requests.TOO_OLD: lambda outcome: _too_old(**outcome.detail),
    requests.NOT_CAUGHT_UP: lambda outcome: _not_caught_up(**outcome.detail),
    requests.MAY_BE_REVOKED: lambda _: (
        "this server has no leader, and its log has a change that may revoke this token's permission. Use another token"
    ),
}
_CODES: Final = {requests.INVALID: 400, requests.BUSY: 429}
_TRANSIT_FAILURES: Final = (requests.UNREACHABLE, requests.LINK_LOST, requests.TIMED_OUT)


def failure_response(outcome: Outcome) -> HttpResponse:
    """Return the error response for a refused or unknown outcome."""
    rollback = requests.rollback_of(outcome)
    text = _MESSAGES[outcome.reason](outcome) if rollback is None else _rolled_back(outcome, rollback)
    status = _CODES.get(outcome.reason, 500)
    failed_in_transit = outcome.reason in _TRANSIT_FAILURES and rollback is None
    if status == 500 and (outcome.forwarded or failed_in_transit):
        text = f"rpc error: {text}"
    response = text_response(status, text)
    response.headers["X-Raft-Outcome"] = outcome.kind
    return response


def not_found(id: str | None = None, address: str | None = None) -> str:
    server = f"address {quote_excerpt(address)}" if address is not None else f"id {quote_excerpt(id or '')}"
    return f"{server} {NOT_IN_CONFIGURATION}"


def _rolled_back(outcome: Outcome, rollback: Rollback) -> str:
    cause = f"the new configuration had no quorum without {', '.join(rollback['missing_voters'])}"
    if rollback["committed"]:
        return f"membership change rolled back: {cause}. The previous configuration is in effect"
    return (
        f"{_MESSAGES[outcome.reason](outcome)}. The membership change was rolled back because {cause},"
        " but the rollback isn't committed. Check the configuration once there is a leader"
    )


def _last_voter(non_voters: Sequence[tuple[str, str]]) -> str:
    remaining = " ".join(f"{{Nonvoter {id} {address}}}" for id, address in non_voters)
    return f"need at least one voter in configuration: {{[{remaining}]}}"


def _too_old(needed: int, servers: Sequence[str]) -> str:
    outdated = ", ".join(servers)
    return (
        f"request rejected, nothing was changed: it takes peer protocol {needed} on every server to use this feature, "
        f"so upgrade {outdated} first"
    )


def _not_caught_up(empty: bool) -> str:
    if empty:
        return (
            "this server has no data, because it hasn't joined a cluster or its disk was wiped. Use a server that has"
            " the data, or copy that server's data directory"
        )
    return (
        "this server hasn't caught up with a leader, so its state may be missing data that's on its disk. Try again"
        " once it has caught up. To back it up without a leader, stop the server and copy its data directory"
    )


def _transfer_failed(error: str) -> str:
    return f"failed to transfer leadership in 3 attempts. last error: {error}"


def _transfer_timed_out(unknown: bool) -> str:
    return _transfer_failed("leadership transfer timeout") + ("; the target may still take over" if unknown else "")


def _timed_out(unknown: bool) -> str:
    consequence = "the outcome is unknown" if unknown else "nothing was changed"
    return f"timed out waiting for the leader to respond; {consequence}"
