"""Which requests change a cluster, and what the log says about them, so that `raftsim record` can reproduce them.

Only the listed fields and parameters are logged, which keeps secrets out of the log.
"""

import base64
import hashlib
import json
import time
from collections.abc import AsyncIterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import TYPE_CHECKING, Any, Final, NamedTuple
from urllib.parse import parse_qsl, unquote, urlencode

from raftsim.base.log_markers import CLOCK_JUMP, IN_ACTION_LOG

if TYPE_CHECKING:
    from raftsim.http.request_response import Upload

MAX_DETAILS_BYTES: Final = 16 << 10
SNAPSHOT: Final = "/v1/operator/snapshot"
ONE_TIME: Final = "/v1/acl/token/onetime"
EXCHANGE: Final = "/v1/acl/token/onetime/exchange"
_WRITES: Final = frozenset({"PUT", "POST", "DELETE"})
_PARAMETERS: Final = ("address", "force", "full", "id", "min_index", "node", "prune", "publish_time")


class Replay(Enum):
    """How a scenario reproduces a request."""

    REQUEST = auto()  # an `operator` step that's sent to the leader
    LOCAL_REQUEST = auto()  # an `operator` step that's sent to the same server
    RAFT = auto()  # a transfer, or the membership change that the servers logged
    RESTORE = auto()
    ONE_TIME = auto()  # an `operator` step with the scenario's own secret for the same token
    FAULT = auto()  # fault steps, unless the action log already has them


class Rule(NamedTuple):
    """`fields` are the body's fields to log. `created` is the response's path to the ID of a new object."""

    replay: Replay
    fields: str = ""
    created: str = ""


_TOKEN: Final = Rule(Replay.REQUEST, "AccessorID Name Type Policies Roles Global ExpirationTTL", "AccessorID")
_ROLE: Final = Rule(Replay.REQUEST, "ID Name Description Policies", "ID")
_NAMESPACE: Final = Rule(Replay.REQUEST, "Name Description Meta")
RULES: Final = {  # by route; as in routes.py, a path with a trailing slash matches its whole subtree
    "/v1/acl/bootstrap": Rule(Replay.REQUEST, created="AccessorID"),
    "/v1/acl/policy/": Rule(Replay.REQUEST, "Name Description Rules JobACL"),
    "/v1/acl/role": _ROLE,
    "/v1/acl/role/": _ROLE,
    "/v1/acl/token": _TOKEN,
    "/v1/acl/token/": _TOKEN,
    # A one-time secret is identified by the token that it stands for.
    ONE_TIME: Rule(Replay.ONE_TIME, created="OneTimeToken.AccessorID"),
    EXCHANGE: Rule(Replay.ONE_TIME, created="Token.AccessorID"),
    "/v1/agent/force-leave": Rule(Replay.LOCAL_REQUEST),
    "/v1/agent/join": Rule(Replay.LOCAL_REQUEST),
    "/v1/namespace": _NAMESPACE,
    "/v1/namespace/": _NAMESPACE,
    "/v1/operator/autopilot/configuration": Rule(
        Replay.REQUEST,
        "CleanupDeadServers LastContactThreshold MaxTrailingLogs MinQuorum ServerStabilizationTime "
        "EnableRedundancyZones DisableUpgradeMigration EnableCustomUpgrades",
    ),
    "/v1/operator/keyring/": Rule(Replay.REQUEST, created="Key.KeyID"),
    "/v1/operator/raft/": Rule(Replay.RAFT),
    "/v1/operator/scheduler/configuration": Rule(
        Replay.REQUEST,
        "SchedulerAlgorithm MemoryOversubscriptionEnabled PauseEvalBroker RejectJobRegistration PreemptionConfig "
        "NodeLimitForFeasibilityChecks",
    ),
    SNAPSHOT: Rule(Replay.RESTORE),
    "/v1/raftsim/compaction": Rule(
        Replay.LOCAL_REQUEST, "snapshot_threshold_entries snapshot_threshold_bytes trailing_entries trailing_bytes"
    ),
    "/v1/raftsim/fault": Rule(Replay.FAULT, "links holds release disk clock apply_s"),
    "/v1/raftsim/fault/link": Rule(Replay.FAULT, "block"),
    "/v1/raftsim/members": Rule(Replay.RAFT),
}
_SUBTREES: Final = tuple(route for route in RULES if route.endswith("/"))


def route_of(method: str, target: str) -> str | None:
    """Return a request's key in RULES if it changes the cluster or saves a snapshot."""
    if method not in _WRITES and not (method == "GET" and target.startswith(SNAPSHOT)):
        return None
    path = unquote(target.partition("?")[0])
    return path if path in RULES else next((route for route in _SUBTREES if path.startswith(route)), None)


@dataclass(slots=True)
class Change:
    """A request in progress. The responder sets the bodies as they become available."""

    route: str
    target: str
    body: bytes = b""
    response: bytes = b""
    upload: Upload | None = None
    _digest: Any = field(default_factory=hashlib.sha256)

    @classmethod
    def of(cls, method: str, target: str, headers: Mapping[str, str]) -> Change | None:
        route = route_of(method, target)
        if route is None or (RULES[route].replay is Replay.FAULT and IN_ACTION_LOG in headers):
            return None
        return cls(route, target)

    async def pieces(self) -> AsyncIterator[bytes]:
        """Yield the upload, and compute the digest that identifies the snapshot."""
        assert self.upload is not None
        async for piece in self.upload.pieces():
            self._digest.update(piece)
            yield piece

    def logged_target(self, status: int) -> str:
        if status >= 300 and self.route.startswith("/v1/acl/"):
            return self.route  # The user may have passed a secret in place of an ID.
        path, _, query = self.target.partition("?")
        parameters = [pair for pair in parse_qsl(query, keep_blank_values=True) if pair[0] in _PARAMETERS]
        return f"{path}?{urlencode(parameters)}" if parameters else path

    def details(self, status: int, headers: Mapping[str, str]) -> str:
        """Return one line of JSON, given the response's status and headers."""
        if status >= 300:
            is_unknown = status >= 500 and headers.get("X-Raft-Outcome") == "unknown"
            return json.dumps({"unknown": True} if is_unknown else {})
        text = json.dumps(self._effect(headers), separators=(",", ":"))
        return text if len(text) <= MAX_DETAILS_BYTES else json.dumps({"too_large": True})

    def _effect(self, headers: Mapping[str, str]) -> dict[str, Any]:
        if self.route == SNAPSHOT:
            return {"digest": headers.get("Digest") or f"sha-256={base64.b64encode(self._digest.digest()).decode()}"}
        rule, response = RULES[self.route], _decoded(self.response)
        if response is False or _at(response, "Updated") is False or _at(response, "num_joined") == 0:
            return {"unchanged": True}
        effect: dict[str, Any] = {}
        if rule.fields and isinstance(body := _decoded(self.body), dict):
            names = {name.lower(): name for name in rule.fields.split()}
            effect["send"] = {names[key.lower()]: value for key, value in body.items() if key.lower() in names}
        if rule.created and (created := _at(response, rule.created)):
            effect["id"] = created
        if rule.replay is Replay.FAULT:
            effect["now_s"] = time.monotonic()  # The body's times are readings of this clock.
        if CLOCK_JUMP in headers:
            effect["jump_s"] = float(headers[CLOCK_JUMP])
        return effect


def _decoded(body: bytes) -> Any:
    with suppress(ValueError, RecursionError):  # Like the handlers, ignore anything after the first value.
        return json.JSONDecoder().raw_decode(body.decode(errors="replace").lstrip())[0]
    return None


def _at(value: Any, path: str) -> Any:
    for key in path.split("."):
        value = value.get(key) if isinstance(value, dict) else None
    return value
