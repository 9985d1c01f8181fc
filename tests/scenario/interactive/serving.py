"""Virtual clusters with ports. A thread drives them, as the main thread does in `raftsim demo -time=virtual`."""

import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from typing import Any

from raftsim.scenario.interactive.http_ports import HttpPorts
from raftsim.scenario.interactive.time_travel import RewindableCluster
from raftsim.scenario.interactive.virtual_cluster import VirtualCluster
from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.scenario.model.scenario_model import Scenario

PATIENCE_S = 60
THREE = {"name": "three", "cluster": {"nodes": 3}}


def events(history: RewindableCluster) -> list[str]:
    return [line for lines in history.recorded() for line in lines][1:-1]


@contextmanager
def with_leader(**cluster: Any) -> Iterator[tuple[VirtualCluster, HttpPorts]]:
    """Start three servers and wait for a leader. `cluster` holds extra keys for the scenario's `cluster` section."""
    scenario = scenario_from_head({"name": "three", "cluster": {"nodes": 3, **cluster}}, "")
    with HttpPorts(acl=scenario.cluster.acl) as ports, closing(VirtualCluster(scenario, 1, ports)) as three:
        while three.target.leader() is None:
            ports.serve(three.turn())
        yield three, ports


@contextmanager
def served(**cluster: Any) -> Iterator[tuple[VirtualCluster, HttpPorts]]:
    """Like `with_leader`, but keep the cluster running until the block exits."""
    with with_leader(**cluster) as (three, ports), _running(three, ports):
        yield three, ports


@contextmanager
def remembered(scenario: Scenario | None = None) -> Iterator[tuple[RewindableCluster, HttpPorts]]:
    """Run a rewindable cluster until the block exits."""
    with (
        HttpPorts() as ports,
        closing(RewindableCluster(scenario or scenario_from_head(THREE, ""), 1, ports)) as history,
        _running(history, ports),
    ):
        yield history, ports


@contextmanager
def _running(cluster: VirtualCluster | RewindableCluster, ports: HttpPorts) -> Iterator[None]:
    over = threading.Event()

    def advance() -> None:
        while not over.is_set():
            ports.serve(cluster.turn())

    with ThreadPoolExecutor(1) as pool:
        passing = pool.submit(advance)
        try:
            yield
        finally:
            over.set()
            cluster.pace.set(1)
            passing.result(PATIENCE_S)
