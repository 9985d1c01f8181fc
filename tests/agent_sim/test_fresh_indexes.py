"""Indexes and tokens after a forced recovery, or a restore into another cluster."""

import json
from itertools import pairwise

import pytest

from raftsim.agent_sim.disk import SERVER_DIR
from raftsim.agent_sim.world import AgentWorld
from raftsim.faults.kinds.links import Isolate
from raftsim.machine.continuity import INDEX_GAP
from tests.agent_sim.steps import (
    FAST_RETRIES,
    FREQUENT_SNAPSHOTS,
    exchange,
    put,
    recover,
    request,
    settle,
    voters,
    wait_for,
)

SNAPSHOT = "/v1/operator/snapshot"


def write(world, name, value, query=""):
    return request(world, name, f"/v1/var/key{query}", "PUT", json.dumps({"Items": {"value": value}}))["ModifyIndex"]


def read(world, name):
    return request(world, name, "/v1/var/key")


def lock(world, name, path):
    body = json.dumps({"Lock": {"TTL": "15s", "LockDelay": "15s"}})
    return request(world, name, f"/v1/var/{path}?lock-acquire", "PUT", body)


def rebuild(world):
    for name in world.names:
        world.wipe(name)
    for name in world.names:
        world.restart(name)


@pytest.mark.parametrize("config", [{}, FREQUENT_SNAPSHOTS])
def test_recovery_continues_above_the_lost_writes(config):
    with AgentWorld(config=config) as world:
        leader, survivor, _ = settle(world)
        held = lock(world, leader, "held")
        world.run(0.5)
        world.faults.inject(Isolate(survivor))
        lost = [write(world, leader, str(number)) for number in range(20)]
        recover(world, survivor)

        assert read(world, survivor)["Items"] == {"value": "first"}
        assert max(lost) < lock(world, survivor, "other")["ModifyIndex"] < 2**53
        request(world, survivor, "/v1/var/held?lock-renew", "PUT", json.dumps({"Lock": held["Lock"]}))


def test_agents_settings_still_apply_to_a_configuration_that_nobody_has_changed():
    with AgentWorld() as world:
        survivor, *_ = settle(world)
        recover(world, survivor)
        read(world, survivor)
        world.crash(survivor)
        world.configure(survivor, {"autopilot.min_quorum": 3})
        world.restart(survivor)
        wait_for(world, lambda: request(world, survivor, "/v1/operator/autopilot/configuration")["MinQuorum"] == 3, 10)


def test_index_of_a_lost_write_doesnt_match_an_entry_that_only_the_survivor_had():
    with AgentWorld() as world:
        survivor, *others = settle(world)
        world.faults.inject(Isolate(survivor))

        async def write_in_vain(context):
            async with context.http() as http:
                await http.put(f"{world.url(survivor)}/v1/var/key", json={"Items": {"value": "never read"}})

        for number in range(3):
            world.spawn(write_in_vain, f"writer{number}")
        wait_for(world, lambda: world.leader() in others, 10)
        lost = [write(world, others[0], "lost") for _ in range(3)]
        assert world.status(survivor)["last_log_index"] in lost
        recover(world, survivor)

        assert read(world, survivor)["Items"] == {"value": "never read"}
        body = json.dumps({"Items": {"value": "blind"}})
        assert [exchange(world, survivor, f"/v1/var/key?cas={index}", "PUT", body)[0] for index in lost] == [409] * 3


def test_survivors_and_new_members_agree_on_one_offset_across_restarts():
    with AgentWorld(config=FREQUENT_SNAPSHOTS | FAST_RETRIES) as world:
        *survivors, lost = settle(world)
        world.wipe(lost)
        recover(world, *survivors)
        index = read(world, survivors[0])["ModifyIndex"]
        put(world, "filler", *(f"other{number}" for number in range(12)))
        world.restart(lost)
        wait_for(world, lambda: voters(world, survivors[0]) == sorted(world.names), 60)
        for name in world.names:
            world.crash(name)
            world.restart(name)
            world.run(3)

        assert [read(world, name)["ModifyIndex"] for name in world.names] == [index] * 3
        assert len({world.status(name)["index_offset"] for name in world.names}) == 1


def test_each_recovery_raises_the_indexes_again():
    with AgentWorld() as world:
        survivor, *_ = settle(world)
        indexes = []
        for _ in range(3):
            recover(world, survivor)
            indexes.append(read(world, survivor)["ModifyIndex"])
        assert all(later > earlier + 1000 for earlier, later in pairwise(indexes))


def test_recovery_waits_for_a_member_of_the_previous_release():
    with AgentWorld(2, config={"raftsim.peer_protocol": 10}) as world:
        settle(world)
        before = read(world, "n1")["ModifyIndex"]
        world.configure("n1", {"raftsim.peer_protocol": None})
        recover(world, "n1", "n2")
        assert read(world, "n1")["ModifyIndex"] == before

        world.configure("n2", {"raftsim.peer_protocol": None})
        world.crash("n2")
        world.restart("n2")
        wait_for(world, lambda: read(world, "n1")["ModifyIndex"] > INDEX_GAP, 10)


def test_previous_release_is_told_to_upgrade_before_it_joins_a_recovered_cluster():
    with AgentWorld(1) as world:
        settle(world)
        recover(world, "n1")
        read(world, "n1")
        world.add("n2", {"raftsim.peer_protocol": 10, "server.server_join.retry_join": [world.rpc_address("n1")]})
        world.run(3)
        assert "needs peer protocol 11, so upgrade the joining server" in world.output("n2")
        assert len(world.status("n1")["configuration"]["servers"]) == 1


def test_previous_release_stays_out_of_a_recovered_cluster_when_an_operator_joins_it():
    with AgentWorld(1) as world:
        settle(world)
        recover(world, "n1")
        read(world, "n1")
        world.add("n2", {"raftsim.peer_protocol": 10, "server.server_join.retry_join": [world.rpc_address("n1")]})
        world.run(1)
        response = request(world, "n1", f"/v1/agent/join?address={world.rpc_address('n2')}", "PUT")
        world.run(5)
        assert "needs peer protocol 11" in response["error"]
        assert len(world.status("n1")["configuration"]["servers"]) == 1


def test_agent_does_not_start_with_a_protocol_that_needs_an_earlier_release():
    with AgentWorld(1, config={"raftsim.peer_protocol": 9}) as world:
        world.run(1)
        assert not world.is_up("n1")
        assert "raftsim.peer_protocol 9 needs raftsim 0.6.0 to run" in world.output("n1")


def test_recovery_by_an_earlier_release_keeps_its_indexes():
    with AgentWorld(1, config={"raftsim.peer_protocol": 10}) as world:
        settle(world)
        recover(world, "n1")
        before = read(world, "n1")["ModifyIndex"]
        world.crash("n1")
        files, path = world.disk("n1").files, SERVER_DIR / "raft" / "identity.json"
        identity = json.loads(files.read(path))
        del identity["recovery"]["renumbers"]
        files.write(path, json.dumps(identity).encode())
        world.configure("n1", {"raftsim.peer_protocol": None})
        world.restart("n1")
        assert read(world, "n1")["ModifyIndex"] == before < 10


def test_each_rebuilt_cluster_continues_above_the_previous_one():
    with AgentWorld() as world:
        settle(world)
        archive = request(world, "n1", SNAPSHOT)
        for _ in range(3):
            issued = max(write(world, "n1", str(number)) for number in range(20))
            rebuild(world)
            request(world, "n2", SNAPSHOT, "PUT", archive)
            assert issued < read(world, "n1")["ModifyIndex"] < 2**53


def test_restore_within_one_history_keeps_counting():
    with AgentWorld() as world:
        settle(world)
        request(world, "n1", SNAPSHOT, "PUT", request(world, "n1", SNAPSHOT))
        assert read(world, "n1")["ModifyIndex"] < 20


def test_indexes_still_skip_ahead_if_they_are_above_the_clock():
    with AgentWorld() as world:
        survivor, *_ = settle(world)
        request(world, "n1", f"{SNAPSHOT}?min_index={2**52}", "PUT", request(world, "n1", SNAPSHOT))
        world.run(0.5)
        recover(world, survivor)
        assert 2**52 + INDEX_GAP < read(world, survivor)["ModifyIndex"] < 2**53
