"""Checks what all HTTP responses have in common: errors, headers, and access control."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Final

from raftsim.bughunt.agent_swarm.oracle.reply import Reply
from raftsim.bughunt.agent_swarm.oracle.results import ACCESS, RESPONSES, STATUS
from raftsim.bughunt.agent_swarm.oracle.truth import Call, Truth
from raftsim.server.requests import OK, REFUSED, UNKNOWN

# The manual's errors with status 500, and the X-Raft-Outcome headers that each may have. The first match applies.
_ERRORS: Final = (
    (r"No cluster leader|Not ready to serve consistent reads|failed to get conn: ", (REFUSED,)),
    (r"this server (hasn't caught up|has no data|has no leader)|.*nothing was changed", (REFUSED,)),
    (r".* was not found in the Raft configuration|need at least one voter", (REFUSED,)),
    (r".*(the outcome is unknown|the target may still take over|rolled back)", (UNKNOWN,)),
    (r"failed to transfer leadership", (REFUSED,)),
    (r"leadership lost while committing log|EOF|raft is already shutdown", (REFUSED, UNKNOWN)),
    (r"failed to restore from snapshot: |variable doesn't (exist|hold a lock)", (None,)),
)
_DISK_ERROR: Final = re.compile(r"(Raft error when taking snapshot|failed to restore from snapshot): .*\[Errno ")
_PROTECTED: Final = (
    "/v1/var/",
    "/v1/operator/",
    "/v1/raftsim/members",
    "/v1/agent/self",
    "/v1/agent/members",
    "/v1/event/",
)
_LOCAL: Final = ("/v1/agent/", "/v1/event/")
# A server may still count an abandoned request's connection, along with as many idle ones.
_FEW_REQUESTS: Final = 50


def outcome_of(reply: Reply) -> str:
    return OK if reply.status < 300 else reply.headers.get("X-Raft-Outcome", REFUSED)


@contextmanager
def parsing(truth: Truth, reply: Reply) -> Iterator[None]:
    """Report a violation if the block can't find a documented field or header in `reply`."""
    try:
        yield
    except (KeyError, TypeError, ValueError) as error:
        truth.fail(RESPONSES, reply.call, f"got a malformed response ({error!r}): {reply}")


def expect_status(truth: Truth, reply: Reply, *statuses: int) -> bool:
    """Return whether a valid request got one of `statuses`. Anything else must be a network, cluster, or ACL error."""
    if reply.status not in (*statuses, 0, 403, 408, 429, 500):
        truth.fail(RESPONSES, reply.call, f"got an unexpected response: {reply}")
    return reply.status in statuses


def check_response(truth: Truth, reply: Reply, *, has_acls: bool) -> None:
    if reply.status >= 500 and reply.path != "/v1/agent/health" and not is_disk_error(truth, reply):
        _check_error(truth, reply)
    is_limited = reply.status == 429 and reply.path != "/v1/operator/autopilot/health"
    is_turned_away = is_limited and "server is busy" not in reply.text
    has_few_connections = truth.peak_unanswered[reply.call.user] < _FEW_REQUESTS
    is_transfer_limit = not is_turned_away and reply.path == "/v1/operator/snapshot"
    if is_limited and has_few_connections and not is_transfer_limit:
        truth.fail(RESPONSES, reply.call, f"hit a limit, although it has few connections: {reply}")
    if reply.status != 408 and not is_turned_away:
        _check_headers(truth, reply)
    if has_acls:
        _check_access(truth, reply)
    elif reply.status == 403:
        truth.fail(ACCESS, reply.call, "was denied, although ACLs are disabled")


def is_disk_error(truth: Truth, reply: Reply) -> bool:
    """Return whether a disk fault kept the server from using an archive's temporary file."""
    return reply.call.via in truth.faulty_disks and _DISK_ERROR.match(reply.text) is not None


def _check_error(truth: Truth, reply: Reply) -> None:
    message = reply.text.removeprefix("rpc error: ")
    outcomes = next((outcomes for pattern, outcomes in _ERRORS if re.match(pattern, message)), ())
    # Only a restore has steps that are harmless even if their outcome is unknown.
    if reply.path != "/v1/operator/snapshot" and message.startswith(("leadership lost", "EOF")):
        outcomes = (UNKNOWN,)
    outcome = reply.headers.get("X-Raft-Outcome")
    if reply.status != 500 or outcome not in outcomes:
        truth.fail(RESPONSES, reply.call, f"got an undocumented error with the outcome {outcome}: {reply}")


def _check_headers(truth: Truth, reply: Reply) -> None:
    call, headers = reply.call, reply.headers
    if (headers["Raftsim"], headers["Server"]) != ("1", "raftsim"):
        truth.fail(RESPONSES, call, "got a response that doesn't identify the server as raftsim")
    check_own_view(truth, reply, term=int(headers["X-Raft-Term"]), commit_index=int(headers["X-Raft-Commit-Index"]))
    if reply.method == "GET" and reply.path.startswith("/v1/var") and reply.status in (200, 404):
        known_leader = {"true": True, "false": False}[headers["X-Nomad-Knownleader"]]
        contact_ms = int(headers["X-Nomad-Lastcontact"])
        if call.stale:
            is_right = any((view.leader is not None) == known_leader for view in truth.local_views(call))
        else:
            is_right = known_leader and contact_ms == 0
        if not is_right:
            truth.fail(STATUS, call, f"wrongly reported Knownleader={known_leader} and Lastcontact={contact_ms}")


def check_own_view(truth: Truth, reply: Reply, **reported: object) -> None:
    """Check that each of the `reported` fields of a View had that value on the server during the request."""
    views = truth.local_views(reply.call)
    for name, value in reported.items():
        actual = list(dict.fromkeys(getattr(view, name) for view in views))
        if value not in actual:
            truth.fail(STATUS, reply.call, f"reported {name} {value!r}, but the server's was one of {actual}")


def _check_access(truth: Truth, reply: Reply) -> None:
    """Only management tokens are valid here, because users never send a request that a policy allows."""
    local_call = replace(reply.call, stale=True)
    oldest = truth.applied_before_restart(reply.call)

    def validities(call: Call) -> Iterator[bool]:
        return (reply.token in version.state.secrets for version in truth.versions(call) if version.index >= oldest)

    if reply.status == 403:
        truth.results.count("access denied")
        was_empty = not oldest and not all(view.applied_index for view in truth.local_views(reply.call))
        if all(validities(local_call)) and not (was_empty and _works_during_outage(reply)):
            truth.fail(ACCESS, reply.call, "was denied, although its token was valid")
    elif _reveals_data(reply):
        call = local_call if reply.path.startswith(_LOCAL) else reply.call
        if not (any(validities(call)) or _may_trust_log(truth, reply)):
            truth.fail(ACCESS, reply.call, f"was served without a valid token: {reply}")


def _works_during_outage(reply: Reply) -> bool:
    is_stale_configuration = reply.call.stale and reply.path == "/v1/operator/raft/configuration"
    return is_stale_configuration or reply.path in ("/v1/agent/self", "/v1/agent/members")


def _may_trust_log(truth: Truth, reply: Reply) -> bool:
    """Return whether a server without a leader may have accepted a token whose creation isn't committed."""
    if not reply.token or not _works_during_outage(reply):
        return False
    had_no_leader = any(view.leader is None for view in truth.local_views(reply.call))
    return had_no_leader and any(run.has_uncommitted(reply.token.encode()) for run in truth.receivers(reply.call))


def _reveals_data(reply: Reply) -> bool:
    if reply.path == "/v1/vars":
        return reply.status == 200 and bool(reply.json())
    was_handled = reply.status in (200, 204, 404, 409) or b"was not found in the Raft configuration" in reply.body
    return was_handled and reply.path.startswith(_PROTECTED)
