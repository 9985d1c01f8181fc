"""The scenario language for testing a Raft cluster, and its runner for simulated clusters and real servers.

The public API is `Cluster` and the exceptions that its steps raise: `Ended`, `InvariantBroken` and `BadScenario`.

- `model/`: a scenario as values, and `Target`, the interface of the cluster that it runs on
- `language/`: reads and writes scenario files
- `steps/`: carries out each step and final check
- `simulated/`, `live/`: the two implementations of `Target`
- `runner.py`, `record_replay.py`, `python_api.py`: run a whole scenario, with a trace, or step by step from Python
- `interactive/`: clusters that users control from the web UI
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
