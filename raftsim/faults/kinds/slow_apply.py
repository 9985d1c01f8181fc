"""A fault that slows down a server's state machine."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from raftsim.faults.fault import Effect, EffectCount, Needs, ServerFault
from raftsim.faults.parameters import Duration, parameter


class StateMachines(Protocol):
    def slow_apply(self, name: str, apply_s: float) -> EffectCount:
        """Make a server take `apply_s` seconds to apply each entry, even after a restart."""


@dataclass(frozen=True)
class SlowApply(ServerFault[StateMachines]):
    """Make servers slow to apply entries."""

    name = "slow"
    needs = Needs.RAFTSIM_SERVER
    in_background = False

    apply_s: float = field(metadata=parameter(Duration("apply", help="The time that each entry takes.")))

    @property
    def scope(self) -> Hashable:
        return self.name

    def inject(self, world: StateMachines, _earlier: Sequence[SlowApply], /) -> Effect:
        return Effect(world.slow_apply(self.server, self.apply_s), "the server didn't apply any entries")

    @classmethod
    def clear(cls, world: StateMachines, server: str, remaining: Sequence[SlowApply], /) -> None:
        world.slow_apply(server, remaining[-1].apply_s if remaining else 0.0)

    def settings(self, _now_s: float, /) -> Mapping[str, object]:
        return {"apply": self.apply_s}
