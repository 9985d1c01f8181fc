"""Faults that make a server's clock run at the wrong rate or jump forward."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, Protocol

from raftsim.faults.fault import Effect, EffectCount, Needs, ServerFault
from raftsim.faults.parameters import Duration, Number, parameter

MAX_RATE: Final = 1000.0
_LONGEST_JUMP_S: Final = 100_000 * 3600.0


class Clocks(Protocol):
    def set_clock(self, name: str, *, rate: float = 1.0, jump_s: float = 0.0) -> EffectCount:
        """Move a clock forward by `jump_s`, then run it at `rate` times normal speed, even after a restart."""


@dataclass(frozen=True)
class ClockFault(ServerFault[Clocks]):
    name = "clocks"
    needs = Needs.RAFTSIM_SERVER
    in_background = False

    @classmethod
    def clear(cls, world: Clocks, server: str, remaining: Sequence[ClockFault], /) -> None:
        world.set_clock(server, rate=_combined_rate(remaining))


@dataclass(frozen=True)
class SkewClock(ClockFault):
    """Change a server's clock. The change persists across restarts.

    If `rate` is None, the clock keeps its current rate.
    """

    name = "clock"
    requires_a_parameter = True

    rate: float | None = field(
        default=None,
        metadata=parameter(Number("rate", 1 / MAX_RATE, MAX_RATE, help="Run the clock at N times normal speed.")),
    )
    jump_s: float = field(
        default=0.0, metadata=parameter(Duration("jump", longest_s=_LONGEST_JUMP_S, help="Move the clock forward."))
    )

    @property
    def scope(self) -> Hashable:
        return "time" if self.rate is None else "rate"

    def inject(self, world: Clocks, earlier: Sequence[ClockFault], /) -> Effect:
        rate = _combined_rate([*earlier, self])
        was_read = world.set_clock(self.server, rate=rate, jump_s=self.jump_s)
        if rate == _combined_rate(earlier) and not self.jump_s:
            return Effect(lambda: 0, f"{self.server}'s clock already runs at this rate")
        return Effect(was_read, f"{self.server} never read its clock")

    def settings(self, _now_s: float, /) -> Mapping[str, object]:
        return {} if self.jump_s else {"rate": object()}  # `inject` has already compared the rates


@dataclass(frozen=True)
class DriftClock(ClockFault):
    """Set a clock's underlying rate, which a skew multiplies. A scenario's `clock` section injects this."""

    name = "drift"
    has_step = False

    rate: float

    def inject(self, world: Clocks, earlier: Sequence[ClockFault], /) -> None:
        world.set_clock(self.server, rate=_combined_rate([*earlier, self]))


def _combined_rate(faults: Sequence[ClockFault]) -> float:
    """Return the product of the latest drift and the latest skew."""
    drift = skew = 1.0
    for fault in faults:
        if isinstance(fault, DriftClock):
            drift = fault.rate
        elif isinstance(fault, SkewClock) and fault.rate is not None:
            skew = fault.rate
    return drift * skew
