"""Brings a new cluster into the state that `cluster` describes: non-voters, the leader, and servers that are down."""

from __future__ import annotations

from typing import Final

from raftsim.raft.change_ops import LEARNER
from raftsim.scenario.model.conditions import OneLeader
from raftsim.scenario.model.scenario_model import Cluster
from raftsim.scenario.model.selectors import LEADER, named, union
from raftsim.scenario.steps.basic_actions import Crash
from raftsim.scenario.steps.operator_actions import Change, RetryPolicy, Transfer
from raftsim.scenario.steps.run_context import DEFAULT_WITHIN_S, RunContext
from raftsim.scenario.steps.run_report import LIVENESS

ELECTIONS: Final = 10  # the first leader is elected within so many of the longest election timeouts


async def give_roles(context: RunContext, cluster: Cluster) -> None:
    """Does nothing for a cluster in which all servers are voters and up, and any of them may lead."""
    if not (cluster.non_voters or cluster.leader or cluster.down):
        return
    within_s = max(DEFAULT_WITHIN_S, ELECTIONS * cluster.settings.election_timeout_max_s)
    if not await context.wait(OneLeader(()).holds, within_s):
        raise context.violated(f"no leader was elected within {within_s:g} s", LIVENESS)
    policy = RetryPolicy(LEADER, within_s, within_s)
    if cluster.non_voters:
        changes = tuple((LEARNER, named(name)) for name in cluster.non_voters)
        await Change(changes, policy, wait=True, text=f"non-voters {', '.join(cluster.non_voters)}").take(context)
    if cluster.leader:
        await Transfer(named(cluster.leader), policy, wait=True, bind=None).take(context)
        await context.wait(OneLeader(()).holds, within_s)
    if cluster.down:
        await Crash(union([named(name) for name in cluster.down]), bind=None).take(context)
