"""Define the permissions that endpoints require of an ACL token. `routes.py` assigns a requirement to each route."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from typing import Final

from raftsim.http.go_json import decode_body
from raftsim.http.params import namespace
from raftsim.http.request_response import (
    HttpRequest,
)
from raftsim.machine.acl_machine import ANONYMOUS
from raftsim.machine.acl_permissions import Access
from raftsim.machine.acl_policy import (
    DESTROY,
    KEYRING_DELETE,
    KEYRING_READ,
    KEYRING_ROTATE,
    LICENSE_READ,
    READ,
    SNAPSHOT_SAVE,
    WRITE,
)
from raftsim.machine.base import Slices

SELF: Final = "self"

AccessCheck = Callable[[Access, HttpRequest], bool | Slices[bool]]

DENIED: Final = (403, "Permission denied")
_MALFORMED_JWT: Final = "failed to parse signed token: malformed token"
_EXPIRED: Final = "ACL token expired"
_AGENT_SELF_ERROR: Final = (500, f"ACL token not found or invalid workload identity: {_MALFORMED_JWT}")


@dataclass(frozen=True, slots=True)
class Requirement:
    """The authorization rules for an endpoint.

    `allows` decides whether a token may make the request. If it's None, no token is needed. With `first`, the token is
    checked before anything else in the request. With `open_while_empty`, a server that has no data needs no token,
    because it can't know any. With `during_outage`, a server without a leader checks the token of a local request
    against its log. That can miss the last changes before a crash, so it's only for the reads that describe the
    servers, and for a join.

    `malformed` and `expired` are the status code and error message to return for a malformed or expired token.
    """

    allows: AccessCheck | None
    first: bool = False
    open_while_empty: bool = False
    during_outage: bool = False
    malformed: tuple[int, str] = DENIED
    expired: tuple[int, str] = DENIED


def by_method(otherwise: AccessCheck, **methods: AccessCheck) -> Requirement:
    """Return a requirement that uses a separate check for each of `methods`, and `otherwise` for any other method."""

    def allows(access: Access, request: HttpRequest) -> bool | Slices[bool]:
        check = methods.get(request.method, otherwise)
        return check(access, request)

    return Requirement(allows)


def _management(access: Access, _: HttpRequest) -> bool:
    return access.management


def _anyone(_: Access, __: HttpRequest) -> bool:
    return True


def _agent(level: str) -> AccessCheck:
    return lambda access, _: access.agent(level)


def _operator(level: str) -> AccessCheck:
    return lambda access, _: access.operator(level)


def _node_read(access: Access, _: HttpRequest) -> bool:
    return access.node(READ)


def _capability(name: str) -> AccessCheck:
    return lambda access, _: access.operator_capability(name)


def _own_token(access: Access, request: HttpRequest) -> bool:
    accessor = request.path.removeprefix("/v1/acl/token/")
    return access.management or (accessor != "" and accessor == access.accessor)


def _own_policy(access: Access, request: HttpRequest) -> bool:
    """Return whether the token may read the requested policy.

    Besides its own policies, any token may read `self`, which lists those policies, and the anonymous policy, which
    applies to requests without a token.
    """
    name = request.path.removeprefix("/v1/acl/policy/")
    return access.management or name in (SELF, ANONYMOUS) or name in access.policies


def _variable(capability: str) -> AccessCheck:
    """Return a check for `capability` on the requested variable.

    For writes, the namespace in the body takes precedence over the one in the query string.
    """

    def allows(access: Access, request: HttpRequest) -> Slices[bool]:
        variable_namespace = namespace(request.query)
        if request.method in ("PUT", "POST"):
            variable_namespace = (
                decode_body(request, "structs.VariableDecrypted").get("namespace") or variable_namespace
            )
        return access.variable(variable_namespace, request.path.removeprefix("/v1/var/"), capability)

    return allows


def _namespace(access: Access, request: HttpRequest) -> Slices[bool]:
    return access.any_variable(request.path.removeprefix("/v1/namespace/"))


def _events(access: Access, request: HttpRequest) -> Slices[bool]:
    """Return whether the token may read every requested topic. Subscribing to `*` requires a management token."""
    topics = [topic.partition(":")[0] for topic in request.query.get("topic", ["*"])]
    allowed: Mapping[str, bool] = {
        "Node": access.node(READ),
        "Operator": access.operator(READ),
        "Variable": (yield from access.any_variable(namespace(request.query))),
    }
    return access.management or all(allowed.get(topic, False) for topic in topics)


NO_TOKEN: Final = Requirement(None)
# Accepts requests with any valid token or no token. The endpoint returns only what the caller is allowed to see.
ANY_TOKEN: Final = Requirement(_anyone)
MANAGEMENT_ONLY: Final = Requirement(_management)
OWN_ROLE: Final = by_method(_management, GET=_anyone)  # a token can read its own roles
OWN_POLICY: Final = by_method(_management, GET=_own_policy)
OWN_TOKEN: Final = Requirement(by_method(_management, GET=_own_token).allows, malformed=(500, _MALFORMED_JWT))
TOKEN_SELF: Final = Requirement(_anyone, malformed=(500, _MALFORMED_JWT), expired=(500, _EXPIRED))
AGENT: Final = by_method(_agent(WRITE), GET=_agent(READ))
AGENT_READ: Final = Requirement(_agent(READ))
AGENT_SELF: Final = Requirement(_agent(READ), during_outage=True, malformed=_AGENT_SELF_ERROR)
MEMBERS: Final = Requirement(_node_read, during_outage=True)
RAFT: Final = Requirement(_management, during_outage=True)
FORCE_LEAVE: Final = Requirement(_agent(WRITE), first=True, malformed=(403, _MALFORMED_JWT), expired=(403, _EXPIRED))
# A join may be the only way for a server to reach a leader.
JOIN: Final = replace(FORCE_LEAVE, open_while_empty=True, during_outage=True)
NODE_READ: Final = Requirement(_node_read)
OPERATOR: Final = by_method(_operator(WRITE), GET=_operator(READ))
FAULTS: Final = Requirement(_operator(WRITE), first=True)
SNAPSHOT: Final = by_method(_management, GET=_capability(SNAPSHOT_SAVE))
KEYRING: Final = by_method(
    _capability(KEYRING_ROTATE), GET=_capability(KEYRING_READ), DELETE=_capability(KEYRING_DELETE)
)
LICENSE: Final = by_method(_operator(WRITE), GET=_capability(LICENSE_READ))
EVENTS: Final = Requirement(_events)
NAMESPACE: Final = by_method(_management, GET=_namespace)
VARIABLE: Final = by_method(_variable(WRITE), GET=_variable(READ), DELETE=_variable(DESTROY))
