"""Situations that random schedules rarely bring about."""

from raftsim.bughunt.swarm.change_faults import start_change
from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.raft.roles import FOLLOWER, LEARNER, REMOVE, VOTER
from raftsim.server.requests import OK, ChangeMembership, Outcome
from raftsim.sim.disk import RECORDS, DiskModel, Form
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import leading


def changes(world: World, **ops: str) -> ChangeMembership:
    """Return a single request for these changes, which are keyed by server name."""
    return ChangeMembership(tuple((op, world.ids[name], world.hosts[name].info.address) for name, op in ops.items()))


def change(world: World, **ops: str) -> Outcome:
    """Ask the leader for these changes."""
    return world.request(world.leader() or "", changes(world, **ops))


def voters(world: World) -> set[str]:
    return {world.name_of(id) for id in leading(world).config.voters}


def followers(world: World) -> list[str]:
    leader = elected(world)
    return [name for name in world.names if name != leader]


def follower(world: World) -> str:
    return next(name for name in world.names if name != world.leader())


def joint_halves_apart(seed: int) -> World:
    """The leader dies in a joint configuration, and the new half is cut off from the old one for a while."""
    world = World(3, seed=seed)
    leader = elected(world)
    for name in ("n4", "n5"):
        world.add(name)
        assert change(world, **{name: LEARNER}).kind == OK
    world.run(2)
    old = [name for name in ("n1", "n2", "n3") if name != leader]
    start_change(world, leader, changes(world, **dict.fromkeys(old, REMOVE), n4=VOTER, n5=VOTER))
    world.partition([[leader, "n4", "n5"]])
    world.run(0.1)
    assert leading(world).config.joint
    world.crash(leader)
    world.run(5)
    return world


def change_by_a_deposed_leader(seed: int) -> World:
    """Isolate a leader as soon as it starts a change, and heal the network once it has been replaced."""
    world = World(3, seed=seed)
    old = elected(world)
    world.run(1)
    gone = next(name for name in world.names if name != old)
    start_change(world, old, changes(world, **{gone: REMOVE}))
    world.isolate(old)
    assert world.run_until(lambda: world.leader() not in {None, old}, 10)
    world.heal()
    world.run(1)
    return world


def disk_of_the_leader_stalls(form: Form = RECORDS) -> World:
    """Stall the leader's disk, and check that the leader steps down and is replaced.

    Otherwise, its heartbeats would prevent elections while nothing could be committed.
    """
    world = World(3, seed=6, disk=DiskModel(form=form))
    old = elected(world)
    assert world.request(old, put("key", "before")).kind == OK
    world.disk(old).stall()
    world.submit(old, put("key", "on its way"))
    assert world.run_until(lambda: world.leader() not in {None, old}, 5), f"{old} still leads"
    status = world.status(old)
    assert status is not None
    assert status["role"] == FOLLOWER
    assert world.request(elected(world), put("key", "of another leader")).kind == OK
    return world
