"""Clock faults, which determine what a drifting or jumping clock reads at a given true time."""

from dataclasses import dataclass
from math import inf


@dataclass(frozen=True, slots=True)
class ClockModel:
    """A clock that read `shown` at true time `set_at` and has since run at `rate` times normal speed.

    Raises ValueError unless the clock runs forward.
    """

    set_at: float
    shown: float
    rate: float

    def __post_init__(self) -> None:
        if not 0 < self.rate < inf:
            raise ValueError(f"a clock must run forward, so its rate must be greater than 0, got {self.rate}")

    def reading_at(self, true_time: float) -> float:
        """Return what the clock reads at the given true time."""
        return self.shown + (true_time - self.set_at) * self.rate

    def true_time(self, shown: float) -> float:
        """Return the true time at which the clock reads `shown`."""
        if self.rate == 1.0 and self.shown == self.set_at:
            return shown  # avoids rounding errors
        return self.set_at + (shown - self.shown) / self.rate

    def adjusted(self, true_time: float, rate: float, jump_s: float) -> ClockModel:
        """Return a clock that jumps forward at the given true time and then runs at `rate`. Raises ValueError."""
        if not 0 <= jump_s < inf:
            raise ValueError(f"a clock must run forward, so a jump must be at least 0, got {jump_s}")
        return ClockModel(true_time, self.reading_at(true_time) + jump_s, rate)


TRUE_CLOCK = ClockModel(0.0, 0.0, 1.0)
