"""A server that lost its disk and kept its name (B44): its replies do not count until it has caught up."""

from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.server.requests import OK
from raftsim.sim.world import World


def cluster_with_lagging_and_wiped_followers() -> tuple[World, str]:
    """Isolate one of three servers, commit an entry, and then wipe the other follower.

    Returns the world and the leader. The wiped server is up again, and the lagging server is still isolated.
    """
    world = World(3, seed=44, checkers=False)
    leader = elected(world)
    wiped, behind = (name for name in world.names if name != leader)
    world.run(1)
    world.isolate(behind)
    assert world.request(leader, put("key", "acknowledged")).kind == OK
    world.wipe(wiped)
    world.restart(wiped)
    return world, leader


def test_b44_wiped_server_cannot_elect_lagging_server() -> None:
    world, leader = cluster_with_lagging_and_wiped_followers()
    world.crash(leader)
    world.heal()
    world.run(10)
    assert world.leader() is None, "elected without the entry that was acknowledged"


def test_b44_wiped_server_does_not_count_toward_commit() -> None:
    world, leader = cluster_with_lagging_and_wiped_followers()
    pending = world.submit(leader, put("key", "again"))
    world.run(10)
    assert pending.outcome is None or pending.outcome.kind != OK, "acknowledged with one copy that counts"
