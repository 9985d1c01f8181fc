"""Break simulated agents, follow the advice in their errors, and require three voters that have the data."""

import json
import re
from pathlib import Path

import pytest

from raftsim.agent.server_files import node_id_for
from raftsim.agent_sim.disk import SERVER_DIR
from raftsim.agent_sim.world import AgentWorld
from tests.agent.test_peer_ids import address_entry, object_entry
from tests.agent_sim.steps import FAST_RETRIES, get, settle, voters, wait_for

PEERS = SERVER_DIR / "raft" / "peers.json"


@pytest.fixture(params=[2, 3])
def world(request):
    config = {**FAST_RETRIES, "autopilot.server_stabilization_time": "1s", "server.raft_protocol": request.param}
    with AgentWorld(config=config) as world:
        settle(world)
        world.crash("n1")
        yield world


def only_protocol(number):
    return pytest.mark.parametrize("world", [number], indirect=True)


def advice(world, pattern, name="n1"):
    """Start a server, and return the groups of `pattern` in its output."""
    world.restart(name)
    wait_for(world, lambda: re.search(pattern, world.output(name)), 30)
    world.run(0.5)
    return re.search(pattern, world.output(name)).groups()


def assert_repaired(world):
    for name in world.names:
        if not world.is_up(name):
            world.restart(name)
    wait_for(world, lambda: all((world.status(name) or {}).get("leader") for name in world.names), 60)
    world.run(2)  # A server without data is still listed as a voter for an election timeout.
    wait_for(world, lambda: voters(world, "n1") == list(world.names), 120)
    assert {get(world, name) for name in world.names} == {"first"}


def write_peers(world, names, entry=address_entry, path=PEERS):
    for name in names:
        world.disk(name).files.write(path, json.dumps([entry(world, other) for other in names]).encode())


@pytest.mark.parametrize(
    ("key", "value", "pattern"),
    [
        ("raftsim.cluster_id", "other", r"data for cluster '([^']+)'.*correct raftsim\.cluster_id"),
        ("raftsim.servers", [{"address": "10.9.9.9:4647"}], r"remove raftsim\.servers()"),
    ],
)
@only_protocol(2)
def test_wrong_setting(world, key, value, pattern):
    world.configure("n1", {key: value})
    (corrected,) = advice(world, pattern)
    world.configure("n1", {key: corrected or None})
    assert_repaired(world)


def test_changed_protocol(world):
    world.configure("n1", {"server.raft_protocol": 5 - world.settings("n1")["server.raft_protocol"]})
    (protocol,) = advice(world, r"Set it back to (\d)")
    world.configure("n1", {"server.raft_protocol": int(protocol)})
    assert_repaired(world)


def test_join_together_with_bootstrap_settings(world):
    world.configure("n1", {"raftsim.join": True})
    keys = advice(world, r"remove (\S+), (\S+), and retry_join")
    world.configure("n1", dict.fromkeys([*keys, "server.server_join.retry_join"]))
    assert_repaired(world)


@only_protocol(3)
def test_lost_node_id(world):
    world.disk("n1").files.directory(SERVER_DIR).remove("node-id")
    id, path = advice(world, r"write (\S+) to (\S+)")
    world.disk("n1").files.write(Path(path), id.encode())
    assert_repaired(world)


@only_protocol(2)
@pytest.mark.parametrize("can_restore", [True, False])
def test_one_changed_address(world, can_restore):
    old_ip = world.servers["n1"].ip
    world.move("n1")
    advice(world, "Restore the old address.*have a leader, move the data directory aside")
    if can_restore:
        world.move("n1", old_ip)
    else:
        world.detach_disk("n1")
    assert_repaired(world)


@only_protocol(2)
def test_all_addresses_changed(world):
    for name in world.names:
        world.move(name)
    (path,) = advice(world, r"list the new addresses in (\S+) on each")
    write_peers(world, world.names, path=Path(path))
    assert_repaired(world)


@only_protocol(3)
def test_list_of_new_addresses_with_configured_ids(world):
    servers = [
        {"name": name, "id": object_entry(world, name)["id"], "address": world.rpc_address(name)}
        for name in world.names
    ]
    for name in world.names:
        world.move(name)
        world.configure(name, {"raftsim.servers": servers})
    write_peers(world, world.names)
    advice(world, "On every server, list objects")
    assert object_entry(world, "n1")["id"] != node_id_for(world.rpc_address("n1"))
    write_peers(world, world.names, object_entry)
    assert_repaired(world)


def test_lost_log(world):
    world.disk("n1").files.remove_tree(SERVER_DIR / "raft" / "wal")
    advice(world, "have a leader, move its data directory aside and restart it")
    world.detach_disk("n1")
    assert_repaired(world)


def test_lost_log_without_a_quorum(world):
    world.crash("n2")
    for name in ("n1", "n2"):
        world.disk(name).files.remove_tree(SERVER_DIR / "raft" / "wal")
        advice(
            world, "Otherwise, keep the directory, and restore their quorum first.*guide recover-from-quorum-loss", name
        )
    world.crash("n3")
    write_peers(world, ["n3"])
    world.restart("n3")
    wait_for(world, lambda: world.leader() == "n3", 30)
    for name in ("n1", "n2"):
        world.detach_disk(name)
    assert_repaired(world)


def test_majority_without_data_and_a_misplaced_peers_json(world):
    for name in ("n2", "n3"):
        world.detach_disk(name)
    world.restart("n1")
    advice(world, r"on n1.*recover it with peers\.json", "n2")
    world.crash("n1")
    write_peers(world, ["n1"], path=SERVER_DIR / PEERS.name)
    file, directory = advice(world, r"(\S+): this file is in the wrong directory; move it to (\S+)")
    world.disk("n1").files.rename(Path(file), Path(directory, PEERS.name))
    assert_repaired(world)


@pytest.mark.parametrize("listed", [["n1"], ["n1", "n2"]])
def test_server_that_missed_a_recovery(world, listed):
    world.crash("n2")
    world.crash("n3")
    peers = json.dumps([world.rpc_address(name) for name in listed]).encode()
    world.disk("n1").files.write(PEERS, peers)
    world.restart("n1")
    advice(world, "lists one of them, give it the same file. Otherwise, move its data directory aside", "n2")
    world.crash("n2")
    for name in ("n2", "n3"):
        if name in listed:
            world.disk(name).files.write(PEERS, peers)
        else:
            world.detach_disk(name)
    assert_repaired(world)
