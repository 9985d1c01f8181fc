"""The membership changes that the operator has requested."""

import json
from dataclasses import dataclass, field
from math import inf

from raftsim.bughunt.agent_swarm.oracle.ledger import Version
from raftsim.bughunt.agent_swarm.oracle.reply import Reply
from raftsim.bughunt.agent_swarm.oracle.truth import Call, Truth
from raftsim.raft.config import Server
from raftsim.server.requests import UNKNOWN


@dataclass(slots=True)
class MemberRequest:
    """`removes` and `adds` have IDs and addresses. `settled_at` is when the outcome became known."""

    call: Call
    removes: set[str] = field(default_factory=set)
    adds: set[str] = field(default_factory=set)
    outcome: str = UNKNOWN
    settled_at: float = inf

    def may_remove(self, server: Server, version: Version) -> bool:
        return self._may_cause(version) and not self.removes.isdisjoint((server.id, server.address))

    def may_add(self, server: Server, version: Version) -> bool:
        return self._may_cause(version) and not self.adds.isdisjoint((server.id, server.address))

    def _may_cause(self, version: Version) -> bool:
        return self.call.sent_at <= version.committed_at <= self.settled_at

    def settle(self, reply: Reply, now: float) -> None:
        # The agent's endpoints can return 200 before the change is committed.
        if reply.outcome != UNKNOWN and not reply.path.startswith("/v1/agent/"):
            self.outcome, self.settled_at = reply.outcome, now


def requested_change(truth: Truth, reply: Reply, body: bytes | None) -> MemberRequest | None:
    """Return the change that a request asks for, if any. Call this before sending the request."""
    request = MemberRequest(reply.call)
    match reply.method, reply.path:
        case "DELETE", "/v1/operator/raft/peer":
            request.removes.update(reply.query.values())
        case "PUT", "/v1/agent/force-leave":
            host = reply.query["node"].partition(".")[0]
            request.removes.update(run.identity.server_id for run in truth.runs if run.host == host)
        case "PUT", "/v1/agent/join":
            request.adds.update((reply.query["address"], truth.world.rpc_address(reply.call.via)))
        case "PUT", "/v1/raftsim/members" if body:
            for change in json.loads(body)["changes"]:
                (request.removes if change["op"] == "remove" else request.adds).add(
                    change.get("id") or change["address"]
                )
        case _:
            return None
    return request
