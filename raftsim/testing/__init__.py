"""Clusters for the tests of other projects, which can kill and isolate servers.

- The pytest fixture `raftsim_cluster` has real servers: `RaftsimCluster`.
- `simulate` runs an asyncio program with simulated servers in virtual time: `VirtualCluster`.
- `clusters` and `faults` are strategies of Hypothesis for property tests.

`pytest` finds the plug-in by itself once raftsim is installed.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any, Final

from raftsim.local_cluster.errors import ClusterError
from raftsim.testing.cluster import RaftsimCluster

if TYPE_CHECKING:
    from raftsim.testing.strategies import TestedCluster as TestedCluster
    from raftsim.testing.strategies import clusters as clusters
    from raftsim.testing.strategies import faults as faults
    from raftsim.testing.virtual.isolation import OutsideSimulation as OutsideSimulation
    from raftsim.testing.virtual.simulate import simulate as simulate
    from raftsim.testing.virtual.threads import StandsStill as StandsStill
    from raftsim.testing.virtual.virtual_cluster import VirtualCluster as VirtualCluster

_LATER: Final = {  # loaded when they are first used: tests with real servers need no simulator, nor hypothesis
    "OutsideSimulation": "virtual.isolation",
    "StandsStill": "virtual.threads",
    "TestedCluster": "strategies",
    "VirtualCluster": "virtual.virtual_cluster",
    "clusters": "strategies",
    "faults": "strategies",
    "simulate": "virtual.simulate",
}

__all__ = ["ClusterError", "RaftsimCluster"]  # `import *` must not need hypothesis


def __getattr__(name: str) -> Any:
    if name not in _LATER:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f"raftsim.testing.{_LATER[name]}"), name)
