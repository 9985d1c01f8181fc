"""Predict raftsim's catch-up time by running a case in the simulator, with the same settings as the live servers."""

from benchmarks.catch_up.case import SNAPSHOT, Case, compaction_policy
from benchmarks.systems import START_TIMEOUT_S, BenchmarkError
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.machine.variable_commands import put_command
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import OK, Command
from raftsim.server.status_types import ServerStatus
from raftsim.sim.world import World

_LOOPBACK = NetworkModel(Uniform(0.0001, 0.0002), fifo=True)
_QUEUE_BYTES = 1 << 30  # TCP makes a sender wait instead of dropping its messages.
_POLL_S = 0.01


def predict_s(case: Case) -> float | None:
    """Return the virtual time that the follower needs to catch up, or None if it times out."""
    node_settings = NodeSettings(**compaction_policy(case.snapshot_threshold))
    world = World(3, node_settings=node_settings, network=_LOOPBACK, checkers=False)
    leader = elected(world)
    follower, other = (name for name in world.names if name != leader)
    _put(world, leader, "first")
    world.crash(follower)  # Unlike a simulated partition, this closes its connections as the relay does.
    _write_missing_values(world, leader, case)

    delay = Uniform(case.delay_s, case.delay_s)
    slow = NetworkModel(delay, fifo=True, bytes_per_s=case.bytes_per_s, queue_bytes=_QUEUE_BYTES)
    for peer in (leader, other):
        world.link(peer, follower, slow)
        world.link(follower, peer, NetworkModel(delay, fifo=True))
    last_index = _status(world, leader)["applied_index"]
    started = world.now
    world.restart(follower)
    while _status(world, follower)["applied_index"] < last_index:
        if world.now - started > case.timeout_s:
            return None
        world.run(_POLL_S)
    return world.now - started


def _write_missing_values(world: World, leader: str, case: Case) -> None:
    for number in range(case.writes):
        _put(world, leader, f"bench/{number}", case.value(number))
    if case.method == SNAPSHOT:
        for _ in range(_status(world, leader)["applied_index"], case.snapshot_threshold + 1):
            _put(world, leader, "padding")
        if not world.run_until(lambda: _status(world, leader)["snapshot_index"] > 0, START_TIMEOUT_S):
            raise BenchmarkError("the simulated leader didn't take a snapshot")
    _put(world, leader, "last")


def _put(world: World, leader: str, key: str, value: str = "-") -> None:
    outcome = world.request(leader, Command(put_command("default", key, {"value": value}, None, 0)))
    if outcome.kind != OK:
        raise BenchmarkError(f"can't write {key} in the simulator: {outcome}")


def _status(world: World, name: str) -> ServerStatus:
    status = world.status(name)
    assert status is not None, name
    return status
