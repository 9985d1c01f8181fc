"""The scenario language for testing Raft clusters, and its runner for simulated and live clusters.

The public API consists of `Cluster` and the exceptions that its steps raise: `Ended`, `InvariantBroken`, and
`BadScenario`.

- `model/`: the scenario data model, and `Target`, the interface to the cluster under test
- `language/`: reads and writes scenario files
- `steps/`: executes steps and final checks
- `simulated/`, `live/`: the two implementations of `Target`
- `runner.py`, `record_replay.py`, `python_api.py`: run a scenario in full, with a trace, or step by step from Python
- `live_runner.py`: runs a scenario on live servers, which simulated runs must not import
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
    """Import the exported classes on first use, so that commands can import `library.py` without the simulator."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from raftsim.scenario.language.problems import BadScenario  # noqa: PLC0415
    from raftsim.scenario.model.target import InvariantBroken  # noqa: PLC0415
    from raftsim.scenario.python_api import Cluster  # noqa: PLC0415
    from raftsim.scenario.steps.run_context import Ended  # noqa: PLC0415

    return {exported.__name__: exported for exported in (BadScenario, Cluster, Ended, InvariantBroken)}[name]
