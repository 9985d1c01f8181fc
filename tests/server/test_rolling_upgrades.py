"""Tests of mixed-version clusters. New commands wait for the last upgrade, and downgrading is then impossible."""

from collections.abc import Iterable

import pytest

from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected, heal_and_verify
from raftsim.machine.acl_commands import delete_policies_command, if_unchanged_command
from raftsim.machine.base import CONTINUITY_SINCE, leasing, run_to_completion
from raftsim.machine.continuity import WithContinuity, prepare_restore_command
from raftsim.machine.sessions import register_command
from raftsim.machine.standard import standard_machine
from raftsim.machine.variable_commands import LOCKS_SINCE, acquire_command, release_command
from raftsim.server.node_settings import NodeSettings
from raftsim.server.peer_messages import OLDEST_PROTOCOL, PEER_PROTOCOL, Known, PeerInfo
from raftsim.server.requests import INVALID, OK, REFUSED, TOO_OLD, Command, Outcome, RenewLock, Request, RestoreStep
from raftsim.server.rolling_upgrades import NewerState, OldProtocolMachine, UpgradeGate, as_read_by
from raftsim.sim.world import World
from tests.server.harness import Recorder, Station, follower_of_b, leader_of_three

ACQUIRE = Command(acquire_command("default", "job", None, 0, "one", 10**10, 10**10))
RELEASE = Command(release_command("default", "job", 0, "one"))


def restart(world: World, name: str, speaks: int) -> None:
    if name in world.alive:
        world.stop(name)
    world.set_peer_protocol(name, speaks)
    world.restart(name)
    elected(world)
    world.run(1.0)


def behind(outcome: Outcome, needed: int = LOCKS_SINCE) -> Iterable[str]:
    assert (outcome.kind, outcome.reason) == (REFUSED, TOO_OLD)
    assert outcome.detail["needed"] == needed
    names: Iterable[str] = outcome.detail["servers"]
    return names


def test_lock_is_refused_by_every_server_until_all_are_upgraded() -> None:
    world = World(3, seed=1, peer_protocol=OLDEST_PROTOCOL)
    elected(world)
    for name in world.names:
        for asked in world.names:
            assert behind(world.request(asked, ACQUIRE))
            assert behind(world.request(asked, RenewLock("default", "job", "one")))
        assert world.request(name, put("app", name)).kind == OK  # commands that all versions know still work
        restart(world, name, PEER_PROTOCOL)
    assert world.request("n1", ACQUIRE).value["result"] == "ok"
    heal_and_verify(world)


def test_unknown_server_is_treated_as_old() -> None:
    world = World(3, seed=2, down=["n3"], peer_protocol=PEER_PROTOCOL)
    assert behind(world.request(elected(world), ACQUIRE)) == [world.ids["n3"]]
    world.restart("n3")
    world.run(1.0)
    assert world.request(elected(world), ACQUIRE).value["result"] == "ok"
    # A client with a lock can release it, even if a server is away.
    world.crash("n3")
    restart(world, elected(world), PEER_PROTOCOL)
    assert world.request(elected(world), RELEASE).value["result"] == "ok"


def test_upgraded_cluster_grants_locks_after_a_restart_without_one_member() -> None:
    world = World(3, seed=2)
    assert world.request(elected(world), Command(register_command(0))).kind == OK
    for name in world.names:
        world.crash(name)
    world.restart("n1")
    restart(world, "n2", PEER_PROTOCOL)
    assert world.request(elected(world), ACQUIRE).value["result"] == "ok"


def test_lock_does_not_let_newer_commands_through() -> None:
    world = World(3, seed=6, peer_protocol=LOCKS_SINCE)
    restart(world, "n2", PEER_PROTOCOL)
    change = Command(if_unchanged_command(1, delete_policies_command(["p"])))
    for _ in range(2):
        for name in world.names:
            assert "n2.global" not in behind(world.request(name, change), 8)
        assert world.request("n1", ACQUIRE).value["result"] == "ok"
    restart(world, "n1", PEER_PROTOCOL)
    restart(world, "n3", PEER_PROTOCOL)
    assert world.request("n1", change).kind == OK


def test_old_server_stops_at_unsupported_entry() -> None:
    world = World(3, seed=3)
    leader = elected(world)
    assert world.request(leader, ACQUIRE).kind == OK
    follower = next(name for name in world.names if name != leader)
    restart(world, follower, OLDEST_PROTOCOL)
    assert "index 3 requires peer protocol 7" in world.hosts[follower].halted
    restart(world, follower, PEER_PROTOCOL)
    heal_and_verify(world)


def test_old_server_stops_at_unsupported_snapshot() -> None:
    world = World(3, seed=4, node_settings=NodeSettings(snapshot_threshold_entries=5, trailing_entries=0))
    leader = elected(world)
    assert world.request(leader, ACQUIRE).kind == OK
    for number in range(10):
        assert world.request(leader, put("app", str(number))).kind == OK
    world.run(1.0)
    follower = next(name for name in world.names if name != leader)
    restart(world, follower, OLDEST_PROTOCOL)
    assert world.hosts[follower].halted.startswith("the state in the snapshot requires peer protocol 7")


def test_restore_is_refused_during_an_upgrade() -> None:
    world = World(3, seed=5)
    restart(world, "n2", OLDEST_PROTOCOL)
    handle = world.restore(elected(world), [b"whatever it is"])
    assert world.run_until(lambda: handle.outcome is not None, 5.0)
    assert handle.outcome is not None
    assert list(behind(handle.outcome, CONTINUITY_SINCE)) == ["n2.global"]
    restart(world, "n2", PEER_PROTOCOL)
    handle = world.restore(elected(world), [b"whatever it is"])
    assert world.run_until(lambda: handle.outcome is not None, 5.0)
    assert handle.outcome is not None
    assert handle.outcome.reason == INVALID


def peer(id: str, peer_protocol: int) -> PeerInfo:
    return PeerInfo(id, f"{id}.global", id, 3, peer_protocol=peer_protocol)


def blockers(station: Station, request: Request, protocols: dict[str, int], *, locked: bool = False) -> list[str]:
    """Return the servers that keep `station` from accepting the request, given the peer protocols that it knows."""
    machine = standard_machine()
    if locked:
        machine.apply(2, ACQUIRE.data)
    known = {id: Known(peer(id, protocol)) for id, protocol in protocols.items()}
    refusal = UpgradeGate(station.node.raft, WithContinuity(machine, None), leasing(machine), known).refusal(request)
    return [] if refusal is None else list(refusal.detail["servers"])


@pytest.mark.parametrize(
    ("request_", "protocols", "expected"),
    [
        (ACQUIRE, {"a": 9, "b": 8, "c": 7}, []),
        (ACQUIRE, {"a": 9, "b": 6}, ["b.global", "c"]),
        (put("app", "x"), {"a": 9, "b": 6}, []),
        (RenewLock("default", "job", "one"), {"a": 9, "b": 7}, []),
        (RestoreStep(b""), {"a": 9, "b": 8}, ["b.global"]),
        (RestoreStep(b""), {"a": 8, "b": 7, "c": 6}, ["c.global"]),
        (Command(prepare_restore_command(5, same_history=True)), {"a": 9, "b": 8}, ["b.global"]),
    ],
)
def test_leader_reports_the_members_that_are_too_old(
    request_: Request, protocols: dict[str, int], expected: list[str]
) -> None:
    assert blockers(leader_of_three(), request_, protocols) == expected


@pytest.mark.parametrize(
    ("protocols", "expected"), [({"b": 6, "c": 6}, ["b.global"]), ({"b": 7, "c": 6}, []), ({}, [])]
)
def test_follower_checks_only_a_known_leader(protocols: dict[str, int], expected: list[str]) -> None:
    station = follower_of_b()
    assert blockers(station, ACQUIRE, protocols) == expected
    station.wait(2.0)  # it starts an election
    assert blockers(station, ACQUIRE, protocols) == []


def test_held_lock_lets_lock_commands_through_only_on_the_leader() -> None:
    assert blockers(leader_of_three(), RELEASE, {"a": 9, "b": 6}, locked=True) == []
    assert blockers(follower_of_b(), RELEASE, {"a": 9, "b": 6}, locked=True) == ["b.global"]


@pytest.mark.parametrize(("reader", "decoded"), [(6, 6), (7, 9), (8, 9)])
def test_peer_protocol_announcement_is_read_since_protocol_7(reader: int, decoded: int) -> None:
    assert as_read_by(peer("a", reader), peer("b", 9)) == peer("b", decoded)


def test_old_server_restores_only_states_without_locks() -> None:
    source, target = standard_machine(), standard_machine()
    old = OldProtocolMachine(target, leasing(target), OLDEST_PROTOCOL)
    source.apply(2, put("app", "x").data)
    run_to_completion(old.restore(source.snapshot()))
    assert old.query(("get", "default", "app"))["variable"]
    source.apply(3, ACQUIRE.data)
    with pytest.raises(NewerState):
        run_to_completion(old.replace(9, source.snapshot()))


def test_old_server_restores_a_custom_state_machine() -> None:
    machine = Recorder()
    run_to_completion(OldProtocolMachine(machine, None, OLDEST_PROTOCOL).restore([b"x"]))
    assert machine.commands == [b"x"]
