"""Checks what a server reports about itself and about the cluster's health."""

from typing import Final

from raftsim.bughunt.agent_swarm.oracle.http_checks import check_own_view
from raftsim.bughunt.agent_swarm.oracle.reply import Reply
from raftsim.bughunt.agent_swarm.oracle.results import STATUS, TOLERANCE
from raftsim.bughunt.agent_swarm.oracle.server_run import View
from raftsim.bughunt.agent_swarm.oracle.truth import Truth
from raftsim.raft.roles import LEADER

DETECTION_S: Final = 6.0  # for the leader to notice a failure, even if its clock runs at half speed


def check_status(truth: Truth, reply: Reply) -> None:
    status = reply.json()
    call = reply.call
    if "leader" in reply.query:
        committed = max((past.latest.index for ledger in truth.histories(call) for past in ledger.lineage()), default=0)
        if status["role"] != LEADER or status["commit_index"] > committed:
            problem = f"came from a {status['role']} with commit index {status['commit_index']}"
            truth.fail(STATUS, call, f"{problem}, when {committed} entries were committed")
        return
    fields = {name: status[name] for name in ("role", "term", "leader", "commit_index", "applied_index")}
    check_own_view(truth, reply, config_index=status["configuration"]["index"], **fields)
    reported = status["id"], status["cluster_id"], status["history_id"]
    actual = [(run.identity.server_id, run.identity.cluster_id, run.ledger.history_id) for run in truth.receivers(call)]
    if status["last_log_index"] and reported not in actual:
        truth.fail(STATUS, call, f"reported the server, cluster, and history IDs {reported}, but its disk has {actual}")


def check_agent(truth: Truth, reply: Reply) -> None:
    stats = reply.json()["stats"]["raft"]
    check_own_view(truth, reply, **{name: int(stats[name]) for name in ("term", "commit_index", "applied_index")})
    if (stats["state"] == "Leader") not in (view.role == LEADER for view in truth.local_views(reply.call)):
        truth.fail(STATUS, reply.call, f"wrongly reported the state {stats['state']}")


def check_metrics(truth: Truth, reply: Reply) -> None:
    gauges = {gauge["Name"]: gauge["Value"] for gauge in reply.json()["Gauges"]}
    check_own_view(truth, reply, applied_index=gauges["nomad.raft.appliedIndex"])


def check_agent_health(truth: Truth, reply: Reply) -> None:
    is_ok = reply.json()["server"]["ok"]
    if is_ok != (reply.status == 200):
        truth.fail(STATUS, reply.call, f"got a status that contradicts the body: {reply}")
    elif (
        is_ok and not any(view.leader for view in truth.local_views(reply.call)) and not truth.leader_views(reply.call)
    ):
        truth.fail(STATUS, reply.call, "reported a healthy server, although there was no leader")


def check_autopilot_health(truth: Truth, reply: Reply) -> None:
    health = reply.json()
    servers = health["Servers"] or []
    voters = [server for server in servers if server["Voter"]]
    spare_voters = sum(server["Healthy"] for server in voters) - (len(voters) // 2 + 1)
    is_healthy = bool(servers) and all(server["Healthy"] for server in servers)
    # Joint configurations and broken links can lower the tolerance.
    tolerance = max(0, min(spare_voters, health["FailureTolerance"]))
    expected = 200 if is_healthy else 429, is_healthy, tolerance, sorted(server["ID"] for server in voters)
    actual = reply.status, health["Healthy"], health["FailureTolerance"], sorted(health["Voters"] or [])
    if actual != expected:
        problem = f"reported the status, health, tolerance, and voters {actual}, but its servers imply {expected}"
        truth.fail(STATUS, reply.call, problem)
    since_s = reply.call.sent_at - DETECTION_S
    most = max((_spare_voters(truth, view, since_s) for view in truth.leader_views(reply.call)), default=tolerance)
    if tolerance > most:
        truth.fail(TOLERANCE, reply.call, f"reported a tolerance of {tolerance}, but only {most} voters can fail")


def _spare_voters(truth: Truth, leader: View, since_s: float) -> int:
    """Return how many voters could fail, if every server that was heard from since `since_s` is healthy."""
    spare = (
        sum(id == leader.id or truth.deliveries.last_heard(id) >= since_s for id in half) - (len(half) // 2 + 1)
        for half in (leader.config.voters, leader.config.outgoing)
        if half
    )
    return max(0, min(spare, default=0))
