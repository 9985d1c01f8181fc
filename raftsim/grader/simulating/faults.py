"""A run's faults, which `fault_schedules.py` generates and `fault_scheduler.py` starts.

The faults are kept in a list so that a run can replay any subset of them. All times are multiples of the
implementation's election timeout, so faults overlap with elections no matter which timeouts it uses.
"""

from dataclasses import dataclass
from enum import Enum, auto
from typing import Final

from raftsim.grader.simulating.fault_patterns import Pattern

FAULT_PHASE: Final = 25.0  # duration of the fault phase
CLIENTS: Final = 2
MEDIAN_DELAY: Final = 0.02
BASELINE_LATE: Final = 0.1


class Trigger(Enum):
    """Something that a server does, which makes it the target of a waiting fault."""

    ELECTED = auto()
    VOTED = auto()
    APPLIED = auto()
    SNAPSHOTTED = auto()


@dataclass(frozen=True, slots=True)
class PlannedFault:
    """A scheduled fault.

    `server` and `other` are server names. If `at_leader` is true, the fault targets whichever server is the leader at
    the time, and falls back to `server` if there is none. `fraction` is a random number between 0 and 1 whose meaning
    depends on the pattern. `choices` seeds any choices that depend on the cluster's state.

    `commands` is the size of a burst of commands that the target receives as the fault starts. A fault with a `trigger`
    waits for the next server that does that, and targets that server instead. If `comeback` is true, the target's timer
    expires soon after the fault ends, so that a former leader is likely to be elected again. For `slow_heal` after
    the fault ends, messages to the target are delayed, so they arrive out of order while it catches up.
    """

    pattern: Pattern
    at: float
    length: float
    server: str
    other: str
    at_leader: bool
    fraction: float
    commands: int = 0
    trigger: Trigger | None = None
    comeback: bool = False
    slow_heal: float = 0.0
    choices: int = 0


@dataclass(frozen=True, slots=True)
class Plan:
    """The faults for one run.

    `loss`, `duplicate`, `late`, and `echo` apply to all messages during the fault phase. One message in a hundred takes
    longer than `late`, so it can arrive after an election. `echo` is the fraction of messages that are delivered a
    second time, much later.

    `stall` is the longest that a goroutine in a lab solution waits for a free lock. Some RPC replies are held for
    longer.

    The servers in `lazy_snapshots` take snapshots less often than the others. A server receives each snapshot
    `snapshot_time` after it was taken, and may apply more entries in the meantime.

    `early_minority` and `late_minority` seed the choice of servers that stay down while the others must serve, or are 0
    for none. The early one is killed as the faults end, and the late one after the cluster has recovered.

    Only shrinking changes the remaining fields. Each `variant` is a different run with the same faults. The settings
    in `at_default` aren't drawn. If `is_impatient` is true, a long log doesn't extend the deadline for recovery. That
    shortens a stuck run, but it can also fail a correct implementation.
    """

    faults: tuple[PlannedFault, ...]
    loss: float = 0.0
    duplicate: float = 0.0
    late: float = BASELINE_LATE
    echo: float = 0.0
    stall: float = 0.0
    lazy_snapshots: tuple[str, ...] = ()
    snapshot_time: float = 0.0
    early_minority: int = 0
    late_minority: int = 0
    length: float = FAULT_PHASE
    clients: int = CLIENTS
    variant: int = 0
    at_default: tuple[str, ...] = ()
    is_impatient: bool = False
    ends_after_recovery: bool = False
    skips_operations: bool = False  # whether the recovered cluster gets no addition and no leadership transfers

    def conditions(self, unit_s: float) -> list[str]:
        """Describe the faults that apply to the entire run. `unit_s` is the election timeout."""
        parts = [f"{self.loss:.0%} lost"] if self.loss else []
        if self.duplicate:
            parts.append(f"{self.duplicate:.0%} duplicated")
        if self.late != BASELINE_LATE:
            parts.append(f"1% delayed by more than {self.late * unit_s:.3g} s")
        if self.echo:
            parts.append(f"up to {self.echo:.0%} redelivered much later")
        conditions = [f"message faults: {', '.join(parts)}"] if parts else []
        if self.stall:
            conditions.append("some goroutines are delayed before they acquire a lock or receive an RPC reply")
        if self.snapshot_time:
            conditions.append(f"each snapshot takes {self.snapshot_time * unit_s:.3g} s to write")
        return conditions
