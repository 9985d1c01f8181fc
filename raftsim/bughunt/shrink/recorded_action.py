"""The actions in a recording. They're plain data, because a mutant's copy of the package has its own classes."""

from __future__ import annotations

from dataclasses import astuple, dataclass
from typing import Any, Final, Self

from raftsim.faults.catalog import FAMILIES, FAULTS
from raftsim.faults.fault import AnyFault
from raftsim.faults.table import Repair

LEAD: Final = "lead"  # the verb for winning an election
APPEND_CHANGE: Final = "append-change"  # the verb for appending a configuration, if the next action is timed to that
ADD: Final = "add"  # the verb for starting a new server


@dataclass(frozen=True, slots=True)
class RecordedAction:
    """A fault, a repair, or a request. `time_s` is rounded to microseconds, as it would be in a scenario file.

    For a fault, `verb` and `args` are its name and fields. For a repair, they're the family's name and the location.
    """

    time_s: float
    verb: str
    args: tuple[Any, ...] = ()
    is_repair: bool = False

    @classmethod
    def of(cls, time_s: float, change: AnyFault | Repair) -> Self:
        if isinstance(change, Repair):
            return cls(time_s, change.family.name, (change.location,), is_repair=True)
        return cls(time_s, change.name, astuple(change))


def fault_or_repair(action: RecordedAction) -> AnyFault | Repair | None:
    """Rebuild an action with the classes of this copy of the package. Return None for any other kind of action."""
    if action.is_repair:
        return Repair(FAMILIES[action.verb], *action.args)
    return FAULTS[action.verb](*action.args) if action.verb in FAULTS else None
