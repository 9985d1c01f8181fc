"""Generate traces for the web UI benchmark: a long one, and one with many messages in flight."""

from dataclasses import replace
from pathlib import Path
from typing import Final

from benchmarks.simulation import LOAD, NETWORK, SETTINGS
from raftsim import __version__
from raftsim.raft.settings import Settings
from raftsim.server.faults.delays import Exponential
from raftsim.server.faults.link_model import NetworkModel
from raftsim.sim.clients import Clients, Load
from raftsim.sim.server_identities import Members
from raftsim.sim.world import World
from raftsim.trace.events import DELIVER, SEND, Event
from raftsim.trace.file import Header, TraceWriter

SERVERS: Final = 9
# The number of events to simulate. Longer traces repeat them, which is ten times faster.
SIMULATED_EVENTS: Final = 20_000
STEP_S: Final = 0.1
SLOW_NETWORK: Final = NetworkModel(Exponential(0.5))
LONG_TIMEOUTS: Final = Settings(election_timeout_min_s=10, election_timeout_max_s=20)
LIGHT_LOAD: Final = Load(clients=10, open_loop_interval_s=0.2)
CROWDED: Final = 12_000  # from this event on, about 500 messages are in flight


def long(path: Path, events: int) -> None:
    """Write a trace of nine servers under the standard load from benchmarks.simulation."""
    _write(path, _simulate(SETTINGS, NETWORK, LOAD), events)


def crowded(path: Path) -> int:
    """Write a trace of servers with slow links, and return the number of messages in flight at event `CROWDED`."""
    simulated = _simulate(LONG_TIMEOUTS, SLOW_NETWORK, LIGHT_LOAD)
    _write(path, simulated, SIMULATED_EVENTS)
    arrived = {id(event.subject) for event in simulated[:CROWDED] if event.kind == DELIVER}
    return sum(event.kind == SEND and id(event.subject) not in arrived for event in simulated[:CROWDED])


def _simulate(settings: Settings, network: NetworkModel, load: Load) -> list[Event]:
    events: list[Event] = []
    world = World(SERVERS, seed=1, settings=settings, network=network, checkers=False, observers=[events.append])
    Clients(world, load, 1)
    while len(events) < SIMULATED_EVENTS:
        world.run(STEP_S)
    return events[:SIMULATED_EVENTS]


def _write(path: Path, simulated: list[Event], events: int) -> None:
    members = Members(1, 2)
    servers = {f"n{number}": members.add(f"n{number}").id for number in range(1, SERVERS + 1)}
    with TraceWriter(str(path), Header("benchmark.yaml", "name: benchmark", 1, servers, __version__)) as write:
        for number in range(events):
            repetition, index = divmod(number, len(simulated))
            event = simulated[index]
            write(replace(event, time=event.time + repetition * simulated[-1].time))
        write.end("pass", "")
