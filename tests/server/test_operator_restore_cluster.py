"""Tests that an operator restore is atomic and identical on every server, despite crashes and leader changes."""

import math
from random import Random

import pytest

from raftsim.bughunt.swarm.client_requests import get, put
from raftsim.bughunt.swarm.final_repair import elected, heal_and_verify
from raftsim.machine.sessions import UNKNOWN_SESSION, register_command, session_command
from raftsim.machine.variable_commands import put_command
from raftsim.raft.roles import LEARNER
from raftsim.server import operator_restore
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import INVALID, OK, REFUSED, UNKNOWN, Command, Query, ReadState
from raftsim.sim.simulation import PendingOutcome
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import converged, leading, members
from tests.sim.scenes import change

KEYS = 40
END = 2  # the first byte of the last step


@pytest.fixture(autouse=True)
def _small_parts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Use small parts, so that a restore takes a few seconds on a slow network."""
    monkeypatch.setattr(operator_restore, "PART_BYTES", 60)


def archive() -> list[bytes]:
    """Return the state of another cluster, whose log is much longer than the target cluster's."""
    world = World(1)
    leader = elected(world)
    for number in range(KEYS):
        assert world.request(leader, put(f"k{number}", "restored")).kind == OK
    for number in range(200):
        assert world.request(leader, put("k0", f"{number}")).kind == OK
    assert world.request(leader, Command(register_command(0))).kind == OK
    return list(world.request(leader, ReadState()).value.parts)


def state_of(world: World, name: str) -> list[bytes]:
    node = world.hosts[name].node
    assert node is not None
    return list(node.router._machine.snapshot())


def states(world: World) -> set[bytes]:
    """Return the states of all members once they agree."""
    assert world.run_until(lambda: converged(world), 20)
    return {b"".join(state_of(world, name)) for name in members(world)}


def values(world: World) -> dict[str, str]:
    """Return the values by path, as the leader's clients read them."""
    found = world.request(elected(world), Query(("list", "default", "")))
    assert found.kind == OK
    paths = [each["Path"] for each in found.value["variables"]]
    return {path: world.request(elected(world), get(path)).value["variable"]["Items"]["value"] for path in paths}


def finish(world: World, restoring: PendingOutcome) -> str:
    """Wait for a restore to finish and return its outcome."""
    assert world.run_until(lambda: restoring.outcome is not None, 120)
    assert restoring.outcome is not None
    return restoring.outcome.kind


def part_number(restoring: PendingOutcome) -> int:
    """Return the number of the part that the restore has reached."""
    return int.from_bytes(restoring.request.data[9:13], "big")  # type: ignore[union-attr]


def step_kind(restoring: PendingOutcome) -> int:
    return restoring.request.data[0]  # type: ignore[union-attr]


@pytest.mark.parametrize("asked", ["the leader", "a follower"])
def test_restore_reaches_all_servers(asked: str) -> None:
    world = World(3, seed=3)
    leader = elected(world)
    for path in ("k1", "gone"):
        assert world.request(leader, put(path, "before")).kind == OK
    name = leader if asked == "the leader" else next(other for other in world.names if other != leader)
    restoring = world.restore(name, archive())
    world.run(0.05)
    during = world.submit(leader, put("k2", "during"))  # written to the state that will be replaced
    assert finish(world, restoring) == OK
    assert during.outcome is not None
    assert during.outcome.kind == OK
    assert len(states(world)) == 1
    found = values(world)
    assert found == {"k0": "199"} | {f"k{number}": "restored" for number in range(1, KEYS)}
    heal_and_verify(world)


def test_snapshot_of_any_server_can_be_restored_in_another_cluster() -> None:
    world = World(3, seed=8)
    leader = elected(world)
    assert world.request(leader, put("k1", "mine")).kind == OK
    follower = next(name for name in world.names if name != leader)
    taken = world.request(follower, ReadState()).value
    assert len(taken.meta.config.servers) == 3
    other = World(1, seed=9)
    assert finish(other, other.restore(elected(other), taken.parts)) == OK
    assert values(other) == {"k1": "mine"}
    heal_and_verify(other)


def test_every_variable_gets_the_index_of_the_restore() -> None:
    world = World(3, seed=4)
    restoring = world.restore(elected(world), archive())
    assert finish(world, restoring) == OK
    assert restoring.outcome is not None
    index = restoring.outcome.value["index"] + world.status(elected(world))["index_offset"]
    found = world.request(elected(world), Query(("list", "default", "")))
    assert {each["ModifyIndex"] for each in found.value["variables"]} == {found.value["index"]} == {index}
    assert world.request(elected(world), put("k1", "later")).value["index"] > index


def test_restore_wakes_blocking_queries() -> None:
    world = World(3, seed=5)
    leader = elected(world)
    before = world.request(leader, put("k1", "before")).value["index"]
    waiting = [world.submit(leader, Query(("get", "default", path), after=before, wait_s=60)) for path in ("k1", "no")]
    world.run(1)
    assert [each.outcome for each in waiting] == [None, None]
    restoring = world.restore(leader, archive())
    assert finish(world, restoring) == OK
    assert restoring.outcome is not None
    index = restoring.outcome.value["index"] + world.status(leader)["index_offset"]
    assert [each.outcome and each.outcome.value["index"] for each in waiting] == [index] * 2


def test_restore_invalidates_sessions() -> None:
    """No server could know whether the restored state has already applied a command that is sent again."""
    world = World(3, seed=6)
    leader = elected(world)
    session = world.request(leader, Command(register_command(0))).value["value"]
    write = Command(session_command(session, 1, put_command("default", "mine", {"value": "x"}, None, 0)))
    assert world.request(leader, write).value["outcome"] == "ok"
    assert finish(world, world.restore(leader, archive())) == OK
    assert world.request(leader, write).value == {"outcome": "refused", "reason": UNKNOWN_SESSION}
    assert "mine" not in values(world)


def test_invalid_state_changes_nothing_and_stops_no_server() -> None:
    world = World(3, seed=7)
    leader = elected(world)
    assert world.request(leader, put("k1", "before")).kind == OK
    for bad in ([b"junk" * 50], [], archive()[:-1], [*archive(), b"more"]):
        restoring = world.restore(leader, bad)
        assert finish(world, restoring) == REFUSED
        assert restoring.outcome is not None
        assert restoring.outcome.reason == INVALID
        assert restoring.outcome.detail.startswith("invalid state for this state machine: ")
    assert len(world.alive) == 3
    assert values(world) == {"k1": "before"}


def test_new_server_gets_the_restored_state_by_snapshot() -> None:
    world = World(3, seed=8, node_settings=NodeSettings(snapshot_threshold_entries=10, trailing_entries=5))
    restoring = world.restore(elected(world), archive())
    assert finish(world, restoring) == OK
    world.run(1)
    assert restoring.outcome is not None
    assert leading(world).log.base_index == restoring.outcome.value["index"]  # the parts are gone
    world.add("n4")
    assert change(world, n4=LEARNER).kind == OK
    assert len(states(world)) == 1


@pytest.mark.parametrize("crash", [0, 3, 20])
def test_new_leader_continues_a_restore(crash: int) -> None:
    world = World(3, seed=9)
    leader = elected(world)
    name = next(other for other in world.names if other != leader)
    restoring = world.restore(name, archive())
    assert world.run_until(lambda: part_number(restoring) >= crash, 20)
    world.crash(leader)
    assert finish(world, restoring) == OK
    world.restart(leader)
    assert len(states(world)) == 1
    assert len(values(world)) == KEYS


def test_crash_of_coordinating_server_cancels_restore() -> None:
    world = World(3, seed=10)
    leader = elected(world)
    assert world.request(leader, put("k1", "before")).kind == OK
    name = next(other for other in world.names if other != leader)
    restoring = world.restore(name, archive())
    assert world.run_until(lambda: part_number(restoring) >= 10, 20)
    world.crash(name)
    assert finish(world, restoring) == REFUSED
    world.restart(name)
    assert values(world) == {"k1": "before"}
    assert finish(world, world.restore(name, archive())) == OK  # parts of the old restore do not disturb a new one
    assert len(values(world)) == KEYS
    heal_and_verify(world)


@pytest.mark.parametrize("lost", ["request", "response"])
def test_crash_at_the_last_step_leaves_the_outcome_unknown(lost: str) -> None:
    world = World(3, seed=11)
    leader = elected(world)
    assert world.request(leader, put("k1", "before")).kind == OK
    name = next(other for other in world.names if other != leader)
    restoring = world.restore(name, archive())
    assert world.run_until(lambda: step_kind(restoring) == END, 20)
    world.cut(*((name, leader) if lost == "request" else (leader, name)))
    world.run(0.1)
    world.crash(name)
    assert finish(world, restoring) == UNKNOWN
    heal_and_verify(world)
    assert len(states(world)) == 1
    assert (values(world)["k1"] == "before") is (lost == "request")


def test_restore_is_atomic_under_random_faults() -> None:
    """Under random faults, a restore takes effect completely or not at all, and its outcome is accurate."""
    state = archive()
    assert {restore_under_faults(seed, state) for seed in range(25)} == {OK, REFUSED, UNKNOWN}


def restore_under_faults(seed: int, state: list[bytes]) -> str:
    rng = Random(f"{seed}/storm")
    settings = NodeSettings(snapshot_threshold_entries=7, trailing_entries=2, leader_wait_s=1.5)
    world = World(3, seed=seed, node_settings=settings)
    assert world.request(elected(world), put("mark", "before")).kind == OK
    restoring = world.restore(rng.choice(world.names), state)
    aim = rng.choice([rng.randrange(len(state[-1]) // operator_restore.PART_BYTES), math.inf])  # or the last step
    world.run_until(lambda: part_number(restoring) >= aim or step_kind(restoring) == END, 30)
    while restoring.outcome is None:
        world.run(rng.choice([0.0005, 0.002, 0.3]))
        name = rng.choice(world.names)
        if name not in world.alive:
            world.restart(name)
        elif rng.random() < 0.4:
            world.crash(name)
        elif rng.random() < 0.5:
            world.isolate(name)
        else:
            world.heal()
    heal_and_verify(world)
    assert len(states(world)) == 1
    happened = len(values(world)) >= KEYS
    assert happened is not (values(world).get("mark") == "before"), "the restore was only partly applied"
    assert restoring.outcome.kind == UNKNOWN or (restoring.outcome.kind == OK) is happened
    return restoring.outcome.kind
