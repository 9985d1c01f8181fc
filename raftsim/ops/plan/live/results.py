"""The data that a rehearsal returns: what it measured, and how that differs from the prediction."""

from dataclasses import dataclass
from typing import Final, Literal

from raftsim.ops.plan.step_safety import Pause

Result = Literal["confirmed", "worse", "unknown"]

CONFIRMED: Final = "confirmed"  # the whole runbook ran, and nothing was less safe than predicted
WORSE: Final = "worse"  # something was less safe than predicted, or a command didn't have its stated effect
UNKNOWN: Final = "unknown"  # the rehearsal couldn't be completed

DifferenceKind = Literal["command", "effect", "writes", "tolerance", "members", "downtime"]


@dataclass(frozen=True, slots=True)
class Observation:
    """The state of the local cluster. A server is `up` if it responds and follows the leader, if there is one."""

    voters: frozenset[str] = frozenset()
    non_voters: frozenset[str] = frozenset()
    up: frozenset[str] = frozenset()
    leader: str = ""
    behind: frozenset[str] = frozenset()  # the servers that lack entries that were committed at the last observation

    @property
    def members(self) -> frozenset[str]:
        return self.voters | self.non_voters

    @property
    def voters_up(self) -> frozenset[str]:
        return self.voters & self.up

    @property
    def tolerance(self) -> int:
        """The number of further voter failures that leave a quorum. It's negative if quorum is already lost."""
        return len(self.voters_up) - (len(self.voters) // 2 + 1)


@dataclass(frozen=True, slots=True)
class Difference:
    """A way in which a step didn't go as predicted. `is_worse` is False if the cluster was no less safe for it."""

    step: int
    kind: DifferenceKind
    predicted: str
    measured: str
    is_worse: bool = True


@dataclass(frozen=True, slots=True)
class CommandRun:
    """A command as the runbook prints it, and as it ran against the local servers."""

    printed: str
    executed: str
    exit_code: int | None  # None if it timed out


@dataclass(frozen=True, slots=True)
class Measurement:
    """What happened during one step of the plan. Step 0 is the start."""

    step: int
    observation: Observation
    downtime_s: float
    is_writable: bool  # at the end of the step
    commands: tuple[CommandRun, ...] = ()
    failures: tuple[Difference, ...] = ()  # instructions that didn't have their stated effect


@dataclass(frozen=True, slots=True)
class Expected:
    """The prediction for one step of the plan.

    Autopilot's timing varies, so `states` lists every state that the step can end in, with the least safe one first.
    """

    title: str
    states: tuple[Observation, ...]
    downtime: Pause


@dataclass(frozen=True, slots=True)
class Rehearsal:
    """The result of a rehearsal. If it couldn't be completed, `obstacle` says why."""

    product: str  # the title and version of the installed product
    expected: tuple[Expected, ...] = ()
    measurements: tuple[Measurement, ...] = ()
    differences: tuple[Difference, ...] = ()
    obstacle: str = ""
    notes: tuple[str, ...] = ()  # how the local cluster differs from the model
    is_safe_order: bool = False  # whether it rehearsed the suggested order instead of the given plan

    @property
    def result(self) -> Result:
        if any(difference.is_worse for difference in self.differences):
            return WORSE
        return UNKNOWN if self.obstacle else CONFIRMED
