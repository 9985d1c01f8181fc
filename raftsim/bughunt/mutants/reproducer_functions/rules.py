"""Reproducers for the mutants that break one of Raft's rules. The rules report them before they do any harm."""

from raftsim.bughunt.swarm.client_requests import get, put
from raftsim.bughunt.swarm.final_repair import converge, elected
from raftsim.machine.autopilot_config import AutopilotConfig
from raftsim.raft.log import Restored
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.raft.settings import Settings
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.faults.message_match import Match
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import ChangeMembership, RemovePeer, TransferLeadership
from raftsim.sim.world import World
from raftsim.storm.all_rules import enforce_rules
from raftsim.storm.cluster_queries import leading
from raftsim.storm.raft_rules.checked_raft import RaftRules


def servers_restart(seed: int) -> None:
    """Write around a follower's restart, and then around the leader's."""
    world, leader, follower, _ = _start(seed)
    for name in (follower, leader):
        world.crash(name)
        world.run(0.2)
        _write(world, 3)
        world.restart(name)
        converge(world)


def leader_is_deposed(seed: int) -> None:
    """Isolate a leader that has requests in progress. It learns the next term from the replies to its Appends."""
    world, old, *_ = _start(seed, Settings(check_quorum=False))
    world.isolate(old)
    for request in (put("key", "lost"), put("key", "also lost"), get("key")):
        world.submit(old, request)
    world.run_until(lambda: world.leader() != old, 30)
    _write(world, 1)
    world.request(elected(world), TransferLeadership())  # The next leader starts probing at a conflicting entry.
    world.run(0.1)
    appends = world.hold(Match({"append", "heartbeat"}, dst={world.ids[old]}))
    world.heal()
    world.run(0.3)
    appends.drop()
    converge(world)


def messages_are_duplicated(seed: int) -> None:
    """Run a cluster whose network duplicates many messages."""
    world, *_ = _start(seed, network=NetworkModel(duplicate=0.3))
    world.run(0.5)


def follower_loses_entries(seed: int) -> None:
    """Restart a follower from an earlier copy of its disk. It must halt."""
    world, _, follower, _ = _start(seed)
    host = world.hosts[follower]
    stored = host.disk.restored()
    copy = Restored(stored.hard, list(stored.entries), incarnation=stored.incarnation)
    _write(world, 1)
    converge(world)
    world.crash(follower)
    host.wipe(copy)
    world.restart(follower)
    world.run(1)


def founder_is_wiped(seed: int) -> None:
    """Wipe a server of a cluster whose initial configuration doesn't list its disks."""
    world, _, follower, _ = _start(seed, founded=False)
    world.wipe(follower)
    world.restart(follower)
    world.run(1)


def chunk_is_lost(seed: int) -> None:
    """Lose a chunk in the middle of a snapshot."""
    node_settings = NodeSettings(snapshot_threshold_entries=10, trailing_entries=0, snapshot_chunk_bytes=20)
    world, _, follower, _ = _start(seed, node_settings=node_settings)
    world.crash(follower)
    _write(world, 10)
    world.run(1)
    world.restart(follower)
    incoming = world.hosts[follower].node
    assert incoming is not None
    world.run_until(lambda: incoming.raft.incoming is not None and incoming.raft.incoming[1] >= 60, 5)
    chunks = world.hold(Match({"install"}), limit=1)
    world.run(0.05)
    chunks.drop()
    converge(world)


def voters_are_replaced(seed: int) -> None:
    """Add a server, and try to promote it while it's down. Then replace a voter with it, and remove the leader."""
    world, leader, demoted, removed = _start(seed)
    world.add("n4")
    world.crash("n4")
    _change(world, {"n4": LEARNER})
    _change(world, {"n4": VOTER})
    world.restart("n4")
    world.run(1)
    _change(world, {"n4": VOTER, demoted: LEARNER})
    _change(world, {demoted: VOTER, removed: REMOVE})
    _change(world, {leader: REMOVE})


def voter_fails_during_removal(seed: int) -> None:
    """Request a removal whose new quorum needs a voter that's isolated, first before the change and then during it."""
    world, leader, needed, removed = _start(seed)
    world.isolate(needed)
    world.submit(leader, RemovePeer(id=world.ids[removed]))
    world.run(0.2)
    world.heal()
    world.run_until(lambda: not leading(world).open_to_change, 5)
    world.isolate(needed)
    world.run(2)


def leader_loses_new_quorum(seed: int) -> None:
    """Isolate a voter that a removal needs, as soon as the removal starts. Only the invariants are checked."""
    world = World(3, seed=seed, settings=Settings(check_quorum=False))
    leader = elected(world)
    _write(world, 1)
    needed, removed = (name for name in world.names if name != leader)
    world.submit(leader, RemovePeer(id=world.ids[removed]))
    world.run_until(lambda: not leading(world).open_to_change, 5)
    world.isolate(needed)
    world.run(2)


def transfers_fail_and_succeed(seed: int) -> None:
    """Transfer leadership to a voter that's isolated. Then repeat that, and let the voter catch up in the meantime."""
    world, leader, target, _ = _start(seed)
    world.isolate(target)
    _write(world, 1)
    for wait_s in (1.5, 0.1):
        world.submit(leader, TransferLeadership(id=world.ids[target]))
        world.run(wait_s)
    world.heal()
    world.run(1)


def autopilot_replaces_voter(seed: int) -> None:
    """Add a server and kill a voter, while autopilot may promote servers but not remove them."""
    config = AutopilotConfig(server_stabilization_time_ns=3_000_000_000, cleanup_dead_servers=False)
    node_settings = NodeSettings(autopilot=True, dead_after_s=1.0, first_autopilot=config)
    world, _, follower, _ = _start(seed, node_settings=node_settings)
    world.add("n4")
    _change(world, {"n4": LEARNER})
    world.crash(follower)
    world.run(6)


def snapshot_fails(seed: int) -> None:
    """Fail a follower's first snapshot, and write enough for several more."""
    world, _, follower, _ = _start(seed, node_settings=NodeSettings(snapshot_threshold_entries=10))
    world.disk(follower).fail_next_save(lambda: True)
    _write(world, 150)


def appends_are_lost(seed: int) -> None:
    """Write while a follower is isolated, so that the leader gives up on the Appends in flight."""
    world, _, follower, _ = _start(seed)
    world.isolate(follower)
    _write(world, 3)
    world.heal()
    world.run(0.3)
    _write(world, 60)


def _start(
    seed: int,
    settings: Settings | None = None,
    node_settings: NodeSettings | None = None,
    network: NetworkModel | None = None,
    *,
    founded: bool = True,
) -> tuple[World, str, str, str]:
    """Start three servers whose rules are checked. Returns the simulation, the leader, and the followers."""
    rules = RaftRules()
    world = World(
        3,
        seed=seed,
        settings=settings,
        node_settings=node_settings,
        network=network,
        founded=founded,
        raft_factory=rules.raft_factory,
    )
    enforce_rules(world, rules, autopilot=node_settings is not None and node_settings.autopilot)
    rules.on_violation = world.violations.append  # ahead of any invariant
    _write(world, 1)
    world.run(0.3)
    leader = elected(world)
    first, second = (name for name in world.names if name != leader)
    return world, leader, first, second


def _write(world: World, count: int) -> None:
    for number in range(count):
        world.request(elected(world), put(f"key/{number}", f"at {world.now}"))


def _change(world: World, changes: dict[str, str]) -> None:
    request = ChangeMembership(
        tuple((op, world.ids[name], world.hosts[name].info.address) for name, op in changes.items())
    )
    world.request(elected(world), request)
    world.run(0.2)
