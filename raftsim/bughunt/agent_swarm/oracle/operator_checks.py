"""Checks reads and changes of the membership and the leader.

As in Nomad, a read returns the configuration that's in effect on the leader, which may not be committed yet.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Final

from raftsim.bughunt.agent_swarm.oracle.ledger import Version
from raftsim.bughunt.agent_swarm.oracle.reply import Reply
from raftsim.bughunt.agent_swarm.oracle.results import MEMBERSHIP
from raftsim.bughunt.agent_swarm.oracle.server_run import View
from raftsim.bughunt.agent_swarm.oracle.truth import Truth
from raftsim.raft.config import Config
from raftsim.raft.roles import LEADER

_INTRODUCTION_S: Final = 3.0  # Servers that have been in contact for this long know each other's names.


def check_configuration(truth: Truth, reply: Reply) -> None:
    truth.results.count("configuration read")
    document = reply.json()
    servers = document["Servers"] or []
    members = [(server["ID"], server["Address"], server["Voter"], server["Leader"]) for server in servers]
    _require(truth, reply, (document["Index"], members), lambda view: (view.config_index, _members(view)))
    for server in servers:
        if (server["Node"], server["RaftProtocol"]) not in _descriptions(truth, reply, server["ID"], server["Address"]):
            truth.fail(MEMBERSHIP, reply.call, f"returned the wrong name or protocol in {server}")


def _descriptions(truth: Truth, reply: Reply, id: str, address: str) -> list[tuple[str, object]]:
    """Return the names and protocols that a member may be listed with."""
    call = reply.call
    # A server can be added before it has started with its ID.
    hosts = [run.host for run in truth.runs if run.identity.server_id == id] or truth.world.names
    known: list[tuple[str, object]] = [(f"{host}.global", 2 if id == address else "3") for host in hosts]
    views = truth.local_views(call) if call.stale else truth.leader_views(call)
    responders = {view.id for view in views}
    runs = [run for run in truth.receivers(replace(call, via="")) if run.identity.server_id in responders]
    start = call.sent_at - _INTRODUCTION_S
    has_met = all(run.started_at < start for run in runs) and all(
        truth.were_in_contact(responder, id, start, call.sent_at) for responder in responders
    )
    return known if has_met else [*known, ("(unknown)", "unknown")]


def check_members(truth: Truth, reply: Reply) -> None:
    def expected(view: View) -> object:
        return view.config_index, view.config_index <= view.commit_index, _members(view)

    document = reply.json()
    members = [(server["id"], server["address"], server["voter"], server["leader"]) for server in document["servers"]]
    _require(truth, reply, (document["index"], document["committed"], members), expected)


def check_leader(truth: Truth, reply: Reply) -> None:
    _require(truth, reply, reply.json(), lambda view: view.config.address(view.leader or "") or "")


def check_peers(truth: Truth, reply: Reply) -> None:
    _require(truth, reply, reply.json(), lambda view: [server.address for server in view.config.servers])


def check_removal(truth: Truth, reply: Reply) -> None:
    def removes_target(version: Version) -> bool:
        target = _target(version.previous.config, reply)
        return target not in ("", *version.config.members()) and version.committed_at >= reply.call.sent_at

    truth.results.count("removal checked")
    if not truth.find(reply.call, removes_target):
        truth.fail(MEMBERSHIP, reply.call, "succeeded, but no removal of that peer was committed during the request")


def check_not_found(truth: Truth, reply: Reply) -> None:
    if not truth.find(reply.call, lambda version: not _target(version.config, reply)):
        truth.fail(MEMBERSHIP, reply.call, "didn't find the peer, which was a member throughout the request")


def check_transfer(truth: Truth, reply: Reply) -> None:
    """A transfer succeeds once the old leader has stepped down, even if the target then loses the election."""
    truth.results.count("transfer checked")
    document = reply.json()
    old, new = document["From"], document["To"]
    is_target = reply.query.get("id") == new["ID"] or reply.query.get("address") == new["Address"]
    views = [view for view in _views_during(truth, reply) if view.id == old["ID"]]
    terms = [view.term for view in views if view.role == LEADER]
    if not is_target or not terms or document["Noop"] != (old == new):
        truth.fail(MEMBERSHIP, reply.call, f"returned the wrong servers: {document}")
    elif old != new and all(view.term <= min(terms) for view in views):
        truth.fail(MEMBERSHIP, reply.call, f"succeeded, but {old['ID']} didn't step down")


def check_rejected_transfer(truth: Truth, reply: Reply) -> None:
    """No fault makes a member an invalid target. Even a deposed leader may respond, from its own configuration."""
    leaders = [view for view in _views_during(truth, reply) if view.role == LEADER]
    if leaders and all(_target(view.config, reply) for view in leaders):
        truth.fail(MEMBERSHIP, reply.call, f"rejected a target that was a member throughout the request: {reply}")


def _views_during(truth: Truth, reply: Reply) -> list[View]:
    runs = truth.receivers(replace(reply.call, via=""))
    return [view for run in runs for view in run.views_since(reply.call.sent_at)]


def _require(truth: Truth, reply: Reply, actual: object, expected: Callable[[View], object]) -> None:
    call = reply.call
    views = truth.local_views(call) if call.stale else truth.leader_views(call)
    if actual not in map(expected, views):
        reason = f"it should be {expected(views[-1])!r}" if views else "there was no current leader"
        truth.fail(MEMBERSHIP, call, f"returned {actual!r}, but {reason}")


def _members(view: View) -> list[tuple[str, str, bool, bool]]:
    config = view.config
    return [(peer.id, peer.address, peer.id in config.voters, peer.id == view.leader) for peer in config.servers]


def _target(config: Config, reply: Reply) -> str:
    """Return the ID of the oldest member that matches a request, or "". Several members can have one address."""
    id, address = reply.query.get("id"), reply.query.get("address")
    return next((peer.id for peer in config.servers if peer.id == id or peer.address == address), "")
