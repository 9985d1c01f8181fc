"""peers.json works in either format, with either Raft protocol's data, and at new addresses."""

import json

import pytest

from raftsim.agent.peer_ids import Peer, assign_ids
from raftsim.agent.server_files import node_id_for
from raftsim.agent_sim.disk import SERVER_DIR
from raftsim.agent_sim.world import AgentWorld
from raftsim.raft.config import Server
from tests.agent_sim.steps import FAST_RETRIES, FREQUENT_SNAPSHOTS, get, put, settle, voters

A, B, C = "10.0.0.1:4647", "10.0.0.2:4647", "10.0.0.3:4647"
UUID = "11111111-1111-4111-8111-111111111111"


def address_entry(world, name):
    return world.rpc_address(name)


def object_entry(world, name):
    node_id = world.disk(name).files.read(SERVER_DIR / "node-id").decode()
    return {"id": node_id, "address": world.rpc_address(name), "non_voter": False}


@pytest.mark.parametrize("addresses", ["same", "new", "swapped"])
@pytest.mark.parametrize("entry", [address_entry, object_entry])
@pytest.mark.parametrize(("before", "after"), [(2, 2), (2, 3), (3, 2), (3, 3)])
def test_survivors_serve_their_data_and_can_restart(before, after, entry, addresses):
    with AgentWorld(config={**FAST_RETRIES, **FREQUENT_SNAPSHOTS, "server.raft_protocol": before}) as world:
        put(world, "old", *["compacted"] * 10)
        lost, *survivors = settle(world)
        world.crash(lost)
        ips = [world.servers[name].ip for name in survivors]
        for name, ip in zip(survivors, {"same": ips, "new": ["", ""], "swapped": ips[::-1]}[addresses], strict=True):
            world.move(name, ip)
        peers = json.dumps([entry(world, name) for name in survivors]).encode()
        for name in survivors:
            world.configure(name, {"server.raft_protocol": after})
            world.disk(name).files.write(SERVER_DIR / "raft" / "peers.json", peers)
        for _ in range(2):
            for name in survivors:
                world.restart(name)
            assert world.run_until(lambda: world.leader() is not None, 30)
            assert [get(world, survivors[0]), get(world, survivors[1], "compacted")] == ["first", "old"]
            assert voters(world, survivors[0]) == sorted(survivors)
            for name in survivors:
                world.crash(name)


@pytest.mark.parametrize(
    "peers",
    [[Peer(A), Peer(B)], [Peer(A), Peer(B, UUID)], [Peer(C, node_id_for(A)), Peer(B, UUID)]],
)
def test_survivors_with_different_protocols_agree_on_the_ids(peers):
    known = (Server(A, A), Server(UUID, B))
    expected = (Server(peers[0].address, peers[0].address), Server(UUID, B))
    for own in expected:
        members, id = assign_ids(peers, own, known)
        assert (members.servers, id) == (expected, own.id)


def test_sole_survivor_keeps_its_uuid_at_a_new_address():
    assert assign_ids([Peer(B)], Server(UUID, B), [Server(UUID, A)])[1] == UUID


def test_protocol_2_can_have_non_voters():
    members, _ = assign_ids([Peer(A), Peer(B, UUID, non_voter=True)], Server(A, A), [])
    assert (members.voters, members.learners) == ((A,), (B,))
