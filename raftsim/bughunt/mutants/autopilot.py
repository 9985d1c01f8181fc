"""Planted bugs of the autopilot: it removes servers that the cluster needs."""

from __future__ import annotations

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_trap
from raftsim.bughunt.mutants.trap_functions.autopilot import one_of_two_dead_comes_back, servers_die_one_by_one
from raftsim.raft import membership
from raftsim.server import autopilot


@with_trap(one_of_two_dead_comes_back)
@mutant("B65", "more servers removed than the quorum can bear", needs=("crash",), judge="convergence")
def dead_majority_removed() -> None:
    """The autopilot removes a dead server although most of the other servers are dead, too. The new configuration
    applies at once, but it cannot be committed. When the removed server comes back, it has no vote, and the live
    servers are still no majority of the remaining members.

    Source: Raft section 6; consul#4017 and #8118, raft-autopilot#55
    """
    replace(autopilot, "_quorum_at_risk", lambda _: "")
    # The implementations that had this bug lack raftsim's two other safeguards.
    replace(membership, "_check_quorum", lambda *_: None)
    replace(membership, "roll_back_change", lambda *_: None)


@with_trap(servers_die_one_by_one)
@mutant("B65", "servers removed below the least number", needs=("crash",), judge="quorum margin")
def min_quorum_ignored() -> None:
    """Servers die one after the other, and the autopilot removes each while the remaining ones are still a majority.
    The cluster shrinks below the size that its operator set as the minimum. When the dead servers come back, they have
    no vote.

    Source: Nomad's MinQuorum; consul#5922
    """
    edit(autopilot, "_removal_blocker", ("remaining < config.min_quorum", "False"))
