"""Scenarios: a language for tests of a Raft cluster, and its runner for simulated clusters and real servers.

For programs: `Cluster`, and `Ended` for a step that fails.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from raftsim.scenario.language.problems import BadScenario
    from raftsim.scenario.model.target import InvariantBroken
    from raftsim.scenario.python_api import Cluster
    from raftsim.scenario.steps.run_context import Ended

__all__ = ["BadScenario", "Cluster", "Ended", "InvariantBroken"]


def __getattr__(name: str) -> Any:
    """Loads the exported classes when one of them is first used: the command line seldom needs them."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from raftsim.scenario.language.problems import BadScenario
    from raftsim.scenario.model.target import InvariantBroken
    from raftsim.scenario.python_api import Cluster
    from raftsim.scenario.steps.run_context import Ended

    return {exported.__name__: exported for exported in (BadScenario, Cluster, Ended, InvariantBroken)}[name]
