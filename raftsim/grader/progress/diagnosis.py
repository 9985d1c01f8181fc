"""Find what blocks a cluster that has missed a deadline."""

from typing import Final

from raftsim.check.violation import Violation
from raftsim.grader.invariants.rules import CATCH_UP, SERVICE
from raftsim.grader.loading.state_facts import COMMIT, LOG, ROLE, TERM
from raftsim.grader.progress.blockage import Blockage, Cause
from raftsim.grader.progress.blocked_election import election_blockage
from raftsim.grader.progress.blocked_leader import command_blockage, commit_blockage, follower_blockage
from raftsim.grader.progress.cluster_state import ClusterState

UNSTABLE_ELECTIONS: Final = 3  # the number of recent elections at which leadership is considered unstable


def diagnose(state: ClusterState, violation: Violation) -> Blockage | None:
    """Return the blockage behind a liveness violation, or None if the exposed state doesn't show one."""
    if violation.invariant not in (SERVICE, CATCH_UP) or not {TERM, ROLE} <= state.facts or not state.running:
        return None
    if state.recent_elections >= UNSTABLE_ELECTIONS:
        newest = max(state.running, key=lambda server: server.term)
        return Blockage(Cause.LEADERS_DEPOSED, "elections succeed, but each new leader is soon deposed", newest.name)
    leader = state.leader
    if leader is None:
        return election_blockage(state)
    blockage = None
    if {LOG, COMMIT} <= state.facts:
        if violation.invariant == CATCH_UP and violation.node != leader.name:
            return follower_blockage(state, leader, state.servers[violation.node])
        blockage = commit_blockage(state, leader)
    # A leader that can't commit may reject commands as backpressure, which isn't the cause.
    if blockage is None and violation.invariant == SERVICE and leader.rejects_commands:
        return command_blockage(leader)
    return blockage
