"""What the web UI says about a moment of a trace agrees with the verdict that the cluster had at that moment."""

from random import Random

import pytest

from raftsim.bughunt.swarm.final_repair import elected
from raftsim.faults.catalog import DISK_FAULTS
from raftsim.ops.why.simulated import SimulatedMonitor
from raftsim.sim.world import World
from raftsim.trace.file import Header, TraceWriter
from tests.web.node import page_output

pytestmark = pytest.mark.integration

HEALTH = {"good": "healthy", "weak": "degraded", "bad": "outage"}


def wipe_and_start(world, name):
    world.wipe(name)
    world.start(name)


def stall(world, name):
    DISK_FAULTS["stall"](name, float("inf")).inject(world, [])


@pytest.mark.parametrize("seed", range(16))
def test_status_agrees_with_the_verdict(tmp_path, seed):
    rng = Random(seed)
    size = rng.choice((3, 3, 4, 5))
    path = tmp_path / "trace.jsonl"
    ids = {f"n{number}": f"127.0.0.1:{4637 + 10 * number}" for number in range(1, size + 1)}
    monitor = SimulatedMonitor(interval_s=0)
    with TraceWriter(str(path), Header(path.name, "", seed, ids, "")) as trace:
        world = World(size, seed=seed, observers=[trace])
        world.start_pings()
        assert elected(world)
        world.run(1)
        for name in rng.sample(list(ids), rng.randrange(size)):
            rng.choice((World.crash, World.pause, World.isolate, wipe_and_start, stall))(world, name)
        for _ in range(16):
            world.run(0.5)
            monitor.observe(world)
        trace.end("pass", "")
    verdict, shown = monitor.latest(), page_output("status", path)
    expected = verdict.health, -1 if verdict.writable is False else verdict.tolerance
    assert (HEALTH[shown["health"]], shown["tolerance"]) == expected, (shown["text"], verdict.headline)
