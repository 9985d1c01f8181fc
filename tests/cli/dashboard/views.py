"""Builds the dashboard's view of a made-up cluster."""

from collections.abc import Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any

from raftsim.agent.process import DEAD, PAUSED, RUNNING
from raftsim.cli.dashboard.cluster_view import ClusterView, build_view
from raftsim.faults.kinds.links import Isolate
from raftsim.local_cluster.cluster_spec import ClusterSpec, NodePlan, make_plan
from raftsim.local_cluster.cluster_status import NodeStatus
from raftsim.local_cluster.injected_fault import InjectedFault
from raftsim.local_cluster.link_fault_groups import group_link_faults
from raftsim.local_cluster.product_node import Member
from raftsim.ops.why.simulated import SimulatedMonitor
from raftsim.ops.why.verdict import Verdict
from raftsim.server.requests import RemovePeer
from raftsim.sim.world import World


@cache  # Each new plan reserves free ports.
def _plans(count: int) -> tuple[NodePlan, ...]:
    return make_plan(ClusterSpec(nodes=count), Path()).nodes


def view_of(
    roles: str,
    *,
    isolated: str = "",
    removed: str = "",
    cursor: str = "",
    other_faults: Sequence[InjectedFault] = (),
    previous: Any = None,
) -> ClusterView:
    """`roles` has a word for each server: a role, "stale" for the previous term's leader, or a process state."""
    words = roles.split()
    plans = _plans(len(words))
    leader_id = plans[words.index("leader")].id if "leader" in words else None
    statuses = []
    for plan, word in zip(plans, words, strict=True):
        role, term, commit = ("leader", 1, 4) if word == "stale" else (word, 2, 7)
        raft: Any = {"role": role, "term": term, "commit_index": commit, "last_log_index": commit + 1}
        raft["leader"] = {"stale": plan.id, "pre-candidate": None}.get(word, leader_id)
        raft["id"] = plan.id
        process = word if word in (DEAD, PAUSED) else RUNNING
        is_silent = process != RUNNING or word == "unreachable"
        statuses.append(NodeStatus(plan.name, 1, process, "", "", None if is_silent else raft))
    names = [plan.name for plan in plans]
    cuts = {(src, dst): "cut" for src in names for dst in names if src != dst and isolated in (src, dst)}
    members = [Member(plan.id, plan.rpc_address, voter=True) for plan in plans if plan.name != removed]
    faults = [*([InjectedFault("isolate", ((isolated,),))] if isolated else []), *other_faults]
    view = build_view(plans, statuses, members, group_link_faults(cuts, names), faults, previous)
    return replace(view, cursor=cursor, verdict=_verdict(tuple(words), isolated, removed))


@cache
def _verdict(words: tuple[str, ...], isolated: str, removed: str) -> Verdict | None:
    """Return the verdict on a simulated cluster in the same state, in which a leader may have another name."""
    world, monitor = World(len(words), seed=1), SimulatedMonitor(interval_s=0)
    world.run(2)
    if removed:
        world.request(world.leader(), RemovePeer(id=world.ids[removed]))
    for name, word in zip(world.names, words, strict=True):
        if word == DEAD:
            world.crash(name)
        elif word == PAUSED:
            world.pause(name)
    if isolated:
        world.faults.inject(Isolate(isolated))
    for _ in range(8):
        world.run(0.5)
        monitor.observe(world)
    return monitor.latest()
