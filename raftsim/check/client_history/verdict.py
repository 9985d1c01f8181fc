"""The result of a linearizability check, and its text report."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final, Literal

from raftsim.base.phrases import counted
from raftsim.check.client_history.models import Value
from raftsim.check.client_history.operation import Operation, shown

OK: Final = "ok"
VIOLATED: Final = "violated"
UNKNOWN: Final = "unknown"

# The text that users see for each key of `decided_by`. The stages are defined in linearizable.py.
STAGE_LABELS: Final = {
    "witness": "replaying the claimed order",
    "zones": "zone analysis",
    "sweep": "state enumeration",
    "search": "backtracking search",
}

_SHOWN: Final = 12  # maximum number of operations or states to list


@dataclass(frozen=True, slots=True)
class Counterexample:
    """The shortest non-linearizable history for these keys. It ends when `last` returns.

    `prefix` is that history, with any operation that returned after `last` treated as open. `states` lists every
    possible state just before the end, as a mapping from key to value, or is None if there are too many to compute.
    `pending` lists the operations that had been called but hadn't returned.
    """

    keys: tuple[str, ...]
    prefix: tuple[Operation, ...]
    last: Operation
    states: tuple[Mapping[str, Value], ...] | None
    pending: tuple[Operation, ...]

    def __str__(self) -> str:
        keys = f"key {self.keys[0]!r}" if len(self.keys) == 1 else f"keys {', '.join(map(repr, self.keys))}"
        lines = [
            f"The history of {keys} stops being linearizable at operation {len(self.prefix)}:",
            f"  {self.last}",
        ]
        if self.states is not None:
            lines.append("No ordering of the earlier operations allows this result. Possible values just before it:")
            lines += _listed([self._state(state) for state in self.states])
        lines.append(
            "Operations in progress at the time:"
            if self.pending
            else "No other operations were in progress at the time."
        )
        lines += _listed([str(operation) for operation in self.pending])
        return "\n".join(lines)

    def _state(self, state: Mapping[str, Value]) -> str:
        return shown(state[self.keys[0]]) if len(self.keys) == 1 else shown(state)


@dataclass(frozen=True, slots=True)
class CheckResult:
    """The result of a linearizability check.

    `verdict` is OK, VIOLATED (with a counterexample), or UNKNOWN. UNKNOWN isn't a pass. `undecided` then lists the
    groups of keys that exceeded the budget. `decided_by` counts the groups that each of the checker's methods decided.

    If you gave the checker your system's own order of operations, and that order is invalid, `order` explains why.
    That's a bug in the system, even if clients couldn't observe it. Otherwise, `order` is "".
    """

    verdict: Literal["ok", "violated", "unknown"]
    operations: int
    decided_by: Mapping[str, int] = field(default_factory=dict)
    counterexample: Counterexample | None = None
    undecided: tuple[tuple[str, ...], ...] = ()  # the keys of each part that exceeded the budget
    order: str = ""

    def __str__(self) -> str:
        if self.verdict == VIOLATED:
            return f"not linearizable. {self.counterexample}"
        if self.verdict == UNKNOWN:
            keys = "; ".join(", ".join(part) for part in self.undecided)
            return f"unknown: too much concurrency to check {self.operations} operations (undecided keys: {keys})"
        stages = ", ".join(
            f"{counted(count, 'key group')} checked by {STAGE_LABELS[stage]}"
            for stage, count in self.decided_by.items()
        )
        return f"linearizable: {counted(self.operations, 'operation')}" + (f" ({stages})" if stages else "")


def _listed(lines: list[str]) -> list[str]:
    omitted = len(lines) - _SHOWN
    return [f"  {line}" for line in lines[:_SHOWN]] + ([f"  and {omitted} more"] if omitted > 0 else [])
