"""Reproducers for the autopilot mutants."""

from typing import Final

from raftsim.bughunt.swarm.autopilot_checks import QUORUM_MARGIN
from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected, require
from raftsim.machine.autopilot_config import AutopilotConfig, set_command
from raftsim.raft.settings import Settings
from raftsim.scenario.steps.run_report import LIVENESS
from raftsim.server.autopilot import CHECK_INTERVAL_S
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import OK, Command
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import leading

_AUTOPILOT_ON: Final = NodeSettings(autopilot=True, dead_after_s=5.0)
_REMOVAL_DELAY_S: Final = (
    _AUTOPILOT_ON.dead_after_s + 3 * CHECK_INTERVAL_S
)  # long enough for autopilot to remove a dead server


def one_of_two_dead_servers_returns(seed: int) -> None:
    """Kill two of three servers while the third stays leader, then restart the leader and one of the two."""
    world = World(3, seed=seed, settings=Settings(check_quorum=False), node_settings=_AUTOPILOT_ON)
    leader = elected(world)
    world.run(1)
    dead = [name for name in world.names if name != leader]
    for name in dead:
        world.crash(name)
    world.run(_REMOVAL_DELAY_S)
    world.crash(leader)
    world.restart(leader)
    world.restart(dead[0])
    world.run(5)
    outcome = world.request(elected(world), put("key", "later"))
    require(
        world,
        outcome.kind == OK,
        LIVENESS,
        f"a write failed with two of three servers up ({outcome.kind}): {outcome.reason}",
    )


def servers_crash_one_at_a_time(seed: int) -> None:
    """Kill two of five servers one at a time, with min_quorum set to four."""
    world = World(5, seed=seed, node_settings=_AUTOPILOT_ON)
    config = AutopilotConfig(min_quorum=4)
    assert world.request(elected(world), Command(set_command(config, None))).value["applied"]
    for _ in range(2):
        leader = elected(world)
        world.crash(next(name for name in world.alive if name != leader))
        world.run(_REMOVAL_DELAY_S)
    voter_count = len(leading(world).config.voters)
    require(
        world,
        voter_count >= config.min_quorum,
        QUORUM_MARGIN,
        f"only {voter_count} voters remain, but min_quorum is {config.min_quorum}",
    )
