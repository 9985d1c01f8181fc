"""Clock faults: the time that a drifting or jumping clock shows at a given true time."""

from __future__ import annotations

from dataclasses import dataclass
from math import inf


@dataclass(frozen=True, slots=True)
class ClockModel:
    """A clock that showed `shown` at the true time `set_at`, and runs `rate` times as fast as true time since.

    Raises ValueError unless the clock runs forward.
    """

    set_at: float
    shown: float
    rate: float

    def __post_init__(self) -> None:
        if not 0 < self.rate < inf:
            raise ValueError(f"a clock runs forward: its rate is more than 0, got {self.rate}")

    def shows(self, true: float) -> float:
        """The time that the clock shows at this true time."""
        return self.shown + (true - self.set_at) * self.rate

    def true_time(self, shown: float) -> float:
        """The true time at which the clock shows `shown`."""
        if self.rate == 1.0 and self.shown == self.set_at:
            return shown  # without a rounding error
        return self.set_at + (shown - self.shown) / self.rate

    def turned(self, true: float, rate: float, jump_s: float) -> ClockModel:
        """The same clock, which at this true time jumps forward and from then on runs at `rate`. Raises ValueError."""
        if not 0 <= jump_s < inf:
            raise ValueError(f"a clock runs forward: a jump is not less than 0, got {jump_s}")
        return ClockModel(true, self.shows(true) + jump_s, rate)


TRUE = ClockModel(0.0, 0.0, 1.0)
