"""Clusters for testing other projects, with servers that a test can kill and isolate.

- The `raftsim_cluster` pytest fixture provides live servers as a `RaftsimCluster`.
- `simulate` runs an asyncio program in virtual time against a simulated `VirtualCluster`.
- `clusters` and `faults` are Hypothesis strategies for property tests.
- `ClusterStateMachine` is a base class for stateful property tests.

Both fixtures get their methods from `scenario/cluster_methods.py`, as `Cluster` does. `fixture_cluster.py` adds their
checks of the history in `partial_history.py`, with the help of `scenario/model/deletions.py`.

A property test's cluster is in `tested_cluster.py`, and `examples.py` ties it to a Hypothesis example. The `evidence`
modules report what a pass proved, and `unused_names.py` finds settings that have no effect.
`unmarked_invariants.py` finds checks of a state machine that nothing calls.
`hypothesis_versions.py` and `hypothesis_rules.py` have every use of Hypothesis's private names.
`derived_rules.py` and `replica_invariants.py` test a custom state machine. `class_search/` first tests it without a
cluster, and `first_calls.py` passes the results to the examples. With a previous version of the class,
`version_search.py` compares the two, and `rollout.py` upgrades the servers.
`generated_steps.py` has the steps that `strategies.py` chooses from.
`storms.py` and `varied_setup.py` adapt the generators in `raftsim.storm`.

pytest discovers the plugin automatically once raftsim is installed.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Final

from raftsim.base.garbage_collection import rare_collections
from raftsim.local_cluster.errors import ClusterError

if TYPE_CHECKING:
    from raftsim.base.errors import VacuousTestWarning as VacuousTestWarning
    from raftsim.testing.cluster import RaftsimCluster
    from raftsim.testing.cluster_settings import ClusterSettings as ClusterSettings
    from raftsim.testing.replica_invariants import on_every_replica as on_every_replica
    from raftsim.testing.state_machine import ClusterStateMachine as ClusterStateMachine
    from raftsim.testing.strategies import clusters as clusters
    from raftsim.testing.strategies import fault_steps as fault_steps
    from raftsim.testing.strategies import faults as faults
    from raftsim.testing.strategies import membership_changes as membership_changes
    from raftsim.testing.tested_cluster import TestedCluster as TestedCluster
    from raftsim.testing.virtual.simulate import simulate as simulate
    from raftsim.testing.virtual.virtual_cluster import VirtualCluster as VirtualCluster
    from raftsim.virtual.failure import SimulationStalled as SimulationStalled
    from raftsim.virtual.isolation import OutsideSimulation as OutsideSimulation
    from raftsim.virtual.isolation import SimulationWarning as SimulationWarning

# These are imported on first use, because live servers, virtual time, and property tests each need different modules.
_LAZY_IMPORTS: Final = {
    "ClusterSettings": "testing.cluster_settings",
    "ClusterStateMachine": "testing.state_machine",
    "OutsideSimulation": "virtual.isolation",
    "RaftsimCluster": "testing.cluster",
    "SimulationWarning": "virtual.isolation",
    "SimulationStalled": "virtual.failure",
    "TestedCluster": "testing.tested_cluster",
    "VacuousTestWarning": "base.errors",
    "VirtualCluster": "testing.virtual.virtual_cluster",
    "clusters": "testing.strategies",
    "fault_steps": "testing.strategies",
    "faults": "testing.strategies",
    "membership_changes": "testing.strategies",
    "on_every_replica": "testing.replica_invariants",
    "simulate": "testing.virtual.simulate",
}

__all__ = ["ClusterError", "RaftsimCluster"]  # `import *` must work without Hypothesis.


if not TYPE_CHECKING:  # Otherwise, type checkers would accept any name.

    def __getattr__(name: str) -> object:
        if name not in _LAZY_IMPORTS:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        with rare_collections():  # Imports create many objects, but little garbage.
            return getattr(import_module(f"raftsim.{_LAZY_IMPORTS[name]}"), name)
