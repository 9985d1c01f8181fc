"""Put a new cluster into the state that `cluster` describes: its non-voters, its leader, and its down servers."""

from typing import Final

from raftsim.faults.kinds.processes import Crash
from raftsim.raft.roles import LEARNER
from raftsim.scenario.model.conditions import OneLeader
from raftsim.scenario.model.scenario_model import DEFAULT_WITHIN_S, ScenarioCluster
from raftsim.scenario.model.selectors import LEADER, named, union
from raftsim.scenario.steps.inject_and_repair import InjectOutage
from raftsim.scenario.steps.operator_actions import Change, RetryPolicy, Transfer
from raftsim.scenario.steps.run_context import RunContext
from raftsim.scenario.steps.run_report import LIVENESS

MAX_ELECTIONS: Final = 10  # how long to wait for the first leader, in multiples of the maximum election timeout


async def assign_initial_roles(context: RunContext, cluster: ScenarioCluster) -> None:
    """Assign the initial roles. Does nothing if all servers are voters, all are up, and no leader is specified."""
    if not (cluster.non_voters or cluster.leader or cluster.down):
        return
    within_s = max(DEFAULT_WITHIN_S, MAX_ELECTIONS * cluster.settings.election_timeout_max_s)
    if not await context.wait(OneLeader(()).holds, within_s):
        raise context.violated(f"no leader was elected within {context.limit(within_s)}", LIVENESS)
    policy = RetryPolicy(LEADER, within_s, within_s)
    if cluster.non_voters:
        changes = tuple((LEARNER, named(name)) for name in cluster.non_voters)
        await Change(changes, policy, wait=True, text=f"non-voters {', '.join(cluster.non_voters)}").execute(context)
    if cluster.leader:
        await Transfer(named(cluster.leader), policy, wait=True, bind=None).execute(context)
        await context.wait(OneLeader(()).holds, within_s)
    if cluster.down:
        await InjectOutage(Crash, union([named(name) for name in cluster.down])).execute(context)
