"""Planted bugs of the autopilot: it removes servers that the cluster needs."""

from __future__ import annotations

from typing import Final

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_trap
from raftsim.bughunt.swarm.final_repair import demand, elected, leading, put
from raftsim.machine.replicated_config import AutopilotConfig, set_command
from raftsim.raft import membership
from raftsim.raft.settings import Settings
from raftsim.scenario.steps.run_report import LIVENESS
from raftsim.server import autopilot
from raftsim.server.autopilot import EVERY_S
from raftsim.server.ports import NodeSettings
from raftsim.server.requests import OK, Command
from raftsim.sim.world import World

# Traps for bugs of the autopilot, as functions that run a simulation.

QUORUM_MARGIN: Final = "quorum margin"  # invariant: the autopilot keeps min_quorum voters

_ACTS: Final = NodeSettings(autopilot=True, dead_after_s=5.0)
_SEEN_S: Final = _ACTS.dead_after_s + 3 * EVERY_S  # the autopilot removes a dead server within this time


def one_of_two_dead_comes_back(seed: int) -> None:
    """Two of three servers crash and stay down, while the third goes on leading. Then it restarts with one of them."""
    world = World(3, seed=seed, settings=Settings(check_quorum=False), node_settings=_ACTS)
    leader = elected(world)
    world.run(1)
    dead = [name for name in world.names if name != leader]
    for name in dead:
        world.crash(name)
    world.run(_SEEN_S)
    world.crash(leader)
    world.restart(leader)
    world.restart(dead[0])
    world.run(5)
    written = world.ask(elected(world), put("key", "later"))
    demand(world, written.kind == OK, LIVENESS, f"two of three take no write: {written.kind}, {written.reason}")


def servers_die_one_by_one(seed: int) -> None:
    """Two of five servers crash, one after the other. The operator has set min_quorum to four."""
    world = World(5, seed=seed, node_settings=_ACTS)
    least = AutopilotConfig(min_quorum=4)
    assert world.ask(elected(world), Command(set_command(least, None))).value["applied"]
    for _ in range(2):
        leader = elected(world)
        world.crash(next(name for name in world.alive if name != leader))
        world.run(_SEEN_S)
    kept = len(leading(world).config.voters)
    demand(world, kept >= least.min_quorum, QUORUM_MARGIN, f"{kept} voters are left of {least.min_quorum} to be kept")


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
    edit(autopilot, "_still_needed", ("rest < config.min_quorum", "False"))
