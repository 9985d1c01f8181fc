"""A reproducer for the mutants that confuse a candidate's old disk with its replacement."""

from typing import Final

from raftsim.bughunt.mutants.reproducer_functions.cluster_setup import write
from raftsim.bughunt.swarm.final_repair import converge, elected, require
from raftsim.raft.log import Restored
from raftsim.raft.roles import LEARNER, VOTER
from raftsim.raft.settings import Settings
from raftsim.scenario.steps.run_report import LIVENESS
from raftsim.server.faults.message_match import Match
from raftsim.server.requests import ChangeMembership
from raftsim.sim.world import World

SETTINGS: Final = Settings(pre_vote=False, stickiness=False, fast_failover=False)
ROUND_TRIP_S: Final = 0.03  # enough for a request, its reply, and their syncs
RECONNECT_S: Final = 0.25  # enough for a restarted server to connect, but too short for a voter to time out


def both_disks_campaign(seed: int) -> None:
    """Elect a server's new disk. Then let its old disk campaign in the same term, and receive copies of the votes."""
    world = World(4, seed=seed, settings=SETTINGS)
    write(world)
    converge(world)
    leader = elected(world)
    candidate, *voters = (name for name in world.names if name != leader)
    old_disk = _replace_disk(world, leader, candidate)

    # The voters don't get the promotion, so the old disk's log is as up to date as theirs.
    world.hold(Match({"append"}, dst={world.ids[name] for name in voters}))
    world.submit(leader, _change(world, candidate, VOTER))
    world.run(ROUND_TRIP_S)
    world.crash(leader)

    votes = world.hold(Match({"vote-reply"}), limit=len(voters))
    _time_out(world, candidate)
    votes.duplicate()
    world.run(ROUND_TRIP_S)
    require(world, world.leader() == candidate, LIVENESS, f"the new disk of {candidate} wasn't elected")

    world.crash(candidate)
    world.hosts[candidate].wipe(old_disk)
    world.restart(candidate)
    world.run(RECONNECT_S)
    new_votes = world.hold(Match({"vote-reply"}))  # Rejections would end the campaign before the copies arrive.
    _time_out(world, candidate)
    votes.deliver()
    new_votes.deliver()
    world.run(ROUND_TRIP_S)


def _replace_disk(world: World, leader: str, name: str) -> Restored:
    """Demote a server, and let it catch up on a new disk. Returns the old disk's contents.

    The old disk doesn't record that the demotion is committed, so it will still campaign.
    """
    world.request(leader, _change(world, name, LEARNER))
    world.run(ROUND_TRIP_S)
    stored = world.hosts[name].disk.restored()
    old_disk = Restored(stored.hard, list(stored.entries), incarnation=stored.incarnation)
    world.wipe(name)
    world.restart(name)
    world.run(2)
    return old_disk


def _change(world: World, name: str, operation: str) -> ChangeMembership:
    return ChangeMembership(((operation, world.ids[name], world.hosts[name].info.address),))


def _time_out(world: World, name: str) -> None:
    world.set_clock(name, jump_s=SETTINGS.election_timeout_max_s)
    world.run(ROUND_TRIP_S)
