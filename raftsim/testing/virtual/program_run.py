"""Connects a program to a simulated cluster, for `simulate` and for property tests."""

import os
import time
from collections.abc import Iterator
from contextlib import contextmanager
from random import Random
from typing import Final

from raftsim.agent.client_environment import reach_loopback
from raftsim.agent.config_values import MAX_SERVERS
from raftsim.scenario.simulated.sim_agent import Inputs
from raftsim.sim.connections import Connections, End
from raftsim.sim.request_faults import RequestFaults
from raftsim.sim.server_clock import EPOCH_NS
from raftsim.sim.world import World
from raftsim.testing.virtual.connection_tap import ConnectionTap
from raftsim.testing.virtual.server_ports import HTTP_PORT, ServerPorts, server_ips
from raftsim.testing.virtual.wire_requests import HttpReader, RpcReader
from raftsim.virtual.cpython_internals import fresh_names_and_ids
from raftsim.virtual.event_loop import Simulation
from raftsim.virtual.failure import Failure
from raftsim.virtual.isolation import leaks_reported, simulated
from raftsim.virtual.process_patches import environment_variables, patched, seeded_random
from raftsim.virtual.replacements import real_function
from raftsim.virtual.schedule import Schedule
from raftsim.virtual.sockets import CLIENT, Network
from raftsim.virtual.stale_timestamps import StaleTimestamps
from raftsim.virtual.stand_ins import Run, activated
from raftsim.virtual.timeline import Timeline

LIMIT_S: Final = 3600.0


@contextmanager
def process_isolated(servers: int) -> Iterator[None]:
    """Prepare the process for a run that starts with this many servers."""
    # Clients may read NO_PROXY only once, so it also lists the servers that the test could add.
    ips = server_ips(max(servers, MAX_SERVERS)).values()
    proxy_exceptions = {
        variable: hosts if hosts == "*" else ",".join([hosts, *ips])
        for variable, hosts in reach_loopback(os.environ).items()
    }
    with patched(), leaks_reported(), environment_variables(proxy_exceptions):
        yield


class ProgramRun:
    """Gives a program the clock and the network of `world`. Create it inside `process_isolated`.

    `simulation` advances the world's time, if the world shouldn't do that by itself.
    """

    def __init__(
        self,
        world: World,
        ports: ServerPorts,
        inputs: Inputs,
        failure: Failure,
        limit_s: float,
        simulation: Simulation | None = None,
    ) -> None:
        seed = self._seed = world.seed
        world.start_pings()
        self.request_faults = RequestFaults(world)
        network = Network(
            Connections(world, CLIENT, self._tap), ports.servers_by_ip, Random(f"{seed}/reads"), ports.routes
        )
        timeline = Timeline(limit_s, real_function(time, "monotonic")())
        self.schedule = Schedule(simulation or world, network, failure, timeline, limit_s)
        ports.serve(world, self.schedule.servers, inputs)
        stale_timestamps = StaleTimestamps(EPOCH_NS / 1e9, real_function(time, "time")())
        self._run = Run(
            self.schedule, network, EPOCH_NS, Random(f"{seed}/program"), Random(f"{seed}/imports"), stale_timestamps
        )

    def _tap(self, host: str, end: End) -> None:
        if host != CLIENT:
            ConnectionTap(self.request_faults, host, end, HttpReader() if end.port == HTTP_PORT else RpcReader())

    @contextmanager
    def active(self) -> Iterator[None]:
        """Put this thread in virtual time for the duration of the block."""
        with seeded_random(self._seed), fresh_names_and_ids(), activated(self._run), simulated():
            yield
