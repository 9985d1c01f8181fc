"""Reproducers for bugs in how servers find and address each other."""

import json
from typing import Final

from raftsim.agent_sim.world import AgentWorld
from raftsim.bughunt.agent_swarm.cluster_setup import SERF_PORT
from raftsim.bughunt.mutants.agent_reproducers.steps import (
    CONFIGURED_ID,
    KEY,
    SHORT_WAITS,
    expect,
    request,
    restart_empty,
    settle,
)
from raftsim.trace.events import WRITE, Event

_BALANCER_IP: Final = "10.3.0.1"
_RETRY_JOIN: Final = "server.server_join.retry_join"


def sole_initial_server_wiped(seed: int) -> None:
    with AgentWorld(1, seed=seed, config=SHORT_WAITS) as world:
        settle(world)
        for name in ("n2", "n3"):
            world.add(name, {"server.bootstrap_expect": None})
        world.configure("n1", {_RETRY_JOIN: [world.rpc_address(name) for name in world.names]})
        world.run(6)
        restart_empty(world, "n1")
        request(world, "n1", KEY)


def initial_servers_wiped(seed: int) -> None:
    """Grow a cluster from three servers to five, then wipe the first three."""
    voters: list[str] = []

    def record_vote(event: Event) -> None:
        if event.kind == WRITE and event.subject.hard is not None and event.subject.hard.founder:
            voters.append(event.node)

    with AgentWorld(seed=seed, config=CONFIGURED_ID) as world:
        first, *others = settle(world)
        world.add("n4")
        world.add("n5")
        world.run(5)
        for name in others:
            world.crash(name)
        world.recorder.add_observer(record_vote)
        restart_empty(world, first)
        world.run(2)  # The new servers contact it, so it knows that the cluster still exists.
        restart_empty(world, *others)
        expect(world, not world.run_until(lambda: bool(voters), 3), "a wiped server regained its vote")


def move_during_bootstrap(seed: int) -> None:
    with _cluster_with_seed_server(seed, down=("n3",)) as world:
        world.run(2)
        world.move("n2")
        world.restart("n2")
        world.restart("n3")
        world.run(10)
        settle(world)


def seed_server_wiped(seed: int) -> None:
    with _cluster_with_seed_server(seed) as world:
        settle(world)
        restart_empty(world, "n1")
        request(world, "n1", KEY)


def _cluster_with_seed_server(seed: int, down: tuple[str, ...] = ()) -> AgentWorld:
    """Return a cluster in which every server lists only n1."""
    world = AgentWorld(seed=seed, config={**SHORT_WAITS, "server.raft_protocol": 3}, down=down)
    for name in world.names:
        world.configure(name, {_RETRY_JOIN: [world.rpc_address("n1")]})
    return world


def transfer_to_hostname(seed: int) -> None:
    with AgentWorld(seed=seed, config=SHORT_WAITS, hostnames=True) as world:
        leader, follower, _ = settle(world)
        path = f"/v1/operator/raft/transfer-leadership?address={world.rpc_address(follower)}"
        request(world, leader, path, b"", within_s=1)


def follower_replaced(seed: int) -> None:
    with AgentWorld(seed=seed, config={**SHORT_WAITS, "server.raft_protocol": 3}) as world:
        leader, follower, _ = settle(world)
        world.crash(follower)
        world.run(1.5)  # The leader then adds the new ID at once, before the two servers have connected.
        restart_empty(world, follower)
        request(world, follower, KEY)
        world.run(5)
        names = [member["Name"] for member in json.loads(request(world, leader, "/v1/agent/members"))["Members"]]
        expect(world, len(names) == len(world.names), f"{leader} lists {', '.join(names)}")


def removal_behind_a_balancer(seed: int) -> None:
    with AgentWorld(seed=seed, config={**SHORT_WAITS, "raftsim.dead_after": "5s"}) as world:
        _, removed, _ = settle(world)
        world.crash(removed)
        world.run(8)
        restarted_at = world.now
        world.add_balancer(_BALANCER_IP, lambda: [removed] if world.now < restarted_at + 1 else world.names)
        world.configure(removed, {_RETRY_JOIN: [_BALANCER_IP]})
        world.restart(removed)
        request(world, removed, KEY)


def bootstrap_through_serf_ports(seed: int) -> None:
    with AgentWorld(seed=seed, config={"ports.serf": SERF_PORT}, down=("n3",)) as world:
        for name in world.names:
            world.configure(name, {_RETRY_JOIN: [f"{host.ip}:{SERF_PORT}" for host in world.servers.values()]})
        world.run(1)
        world.restart("n3")
        settle(world)
