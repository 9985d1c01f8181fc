"""What the tests do to simulated agents, through the real client and the HTTP API."""

import asyncio
import json
from contextlib import suppress
from itertools import count, permutations
from random import Random

from raftsim.agent_sim.disk import SERVER_DIR
from raftsim.agent_sim.world import AgentWorld
from raftsim.client.errors import Refused, Unknown
from raftsim.faults.kinds import clocks, disks, links, processes
from raftsim.faults.kinds.slow_apply import SlowApply

FREQUENT_SNAPSHOTS = {"server.raft_snapshot_threshold": 8, "server.raft_trailing_logs": 2}
FAST_RETRIES = {"server.server_join.retry_interval": "1s"}


def put(world, value, *paths):
    async def program(context):
        async with context.client() as client:
            for path in paths or ["key"]:
                await client.put(path, {"value": value})

    world.call(program)


def request(world, name, path, method="GET", data=None, token=""):
    async def program(context):
        async with (
            context.http(headers={"X-Nomad-Token": token}) as http,
            http.request(method, world.url(name) + path, data=data) as response,
        ):
            body = await response.read()
            assert response.ok, body
            return await response.json() if response.content_type == "application/json" else body

    return world.call(program)


def exchange(world, name, path, method="GET", body=None, token=""):
    async def program(context):
        async with (
            context.http(headers={"X-Nomad-Token": token}) as http,
            http.request(method, world.url(name) + path, data=body) as response,
        ):
            return response.status, await response.text()

    return world.call(program)


def get(world, name, path="key"):
    return request(world, name, f"/v1/var/{path}")["Items"]["value"]


def voters(world, name):
    servers = request(world, name, "/v1/operator/raft/configuration")["Servers"]
    return sorted(server["Node"].partition(".")[0] for server in servers if server["Voter"])


def settle(world):
    """Write a value, and return the names of all servers, starting with the leader."""
    put(world, "first")
    world.run(0.5)
    return sorted(world.names, key=lambda name: name != world.leader())


def wait_for(world, condition, within_s):
    """Poll a condition that's too expensive to evaluate after every event."""
    deadline = world.now + within_s
    while not condition():
        assert world.now < deadline
        world.run(0.25)


def wait_for_output(world, name, text):
    wait_for(world, lambda: text in world.output(name), 60)


def write_peers_json(world, name, members):
    content = json.dumps(list(map(world.rpc_address, members))).encode()
    world.disk(name).files.write(SERVER_DIR / "raft" / "peers.json", content)


def recover(world, *survivors):
    for name in filter(world.is_up, world.names):
        world.power_off(name)
    world.faults.repair(links.Cut)
    for name in survivors:
        write_peers_json(world, name, survivors)
        world.restart(name)


def keep_writing(world, interval_s):
    """Start writing increasing numbers, and return the list of those that have been acknowledged."""
    acknowledged = []

    async def program(context):
        async with context.client() as client:
            for number in count():
                with suppress(Refused, Unknown):
                    await client.put("key", {"value": str(number)})
                    acknowledged.append(number)
                await asyncio.sleep(interval_s)

    world.spawn(program, "writer")
    return acknowledged


def recoverable_faults(name, names):
    all_links = frozenset(permutations(names, 2))
    return [
        processes.Crash(name),
        processes.Stop(name),
        processes.Pause(name),
        links.Isolate(name),
        links.CutLinks(frozenset(link for link in all_links if link[0] == name)),
        links.ClogLinks(all_links, 0.3),
        links.LoseMessages(all_links, 0.2),
        clocks.SkewClock(name, rate=1.5, jump_s=1),
        SlowApply(name, 0.05),
        disks.StallDisk(name, 0.3),
        disks.SlowDisk(name, 200),
        disks.FailDisk(name, "sync"),
        disks.FillDisk(name, 0),
        disks.ReadOnlyDisk(name),
        disks.CutPower(name, 500),
    ]


def repair(world):
    world.faults.clear(world.faults.rows)
    world.run(0.1)  # A server may not have noticed its disk's failure yet.
    for name in world.names:
        world.faults.repair(processes.Crash, name)


def random_run(seed, rounds=2):
    """Inject random faults under load, check that the last acknowledged write survives, and return the digest."""
    rng = Random(seed)
    config = {**FREQUENT_SNAPSHOTS, **FAST_RETRIES, "server.raft_protocol": 2 + seed % 2, "log_level": "DEBUG"}
    with AgentWorld(seed=seed, config=config, hostnames=seed % 3 == 0) as world:
        settle(world)
        acknowledged = keep_writing(world, 0.1)
        for _ in range(rounds):
            for _ in range(3):
                world.run(rng.uniform(0, 0.6))
                world.faults.try_inject(rng.choice(recoverable_faults(rng.choice(world.names), world.names)))
            world.run(rng.uniform(0, 0.6))
            repair(world)
        before = len(acknowledged)
        assert world.run_until(lambda: len(acknowledged) > before + 5, 60)
        last = acknowledged[-1]
        for name in world.names:
            assert int(get(world, name)) >= last
        request(world, "n1", "/v1/metrics")
    return world.digest
