"""Leader latency and throughput for various numbers of servers and clients (dissertation chapter 10).

The published numbers were measured with LogCabin on real machines. The simulation derives them from a few basic costs,
three of which are fitted to published numbers:

- The client's round trip, including request processing, is fitted to the latency with one server.
- The latency between servers is fitted to the latency with two servers.
- The leader's work per entry is fitted to the throughput of one server with 100 clients.

Two more costs come directly from the dissertation. A durable 1 KiB write took 0.25 ms, and sending 1 KiB over a gigabit
link takes 8 us per follower. All other numbers are results of the simulation.

The simulation reproduces several findings. A second server adds a round trip but not a second write, and further
servers add no latency for a single client. It also matches the throughput gained from many clients, which drops with
each follower that has to receive every entry. It doesn't reproduce the results for ten clients, where LogCabin was only
half as fast. The model doesn't include contention between LogCabin's threads.
"""

from collections.abc import Callable
from functools import partial
from typing import Any, Final

from raftsim.base.phrases import counted
from raftsim.machine.variable_commands import put_command
from raftsim.measure.published.experiment_result import Axis, Chart, Expected, Measured, Part, Point
from raftsim.measure.published.published_data import published_data
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.requests import OK, Command, Outcome
from raftsim.sim.disk import DiskModel
from raftsim.sim.world import World

WRITE_S: Final = 0.00025  # a durable 1 KiB write, as published
CLIENT_S: Final = 0.00042  # client round trip, including request processing: 0.67 ms minus one write
ONE_WAY_S: Final = 0.000155  # latency between servers: (0.98 ms - 0.67 ms) / 2
ENTRY_S: Final = 0.000034  # the leader's work per entry: 1 / 29,464
SEND_S: Final = 0.0000082  # cost per follower: 1 KiB at 1 Gbit/s
JITTER: Final = 0.1  # maximum relative variation in latencies and write times, in either direction

SERVERS: Final = (1, 2, 3, 4, 5)
CLIENTS: Final = (1, 10, 100)
TRIALS: Final = 5
WARM_UP_S: Final = 0.02
RUN_S: Final = 0.2
WITHIN: Final = 0.15
EXACT: Final = 0.01
CHART: Final = Chart(
    "operations per second by number of servers", Axis("servers", singular="server"), Axis("/s", log=True)
)

PUBLISHED: Final[dict[str, list[float]]] = published_data("throughput")["operations_per_s"]
VALUE: Final = Command(put_command("default", "key", {"value": "x" * 1024}, None, 0))


def _cluster(servers: int, seed: int, jitter: float) -> tuple[World, str]:
    """Start a cluster and wait for it to elect a leader. Return the simulation and the leader's name."""

    def around(mean_s: float) -> tuple[float, float]:
        return mean_s * (1 - jitter), mean_s * (1 + jitter)

    network = NetworkModel(Uniform(*around(ONE_WAY_S)))
    disk = DiskModel(*around(WRITE_S))
    world = World(servers, seed=seed, network=network, disk=disk, checkers=False)
    world.run_until(lambda: any(_ready(world, name) for name in world.names), 60)
    leader = world.leader()
    assert leader is not None
    return world, leader


def _ready(world: World, name: str) -> bool:
    node = world.hosts[name].node
    return node is not None and node.raft.ready


class _Clients:
    """Closed-loop clients, each of which sends its next request as soon as it gets a response.

    `completed` counts the responses.
    """

    def __init__(self, world: World, leader: str, count: int) -> None:
        self.completed = 0
        self._world = world
        self._leader = leader
        for number in range(count):
            world.after(CLIENT_S * number / count, self._send)

    def _send(self) -> None:
        self._world.after(CLIENT_S / 2, self._arrive)

    def _arrive(self) -> None:
        self._world.submit(self._leader, VALUE, self._on_response)

    def _on_response(self, outcome: Outcome) -> None:
        assert outcome.kind == OK, outcome
        self._world.after(CLIENT_S / 2, self._count)

    def _count(self) -> None:
        self.completed += 1
        self._send()


def operations_per_s(servers: int, clients: int, seed: int) -> float:
    """Return a cluster's throughput with the given number of closed-loop clients."""
    world, leader = _cluster(servers, seed, JITTER)
    world.slow_apply(leader, ENTRY_S + SEND_S * (servers - 1))
    load = _Clients(world, leader, clients)
    world.run(WARM_UP_S)
    before = load.completed
    world.run(RUN_S)
    return (load.completed - before) / RUN_S


def _rates(clients: int, seed: int) -> Measured:
    rates = [operations_per_s(servers, clients, seed) for servers in SERVERS]
    return Measured((*rates, rates[0] / rates[-1]), _line(rates))


def _line(rates: list[float]) -> tuple[Point, ...]:
    return tuple((float(servers), rate) for servers, rate in zip(SERVERS, rates, strict=True))


def _client_series(clients: int) -> Part:
    published = PUBLISHED[counted(clients, "client")]
    bounds = [None if clients == 10 else WITHIN * rate for rate in published]
    rates = [
        Expected(counted(servers, "server"), rate, bound, "/s")
        for servers, rate, bound in zip(SERVERS, published, bounds, strict=True)
    ]
    slowdown = published[0] / published[-1]
    ratio = Expected("1 server / 5 servers", slowdown, WITHIN * slowdown, "")
    return Part(partial(_rates, clients), (*rates, ratio), _line(published))


# Latency of a single write, excluding client latency and jitter


def unchanged(world: World, leader: str) -> None:
    """Leave the cluster unchanged, so that the leader sends Appends in parallel with its own disk write."""


def write_first(world: World, leader: str) -> None:
    """Emulate a leader that writes an entry to disk before sending it, by delaying its messages by one write."""
    for name in world.names:
        if name != leader:
            world.link(leader, name, NetworkModel(Uniform(ONE_WAY_S + WRITE_S, ONE_WAY_S + WRITE_S)))


def slow_leader(world: World, leader: str) -> None:
    """Make the leader's disk four times slower than the others.

    A leader only commits an entry once the entry is on its own disk.
    """
    world.disk(leader).slow(4)


def latency_ms(prepare: Callable[[World, str], Any], seed: int) -> Measured:
    """Measure one write on an idle three-server cluster, from its arrival at the leader until the response."""
    world, leader = _cluster(3, seed, 0.0)
    prepare(world, leader)
    start = world.now
    world.request(leader, VALUE)
    return Measured((1000 * (world.now - start),))


def _one_write(prepare: Callable[[World, str], Any], expected_s: float) -> Part:
    expected = Expected("latency", 1000 * expected_s, EXACT * 1000 * expected_s)
    return Part(partial(latency_ms, prepare), (expected,))


SERIES: Final = {
    "one write": _one_write(unchanged, 2 * ONE_WAY_S + WRITE_S),
    "leader writes first": _one_write(write_first, 2 * ONE_WAY_S + 2 * WRITE_S),
    "leader 4 times as slow": _one_write(slow_leader, max(4 * WRITE_S, 2 * ONE_WAY_S + WRITE_S)),
    **{counted(clients, "client"): _client_series(clients) for clients in CLIENTS},
}
# Display labels. The series and metric names themselves are JSON values in the output of `raftsim experiment`.
LABELS: Final = {
    "one write": "single write",
    "leader writes first": "leader writes before sending",
    "leader 4 times as slow": "leader's disk 4x slower",
    "latency": "latency",
    "1 server / 5 servers": "ratio of 1 to 5 servers",
    **{name: name for name in (counted(clients, "client") for clients in CLIENTS)},
    **{name: name for name in (counted(servers, "server") for servers in SERVERS)},
}
