"""Lifecycle mutants: an agent mishandles a bootstrap, a join, a forced recovery, or a backup."""

from math import inf
from typing import Any, Final

from raftsim.bughunt.mutants.mutant import edit, in_agent_tier, load, mutant, replace

SOURCE: Final = "raftsim before 0.4.0"
JOINING_SOURCE: Final = "raftsim 0.5.0"
DEFAULTS_SOURCE: Final = "raftsim 0.6.0"


@in_agent_tier("rebuilds:client_outlives_rebuild")
@mutant("B75", "a rebuilt cluster reuses session IDs", source=SOURCE, needs=("wipe",), failed_check="expectation")
def session_id_from_index() -> None:
    """A session's ID is the log index of its registration, and clients keep their sessions after a rebuild.

    An old client and a new client can then share an ID. One gets the other's cached result, so its write is
    acknowledged but never stored.
    """
    replace(load("server.request_router"), "bind_registration", lambda registration, *_: registration)
    edit(
        load("client.server_choice:Connections"),
        "send",
        ("within_history not in", "isinstance(request, Query) and within_history not in"),
    )


@in_agent_tier("rebuilds:restore_after_rebuild")
@mutant("B75", "indexes go backward after a restore", source=SOURCE, needs=("wipe",), failed_check="expectation")
def restore_reuses_indexes() -> None:
    """A restore ignores the index at which its archive was saved.

    A rebuilt cluster therefore issues indexes and fencing tokens that are lower than those in the archive.
    """
    edit(load("machine.continuity:WithContinuity"), "replace", ("max(self.offset, min_index - index)", "self.offset"))


@in_agent_tier("rebuilds:backup_without_leader")
@mutant("B75", "a restarted server saves an empty backup", source=SOURCE, needs=("crash",), failed_check="expectation")
def backup_before_catch_up() -> None:
    """A server serves stale reads and backups before it has applied its log again.

    After a restart without a leader, a backup succeeds but lacks everything since the server's last snapshot.
    """
    replace(
        load("server.read_requests:ReadRequests"),
        "_can_serve",
        lambda reads, _, applied: applied > 0 or reads._raft.snapshot is None,
    )
    edit(load("server.read_requests:ReadRequests"), "_run_query", ("request.stale and", "False and"))


@in_agent_tier("rebuilds:old_server_returns")
@mutant(
    "B76",
    "a server from before a recovery is accepted",
    source=SOURCE,
    needs=("crash", "peers.json"),
    failed_check="expectation",
)
def recovery_accepts_old_servers() -> None:
    """Servers don't check whether a peer took part in a recovery with peers.json.

    An old server that returns becomes a member, although its log may have other entries with the same index and term.
    """
    same_history = "theirs.id == ours.id"
    edit(
        load("server.history"),
        "peer_conflict",
        (same_history, f"{same_history} or theirs.recoveries or ours.recoveries"),
    )


@in_agent_tier("rebuilds:replacements_join_configured_cluster")
@mutant(
    "B76",
    "a replacement server writes the original first entry",
    source=SOURCE,
    needs=("wipe", "peers.json"),
    failed_check="log matching",
)
def replacement_writes_first_entry() -> None:
    """With a configured cluster ID, an empty server starts its log with the initial servers from its settings.

    A recovery rewrites the survivor's first entry. Both entries have term 0, so replication can't tell them apart.
    """
    plan = "self._bootstrap_settings.plan if self._config.cluster_id else None"
    edit(load("agent.agent:Agent"), "_create_new_member", ("decision.first", f"decision.first or ({plan})"))


@in_agent_tier("joins:initial_servers_wiped")
@mutant(
    "B76",
    "a configured cluster ID skips discovery",
    source=SOURCE,
    needs=("wipe", "membership"),
    failed_check="expectation",
)
def configured_id_skips_discovery() -> None:
    """An empty server whose settings have the cluster ID and the initial servers doesn't look for a running cluster.

    If all initial servers are wiped, they confirm each other and regain their votes without their data.
    """
    bootstrap = "if startup.action is Action.BOOTSTRAP:"
    shortcut = (
        "if config.cluster_id and settings.plan is not None:\n"
        "        return self._create_new_member(Decision(config.cluster_id, History(config.cluster_id), settings.plan))"
    )
    edit(load("agent.agent:Agent"), "_start_empty", (bootstrap, f"{shortcut}\n    {bootstrap}"))


@in_agent_tier("joins:sole_initial_server_wiped")
@mutant(
    "B76",
    "a sole initial server doesn't look for its cluster",
    source=SOURCE,
    needs=("wipe", "membership"),
    failed_check="service",
)
def sole_server_skips_search() -> None:
    """An empty server with `bootstrap_expect = 1` bootstraps immediately, even if `retry_join` lists running members.

    Wiping the first server of a cluster that has grown therefore creates a second cluster without any data.
    """
    edit(load("agent.startup"), "decide_startup", ("Action.SEARCH if contacts or settings.wait_s else ", ""))


@in_agent_tier("swarm_plans:first_server_wiped")
@mutant(
    "B76",
    "a sole initial server doesn't listen for its cluster",
    source=DEFAULTS_SOURCE,
    needs=("wipe", "membership"),
    failed_check="single bootstrap",
)
def sole_server_doesnt_listen() -> None:
    """An empty server with `bootstrap_expect = 1` and no join list bootstraps before its cluster's members can dial it.

    It then acknowledges writes in a second cluster, and denies that the earlier ones exist.
    """
    edit(load("agent.startup"), "decide_startup", (" or settings.wait_s", ""))


@in_agent_tier("swarm_plans:recovery_after_writes")
@mutant(
    "B75",
    "a recovery reissues indexes",
    source=DEFAULTS_SOURCE,
    needs=("wipe", "peers.json"),
    failed_check="fresh indexes",
)
def recovery_reuses_indexes() -> None:
    """A cluster that's recovered with peers.json continues at the survivor's last index.

    It issues the fencing tokens of the lost writes again, and a check-and-set can match a value that it never read.
    """
    replace(load("server.fresh_indexes:FreshIndexes"), "is_due", lambda _: False)


@in_agent_tier("swarm_plans:rebuild_from_old_backup")
@mutant(
    "B75",
    "a restore reissues the indexes after its backup",
    source=DEFAULTS_SOURCE,
    needs=("wipe",),
    failed_check="fresh indexes",
)
def restore_continues_at_backup() -> None:
    """A rebuilt cluster continues at its backup's index, although the old cluster issued later ones.

    The next lock holder gets a lower fencing token than an earlier holder.
    """
    replace(load("server.fresh_indexes:FreshIndexes"), "precede_restore", lambda *_: None)


@in_agent_tier("swarm_plans:leader_removed_under_load")
@mutant(
    "B83",
    "a removed leader keeps the writes that were forwarded to it",
    source=DEFAULTS_SOURCE,
    needs=("membership",),
    failed_check="smooth handover",
)
def removed_leader_keeps_writes() -> None:
    """A leader that removes itself holds new writes for the next leader, which never contacts it.

    The followers that forwarded those writes give up, and report an unknown outcome.
    """
    replace(load("server.request_router:RequestRouter"), "_pass_on_waiting", lambda *_: None)


@in_agent_tier("rebuilds:replacements_join")
@mutant(
    "B77",
    "a running cluster must have the configured initial servers",
    source=SOURCE,
    needs=("wipe", "peers.json"),
    failed_check="service",
)
def join_compares_initial_servers() -> None:
    """An empty server rejects a running cluster whose first entry differs from the initial servers in its settings.

    Replacements can't join after a recovery, and neither can new servers with a larger `bootstrap_expect`.
    """
    edit(
        load("server.planned_discovery:PlannedDiscovery"),
        "_ineligible_reason",
        ("view.stage not in (LEADERLESS, LED) and ", ""),
        ("super()", "super(PlannedDiscovery, self)"),  # The patched method is compiled outside its class.
    )


@in_agent_tier("joins:move_during_bootstrap")
@mutant("B77", "a server that moves is counted twice", source=SOURCE, needs=("new address",), failed_check="service")
def moved_server_counted_twice() -> None:
    """Discovery never forgets an address at which it has met a server.

    If that server restarts at another address before the bootstrap, the others find too many servers and keep waiting.
    """
    edit(load("server.discovery:Discovery"), "unreachable", ("del self._views[address]", "pass"))


@in_agent_tier("joins:seed_server_wiped")
@mutant("B77", "a wiped seed server never rejoins", source=SOURCE, needs=("wipe",), failed_check="service")
def wiped_seed_never_joins() -> None:
    """An empty server only asks the servers in its `retry_join` to add it.

    A seed server lists no others. In Raft protocol 3, it has a new ID after a wipe, so it never becomes a member again.
    """
    edit(load("agent.joining:Joining"), "start", ("set(found) - join_list", "()"))


@in_agent_tier("joins:follower_replaced")
@mutant("B77", "a replaced server is listed twice", source=SOURCE, needs=("wipe",), failed_check="expectation")
def replaced_server_listed_twice() -> None:
    """The member list keeps a former member even if another server has taken its name.

    In Raft protocol 3, a wiped server has a new ID, so it's listed as both alive and left.
    """
    edit(load("server.failure_detector:FailureDetector"), "members", (" or other.info.name in names_in_use", ""))


@in_agent_tier("joins:bootstrap_through_serf_ports")
@mutant("B77", "a bootstrap waits for the retry interval", source=SOURCE, needs=(), failed_check="service")
def bootstrap_waits_for_retry() -> None:
    """A query from a new server doesn't make a waiting server try its missing addresses again.

    A query doesn't identify its sender's Serf port, so a Nomad-style `retry_join` takes a whole retry interval.
    """
    edit(load("network.discovery_port:DiscoveryPort"), "_round", (" or self._retry_early", ""))


@in_agent_tier("swarm_plans:server_added_after_address_reuse")
@mutant(
    "B82",
    "an old configuration captures a stranger",
    source=JOINING_SOURCE,
    needs=("membership",),
    failed_check="strangers stay out",
)
def any_dial_invites() -> None:
    """An empty server joins the cluster of any member that dials it.

    A member that replays the log dials the addresses of removed servers, which may belong to another cluster by then.
    """
    edit(load("network.live_server"), "_invitation", ("not is_member", "False"))


@in_agent_tier("swarm_plans:stall_during_disk_replacement")
@mutant(
    "B83",
    "a server stays out after its join is rolled back",
    source=JOINING_SOURCE,
    needs=("wipe", "disk stall"),
    failed_check="convergence",
)
def rollback_ends_joining() -> None:
    """A server that loses its membership without a removal record assumes that an operator removed it.

    A rollback leaves no record, so the server never asks to join again.
    """
    node_class = load("server.node:Node")
    turn = node_class.turn

    def turn_and_guess(node: Any) -> None:
        turn(node)
        raft = node.raft
        is_member = raft.config.address(raft.id) is not None
        if is_member != getattr(node, "was_member", False):
            node.was_member = is_member
            node.standing._refused_at = -inf if is_member or raft.config.removal(raft.id) else inf

    replace(node_class, "turn", turn_and_guess)


@in_agent_tier("joins:removal_behind_a_balancer")
@mutant(
    "B83",
    "a load balancer's address ends rejoining",
    source=JOINING_SOURCE,
    needs=("crash", "membership"),
    failed_check="service",
)
def balancer_ends_joining() -> None:
    """A server stops asking to join once the only address in its `retry_join` has led to itself.

    A load balancer's address sometimes does that. The server then stays out after autopilot has removed it.
    """
    joining = load("agent.joining:Joining")
    is_self = "other.info.id == self._live.node.id:"
    edit(joining, "_is_elsewhere", (is_self, f"{is_self}\n        self._gave_up = len(self._config.retry_join) == 1"))
    edit(joining, "_ask", ("standing.may_ask", "standing.may_ask and not getattr(self, '_gave_up', False)"))
