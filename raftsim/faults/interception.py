"""A fault from `request_menu.py` that waits for a request with a given method and path."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol

from raftsim.faults.fault import Effect, EffectCount, Fault, Needs
from raftsim.faults.request_menu import RequestFault


class Interceptions(Protocol):
    def intercept(self, fault: Intercept) -> EffectCount: ...

    def end_interceptions(self, but: Sequence[Intercept]) -> None:
        """Disarm the other faults, and end whatever they've started."""


@dataclass(frozen=True)
class Intercept(Fault[Interceptions]):
    """Strike the `nth` such request that reaches any server from now on.

    If the fault is impossible at that request, or another one has taken it, then it strikes the next that it can.
    """

    name = "intercept"
    needs = Needs.RAFTSIM_SERVER

    method: str
    path: str
    fault: RequestFault
    nth: int = 1

    def inject(self, world: Interceptions, _earlier: Sequence[Intercept], /) -> Effect:
        return Effect(world.intercept(self), "it didn't strike any request")

    @classmethod
    def clear(cls, world: Interceptions, _location: str, remaining: Sequence[Intercept], /) -> None:
        world.end_interceptions(but=remaining)

    def describe(self) -> str:
        return f"{self.method} {self.path} with {self.fault.name}" + (f" (nth {self.nth})" if self.nth > 1 else "")
