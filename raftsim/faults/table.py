"""Inject and clear faults, and track the active ones so that clearing one doesn't clear any others.

Faults can overlap. For example, a partition and an isolation may cut the same link, and a step and a background fault
may pause the same server. Clearing a fault therefore removes its row, and then restores the state that the remaining
rows describe.
"""

from collections.abc import Callable, Collection, Iterable
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass
from typing import Any

from raftsim.faults.fault import AnyFault, Effect, Fault, InstantFault, ServerFault
from raftsim.faults.index import FaultIndex


@dataclass(eq=False)
class ActiveFault:
    """A row in the table. `on_end` is called just before the fault is cleared."""

    fault: AnyFault
    effect: Effect | None = None
    on_end: Callable[[], None] | None = None


@dataclass(frozen=True)
class Repair:
    """The end of all of a family's faults at one location."""

    family: type[AnyFault]
    location: str


class FaultTable[World]:
    """The active faults in `world`, oldest first. `observer` is called before each injection and each needed repair.

    Each injection runs inside `timer(fault)`, and each repair inside `timer(None)`.
    """

    def __init__(self, world: World) -> None:
        self.world = world
        self.active: FaultIndex[ActiveFault] = FaultIndex()
        self.observer: Callable[[AnyFault | Repair], None] | None = None
        self.timer: Callable[[AnyFault | None], AbstractContextManager[object]] = nullcontext

    @property
    def rows(self) -> list[ActiveFault]:
        """A copy of the active rows."""
        return list(self.active)

    def of(self, kind: type[AnyFault], location: str = "") -> list[ActiveFault]:
        """Return the rows for a class and its subclasses, on one server or everywhere."""
        return self.active.of(kind, location)

    def inject(self, fault: Fault[World]) -> ActiveFault:
        """Inject a fault whose precondition holds. Raises ValueError if a parameter doesn't fit the world's state."""
        if self.observer is not None:
            self.observer(fault)
        self.forget(self.active.where(lambda kind: isinstance(fault, kind.ended_by), fault.location))
        with self.timer(fault):
            row = ActiveFault(fault, fault.inject(self.world, self._faults(fault.family, fault.location)))
        if not isinstance(fault, InstantFault):
            self.active.append(row)
        return row

    def try_inject(self, fault: Fault[World]) -> ActiveFault | None:
        """Inject a fault, or return None if its precondition doesn't hold."""
        return None if fault.unmet_precondition(self.world) else self.inject(fault)

    def inject_untracked(self, fault: Fault[World]) -> None:
        """Inject a fault that expires or is never cleared, so that its rows don't pile up in a long run."""
        self.forget([self.inject(fault)])

    def clear(self, rows: Iterable[ActiveFault]) -> None:
        """Clear whichever of these faults are still active, preserving any effects that other faults also cause."""
        ended = [row.fault for row in self.forget(rows)]
        for family, location in dict.fromkeys((fault.family, fault.location) for fault in ended):
            with self.timer(None):
                family.clear(self.world, location, self._faults(family, location))

    def needs_repair(self, kind: type[Fault[World]], location: str = "") -> bool:
        return kind.needs_repair(self.world, location, self._faults(kind.family, location))

    def repair(self, kind: type[Fault[World]], location: str = "") -> bool:
        """Clear all the faults in a class's family at one location, and return whether that was necessary.

        This also undoes damage that has no row. For example, it restarts a server that exited on its own.
        """
        family = kind.family
        is_needed = self.needs_repair(family, location)
        if is_needed and self.observer is not None:
            self.observer(Repair(family, location))
        self.forget(self.of(family, location))
        with self.timer(None) if is_needed else nullcontext():
            family.clear(self.world, location, ())
        return is_needed

    def forget(self, rows: Iterable[ActiveFault]) -> list[ActiveFault]:
        """Remove and return whichever of these rows are still active, without changing the world."""
        ended = [row for row in rows if row in self.active]
        for row in ended:
            if row.on_end is not None:
                row.on_end()
            self.active.remove(row)
        return ended

    def adopt(self, kind: type[ServerFault[Any]], servers: Collection[str]) -> None:
        """Record that exactly these servers have a fault in this class's family, after another process changed them."""
        targets = {row: row.fault.server for row in self.of(kind.family) if isinstance(row.fault, ServerFault)}
        self.forget(row for row, server in targets.items() if server not in servers)
        for server in sorted(servers):
            if server not in targets.values():
                self.active.append(ActiveFault(kind(server)))

    def _faults(self, family: type[AnyFault], location: str) -> list[AnyFault]:
        return [row.fault for row in self.active.in_effect(family, location)]


def out_of_service(rows: Iterable[ActiveFault]) -> set[str]:
    """Return the servers that don't count toward a quorum because of these faults."""
    return {row.fault.server for row in rows if row.fault.interrupts_service and isinstance(row.fault, ServerFault)}
