"""A restore never lowers the indexes that clients see, and never ends a lease early."""

from typing import Any

import pytest

from raftsim.bughunt.swarm.client_requests import get, put
from raftsim.bughunt.swarm.final_repair import elected, heal_and_verify
from raftsim.machine.acl_commands import delete_policies_command
from raftsim.machine.autopilot_config import AutopilotConfig, set_command
from raftsim.machine.continuity import MAX_INDEX, prepare_restore_command
from raftsim.machine.variable_commands import acquire_command, delete_command, release_command
from raftsim.server.lock_expiry import LEASE_TTLS
from raftsim.server.node import Node
from raftsim.server.node_settings import NodeSettings
from raftsim.server.operator_restore import restore_steps
from raftsim.server.requests import (
    INVALID,
    OK,
    REFUSED,
    Command,
    Outcome,
    Query,
    ReadState,
    RenewLock,
    RestoreStep,
)
from raftsim.sim.world import World

Backup = tuple[int, list[bytes], str]  # an archive's index, state, and history ID
HIGH = 5_000_000
TTL_S = 10


def ask(world: World, request: Any) -> Any:
    outcome = world.request(elected(world), request)
    assert outcome.kind == OK
    return outcome.value


def history_of(world: World) -> str:
    return world.hosts[elected(world)].history.id


def save(world: World) -> Backup:
    state = ask(world, ReadState())
    return state.meta.index, list(state.parts), history_of(world)


def try_restore(world: World, backup: Backup, **options: int) -> Outcome:
    saved_index, state, history_id = backup
    steps = restore_steps(state, saved_index=saved_index, same_history=history_id == history_of(world), **options)
    restoring = world.submit_all(elected(world), steps)
    assert world.run_until(lambda: restoring.outcome is not None, 30)
    assert restoring.outcome is not None
    return restoring.outcome


def restore(world: World, backup: Backup, **options: int) -> None:
    assert try_restore(world, backup, **options).kind == OK


def write(world: World) -> int:
    return int(ask(world, put("app", "x"))["index"])


def node_of(world: World, name: str) -> Node:
    node = world.hosts[name].node
    assert node is not None
    return node


def acquire(world: World, id: str, ttl_s: int = TTL_S, path: str = "job") -> str:
    command = acquire_command("default", path, {"value": id}, round(world.now * 1e9), id, ttl_s * 10**9, 0)
    return str(ask(world, Command(command))["result"])


def release(world: World, id: str) -> str:
    return str(ask(world, Command(release_command("default", "job", 0, id)))["result"])


def renew(world: World, id: str, path: str = "job") -> str:
    return str(ask(world, RenewLock("default", path, id))["result"])


# Indexes


def test_indexes_keep_rising_through_repeated_rebuilds() -> None:
    world = World(1)
    highest = max(write(world) for _ in range(30))
    for seed in range(1, 4):
        backup = save(world)
        assert backup[0] >= highest
        world = World(1, seed=seed)
        restore(world, backup)
        restored = ask(world, get("app"))["variable"]
        assert restored["CreateIndex"] == restored["ModifyIndex"] > highest
        highest = write(world)
        assert highest > restored["ModifyIndex"]


def test_every_kind_of_index_continues_from_min_index() -> None:
    world = World(1)
    write(world)
    waiting = world.submit(elected(world), Query(("list", "default", ""), after=HIGH - 1, wait_s=60))
    restore(world, save(world), min_index=HIGH)
    assert waiting.outcome is not None
    assert waiting.outcome.value["index"] == HIGH
    for query in (("get", "default", "none"), ("acl-tokens",), ("acl-policies",), ("autopilot", "index")):
        assert ask(world, Query(query))["index"] == HIGH
    assert ask(world, Command(set_command(AutopilotConfig(), HIGH))) == {"applied": True, "index": HIGH + 1}
    assert ask(world, Command(delete_policies_command(["p"])))["index"] == HIGH + 2
    status = node_of(world, elected(world)).view.status()
    assert status["applied_index"] + status["index_offset"] == HIGH + 2


def test_older_backup_does_not_lower_the_clusters_indexes() -> None:
    world = World(1)
    write(world)
    backup = save(world)
    restore(world, backup, min_index=HIGH)
    highest = write(world)
    restore(world, backup, min_index=7)
    assert ask(world, get("app"))["index"] > highest


def test_refused_restore_does_not_raise_the_index() -> None:
    world = World(1)
    backup = save(world)
    assert try_restore(world, (HIGH, [b"junk"], "")).reason == INVALID
    assert write(world) < 100
    restore(world, backup)
    assert write(world) < 100


def test_archive_with_an_impossible_index_is_refused_before_the_first_step() -> None:
    with pytest.raises(StopIteration) as end:
        next(restore_steps([], saved_index=MAX_INDEX))
    assert (end.value.value.kind, end.value.value.reason) == (REFUSED, INVALID)


def test_offset_survives_restarts_and_reaches_a_lagging_server() -> None:
    world = World(3, seed=2, node_settings=NodeSettings(snapshot_threshold_entries=10, trailing_entries=0))
    write(world)
    lagging = next(name for name in world.names if name != elected(world))
    world.crash(lagging)
    restore(world, save(world), min_index=HIGH)
    highest = max(write(world) for _ in range(15))
    for name in list(world.alive):
        world.crash(name)
    for name in world.names:
        world.restart(name)
    assert [world.request(name, get("app")).value["index"] for name in world.names] == [highest] * 3
    heal_and_verify(world)


def test_bulk_replay_adds_the_offset() -> None:
    world = World(1, node_settings=NodeSettings(apply_batch_entries=2))
    restore(world, save(world), min_index=HIGH)
    world.run(1)
    created = write(world)
    for _ in range(20):
        write(world)
    world.crash("n1")
    world.restart("n1")
    node_of(world, "n1").far_behind = 0
    assert ask(world, get("app"))["variable"]["CreateIndex"] == created


# Leases


def test_lock_acquired_after_backup_survives_restore() -> None:
    world = World(1)
    for path in ("b", "job"):
        ask(world, put(path, "saved"))
    backup = save(world)
    for path in ("job", "c", "a"):
        assert acquire(world, "holder", path=path) == "ok"
    restore(world, backup)
    for path in ("job", "c", "a"):
        assert (acquire(world, "other", path=path), renew(world, "holder", path)) == ("locked", "ok")
    paths = [variable["Path"] for variable in ask(world, Query(("list", "default", "")))["variables"]]
    items = {path: ask(world, get(path))["variable"].get("Items") for path in paths}
    assert list(items.items()) == [("a", None), ("b", {"value": "saved"}), ("c", None), ("job", {"value": "saved"})]
    restore(World(1), save(world))
    world.run(LEASE_TTLS * TTL_S + 1)
    assert acquire(world, "other") == "ok"


@pytest.mark.parametrize("recreated", [False, True])
def test_lock_that_changed_hands_since_the_backup_stays_with_its_holder(recreated: bool) -> None:
    world = World(1)
    acquire(world, "first", ttl_s=3600)
    backup = save(world)
    release(world, "first")
    if recreated:
        ask(world, Command(delete_command("default", "job", None)))
    acquire(world, "second")
    for _ in range(2):
        restore(world, backup)
    assert (renew(world, "first"), renew(world, "second"), release(world, "second")) == ("locked", "ok", "ok")


def test_lease_that_a_recovery_lost_is_not_cut_short() -> None:
    world = World(3, seed=2)
    ask(world, put("job", "x"))
    world.run(1)
    survivor = next(name for name in world.names if name != elected(world))
    world.crash(survivor)
    acquire(world, "lost", ttl_s=3600)
    backup = save(world)
    for name in list(world.alive):
        world.crash(name)
    world.write_peers_json(survivor, {survivor: True})
    world.restart(survivor)
    write(world)  # so that the new lease has the higher index
    assert acquire(world, "new") == "ok"
    restore(world, backup)
    assert (release(world, "new"), acquire(world, "third")) == ("locked", "locked")


def test_announcement_from_another_history_survives_a_snapshot_and_a_late_command() -> None:
    old, world = World(1), World(1, seed=1, node_settings=NodeSettings(snapshot_threshold_entries=2))
    acquire(old, "old")
    acquire(world, "new")
    ask(world, Command(prepare_restore_command(1, same_history=False)))
    for _ in range(5):
        write(world)
    world.run(1)
    world.crash("n1")
    world.restart("n1")
    index, state, _ = save(old)
    restore(world, (index, state, history_of(world)))
    assert release(world, "new") == "locked"


@pytest.mark.parametrize(("archived_ttl_s", "current_ttl_s"), [(60, 10), (10, 60)])
def test_lock_with_a_holder_in_each_history_outlasts_both(archived_ttl_s: int, current_ttl_s: int) -> None:
    old, rebuilt = World(1), World(1, seed=1)
    acquire(old, "old", archived_ttl_s)
    acquire(rebuilt, "new", current_ttl_s)
    restore(rebuilt, save(old))
    assert {release(rebuilt, "old"), release(rebuilt, "new"), renew(rebuilt, "old"), renew(rebuilt, "new")} == {
        "locked"
    }
    rebuilt.run(LEASE_TTLS * 60 - 1)
    assert acquire(rebuilt, "third") == "locked"
    rebuilt.run(2)
    assert acquire(rebuilt, "third") == "ok"


def test_lock_that_has_not_changed_stays_with_its_holder() -> None:
    world = World(1)
    acquire(world, "holder")
    backup = save(world)
    for _ in range(2):
        restore(world, backup)
        assert renew(world, "holder") == "ok"


def test_holder_that_both_histories_know_keeps_the_longer_lease() -> None:
    old, rebuilt = World(1), World(1, seed=1)
    acquire(old, "holder", 60)
    acquire(rebuilt, "holder", 10)
    restore(rebuilt, save(old))
    assert ask(rebuilt, RenewLock("default", "job", "holder"))["variable"]["Lock"]["TTL"] == 60 * 10**9


# Earlier releases


def test_unannounced_restore_in_the_log_keeps_its_meaning() -> None:
    world = World(1)
    write(world)
    _, state, _ = save(world)
    acquire(world, "holder")
    steps = restore_steps(state, saved_index=HIGH)
    request = next(steps)
    while isinstance(request, RestoreStep):
        request = steps.send(world.request("n1", request))
    outcome = world.request("n1", steps.send(Outcome(OK)))  # Releases before 0.4.0 didn't log the announcement.
    world.stop("n1")
    world.restart("n1")
    assert ask(world, get("app"))["index"] == outcome.value["index"]
    assert ask(world, get("job"))["variable"] is None


def test_dead_member_does_not_prevent_a_restore() -> None:
    world = World(3, seed=2, down=["n3"])
    restore(world, save(world), min_index=HIGH)
    assert write(world) > HIGH
