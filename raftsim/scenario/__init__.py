"""The scenario language for testing Raft clusters, and its runner for simulated and live clusters.

The public API consists of `Cluster`, the types of its arguments and results, and the exceptions that it raises.

- `model/`: the scenario data model, and `Target`, the interface to the cluster under test
- `language/`: reads and writes scenario files
- `steps/`: executes steps and final checks
- `simulated/`, `agents/`, `live/`: the implementations of `Target` for the two tiers and for live servers
- `tiers.py`: creates the target for a scenario's tier
- `runner.py`, `record_replay.py`, `python_api.py`: run a scenario in full, with a trace, or step by step from Python
- `cluster_methods.py`, `fault_shorthand.py`, `cluster_options.py`: the methods and settings of every Python cluster
- `single_run.py`, `junit_xml.py`: one run of `raftsim run`, and its result for CI
- `step_parser.py`: parses single steps for Python programs and the web UI
- `recording.py`: saves the calls of a Python program as a scenario file
- `live_runner.py`: runs a scenario on live servers, which simulated runs must not import
- `interactive/`: clusters that users control from the web UI
"""

from importlib import import_module
from typing import TYPE_CHECKING, Final

__all__ = [
    "BadScenario",
    "CallOutcome",
    "Cluster",
    "Condition",
    "Configuration",
    "Ended",
    "Figures",
    "FinalCondition",
    "Head",
    "InvariantBroken",
    "Outage",
    "Outcome",
    "PeerChange",
    "RequestFailed",
    "TargetError",
]

_MODULES: Final = {
    "BadScenario": ".language.problems",
    "CallOutcome": ".model.call_outcome",
    "Cluster": ".python_api",
    "Condition": ".language.condition_types",
    "Configuration": ".model.membership",
    "Ended": ".steps.run_context",
    "Figures": "..trace.timeline.figures",
    "FinalCondition": ".language.condition_types",
    "Head": ".language.head_types",
    "InvariantBroken": ".model.target",
    "Outage": "..trace.timeline.figures",
    "PeerChange": ".model.membership",
    "RequestFailed": "..base.errors",
    "TargetError": ".model.target",
    "Outcome": "..server.requests",
}

if TYPE_CHECKING:
    from raftsim.base.errors import RequestFailed
    from raftsim.scenario.language.condition_types import Condition, FinalCondition
    from raftsim.scenario.language.head_types import Head
    from raftsim.scenario.language.problems import BadScenario
    from raftsim.scenario.model.call_outcome import CallOutcome
    from raftsim.scenario.model.membership import Configuration, PeerChange
    from raftsim.scenario.model.target import InvariantBroken, TargetError
    from raftsim.scenario.python_api import Cluster
    from raftsim.scenario.steps.run_context import Ended
    from raftsim.server.requests import Outcome
    from raftsim.trace.timeline.figures import Figures, Outage
else:

    def __getattr__(name: str) -> object:
        """Import the exported classes on first use, so that commands can import `library.py` without the simulator."""
        if name not in _MODULES:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(_MODULES[name], __name__), name)
