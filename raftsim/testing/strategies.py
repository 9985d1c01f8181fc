"""Hypothesis strategies for property tests: simulated clusters, and faults in the words of scenarios.

The whole account of a run is printed for the smallest example that fails.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from hypothesis import note
from hypothesis import strategies as st

from raftsim.machine.base import Machine
from raftsim.scenario import Cluster
from raftsim.scenario.steps.run_context import Ended, Line
from raftsim.scenario.steps.run_report import INVALID, VACUOUS

MOST_STEPS: Final = 20  # on average a fifth less; lists of a handful miss bugs that need several faults in a row
Step = dict[str, Any]  # as in a scenario file

_SERVERS: Final = ("leader", "leader", "follower")
_TIMES: Final = ("100ms", "1s")
_STEPS: Final[list[Step | None]] = [
    *[None] * 4,  # first, because failing examples shrink towards it
    *({verb: server} for server in _SERVERS for verb in ("crash", "isolate", "pause")),
    *({verb: "all"} for verb in ("restart", "restart", "heal", "heal", "resume")),
    *({"run": time} for time in _TIMES),
    *({"disk": {"node": server, "stall": time}} for server in ("leader", "follower") for time in _TIMES),
    {"clock": {"node": "follower", "rate": 1.5}},
]


class TestedCluster(Cluster):
    """A simulated cluster, with the steps of scenarios as methods. `command` and `write` send requests."""

    __test__ = False  # pytest takes its name for that of tests

    def __repr__(self) -> str:
        return f"<{len(self.names)} simulated servers>"

    def fault(self, step: Step) -> None:
        """Take a step. Nothing happens if it is impossible now, such as the crash of a server that is down."""
        ((verb, value),) = step.items()
        try:
            self._take(verb, value, {})
        except Ended as end:
            if end.verdict not in (INVALID, VACUOUS):
                raise

    def repair(self) -> None:
        """End all faults, and wait until the servers agree."""
        self.calm()
        self.until({"converged": True}, within="60s")


@st.composite
def faults(draw: st.DrawFn, /, most: int = MOST_STEPS) -> list[Step]:
    """Lists of steps that break servers, links, disks and clocks, repair them, or let time pass.

    No disk loses data. Failing lists become as short as possible.
    """
    drawn = draw(st.lists(st.sampled_from(_STEPS), min_size=most, max_size=most))
    return [step for step in drawn if step is not None]


@st.composite
def clusters(
    draw: st.DrawFn, /, machine: str | Callable[[], Machine] = "", nodes: int | None = None, **head: Any
) -> TestedCluster:
    """Simulated clusters of three or five servers, or of `nodes`, that save snapshots all the time.

    `machine`: the class or the name of an own state machine. `head`: other keys that a scenario has above its steps.
    """
    seed = draw(st.integers(0, 1000))
    size = draw(st.sampled_from((3, 5))) if nodes is None else nodes
    cluster = {"nodes": size, "snapshot": {"threshold": draw(st.integers(2, 10)), "trailing": 0}}
    own = {"machine": machine} if machine else {}
    return TestedCluster.simulated(seed, _tell, **{**head, "cluster": cluster | head.get("cluster", {}), **own})


def _tell(line: Line) -> None:
    note(f"{line.time_s:8.3f}s  {line.text}")
