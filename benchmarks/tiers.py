"""Compare the cost of the two simulation tiers: python -m benchmarks.tiers -help

Both tiers run three servers with default settings, the real storage format, and all Raft checkers. Writes arrive at a
fixed rate. In the agent tier, they come from the real client, whose CPU time is included.

With -reach, this instead reports the share of each package's functions that the agent tier's swarm calls.

The agent tier's cost is spread over asyncio, TCP, and the agent, with no single hot spot.
"""

import asyncio
import sys
import time
from collections.abc import Sequence
from itertools import count as numbers
from typing import Final

from benchmarks.options import count, parser, run
from benchmarks.reach import measure_reach, reach_table
from benchmarks.report import Cells, Row, publish
from raftsim.agent_sim.client_context import ClientContext
from raftsim.agent_sim.world import AgentWorld
from raftsim.bughunt.swarm.client_requests import write
from raftsim.sim.disk import BYTES, DiskModel
from raftsim.sim.world import World

WRITE_RATES: Final = (0, 10, 100)
WARM_UP_S: Final = 3.0


def main(args: Sequence[str]) -> None:
    options = parser("tiers", "Measure each simulation tier's CPU time per simulated second.", ())
    options.add_argument("-seconds", type=count, default=20, help="simulated seconds per round (default: 20)")
    options.add_argument("-rounds", type=count, default=3, help="rounds, of which the fastest counts (default: 3)")
    options.add_argument("-reach", type=count, metavar="N", help="count the functions that N swarm seeds call instead")
    arguments = options.parse_args(args)
    if arguments.reach:
        rows = measure_reach(range(arguments.reach))
        table = reach_table(rows)
    else:
        rows = [_cost(rate, arguments.seconds, arguments.rounds) for rate in WRITE_RATES]
        table = _cost_table(rows)
    publish(arguments, "tiers", args, rows, [table])


def _cost(rate: int, seconds: int, rounds: int) -> Row:
    times = [(_protocol_cpu_s(rate, seconds, seed), _agent_cpu_s(rate, seconds, seed)) for seed in range(rounds)]
    protocol_ms, agent_ms = (1000 * min(tier_times) / seconds for tier_times in zip(*times, strict=True))
    return {"writes_per_s": rate, "protocol_ms": protocol_ms, "agent_ms": agent_ms}


def _protocol_cpu_s(rate: int, seconds: int, seed: int) -> float:
    world = World(3, seed=seed, disk=DiskModel(form=BYTES))
    world.run(WARM_UP_S)
    leader = world.leader()
    assert leader is not None
    started = time.process_time()
    for number in range(seconds * rate):
        world.submit(leader, write(world, "key", str(number)))
        world.run(1 / rate)
    world.run(0 if rate else seconds)
    return time.process_time() - started


def _agent_cpu_s(rate: int, seconds: int, seed: int) -> float:
    async def keep_writing(context: ClientContext) -> None:
        async with context.client() as client, asyncio.TaskGroup() as writes:
            await client.put("key", {"value": "first"})
            for number in numbers():
                writes.create_task(client.put("key", {"value": str(number)}))
                await asyncio.sleep(1 / rate)

    with AgentWorld(3, seed=seed) as world:
        if rate:
            world.spawn(keep_writing)
        world.run(WARM_UP_S)
        started = time.process_time()
        world.run(seconds)
        return time.process_time() - started


def _cost_table(rows: Sequence[Row]) -> Cells:
    cells = [["CPU per simulated second", "protocol tier, ms", "agent tier, ms", "ratio"]]
    for row in rows:
        load = f"{row['writes_per_s']} writes/s" if row["writes_per_s"] else "idle"
        figures = (row["protocol_ms"], row["agent_ms"], row["agent_ms"] / row["protocol_ms"])
        cells.append([load, *(f"{figure:.1f}" for figure in figures)])
    return cells


if __name__ == "__main__":
    run(lambda: main(sys.argv[1:]))
