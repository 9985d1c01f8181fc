"""Autopilot mutants, which promote or remove servers when they shouldn't."""

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_reproducer
from raftsim.bughunt.mutants.reproducer_functions.autopilot import (
    one_of_two_dead_servers_returns,
    servers_crash_one_at_a_time,
)
from raftsim.bughunt.mutants.reproducer_functions.rules import autopilot_replaces_voter
from raftsim.raft import membership
from raftsim.server import membership_planner
from raftsim.storm.raft_rules.rule import LEADER_RULES


@with_reproducer(one_of_two_dead_servers_returns)
@mutant("B65", "autopilot removes a server when most servers are dead", needs=("crash",), failed_check="convergence")
def dead_majority_removed() -> None:
    """Autopilot removes a dead server even though most of the other servers are also dead.

    The new configuration takes effect immediately but can't be committed. When the removed server comes back, it's no
    longer a voter, so the surviving servers still aren't a majority of the remaining members.

    Source: Raft section 6; consul#4017 and #8118, raft-autopilot#55
    """
    replace(membership_planner, "_quorum_at_risk", lambda _: "")
    # The implementations that had this bug don't have raftsim's other safeguards.
    replace(membership_planner, "_quorum_blocker", lambda *_: "")
    replace(membership, "_check_quorum", lambda *_: None)
    replace(membership, "roll_back_change", lambda *_: None)


@with_reproducer(servers_crash_one_at_a_time)
@mutant("B65", "autopilot shrinks the cluster below its minimum size", needs=("crash",), failed_check="quorum margin")
def min_quorum_ignored() -> None:
    """Autopilot ignores the minimum cluster size that the operator configured.

    As servers fail one at a time, autopilot removes each of them as long as the survivors still form a majority, and
    the cluster shrinks below the minimum. When the failed servers come back, they're no longer voters.

    Source: Nomad's MinQuorum; consul#5922
    """
    edit(membership_planner, "_removal_blocker", ("remaining < autopilot.min_quorum", "False"))


@with_reproducer(autopilot_replaces_voter)
@mutant("B94", "autopilot promotes a server that isn't stable yet", needs=("membership",), failed_check=LEADER_RULES)
def stabilization_skipped() -> None:
    """Autopilot promotes a non-voter as soon as it's healthy.

    A server that keeps failing then becomes part of the quorum.

    Source: Nomad's ServerStabilizationTime
    """
    edit(membership_planner, "_promotion_blocker", ("record.stable_s < required_s", "False"))


@with_reproducer(autopilot_replaces_voter)
@mutant("B65", "autopilot removes a server although cleanup is off", needs=("crash",), failed_check=LEADER_RULES)
def cleanup_setting_ignored() -> None:
    """Autopilot removes dead servers even if the operator has turned that off.

    A server that's down for maintenance loses its vote.

    Source: Nomad's CleanupDeadServers
    """
    edit(membership_planner, "_removal_blocker", ("not autopilot.cleanup_dead_servers", "False"))
