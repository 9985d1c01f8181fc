"""Distributions of message delay on a link. Each `draw` returns the time from send to delivery, in seconds."""

from dataclasses import dataclass
from math import exp, log
from typing import Final, Protocol

Z99: Final = 2.3263478740408408  # the 99th percentile of the standard normal distribution


class Draws(Protocol):
    """The methods of `Random` that a link needs."""

    def random(self) -> float: ...
    def gauss(self, mu: float, sigma: float) -> float: ...


@dataclass(frozen=True, slots=True)
class Uniform:
    min_s: float
    max_s: float

    def draw(self, rng: Draws) -> float:
        return self.min_s + (self.max_s - self.min_s) * rng.random()


@dataclass(frozen=True, slots=True)
class Normal:
    mean_s: float
    stddev_s: float
    min_s: float = 0.0

    def draw(self, rng: Draws) -> float:
        return max(self.min_s, rng.gauss(self.mean_s, self.stddev_s))


@dataclass(frozen=True, slots=True)
class Exponential:
    mean_s: float
    min_s: float = 0.0

    def draw(self, rng: Draws) -> float:
        return self.min_s - log(1.0 - rng.random()) * (self.mean_s - self.min_s)


@dataclass(frozen=True, slots=True)
class LongTail:
    """A log-normal distribution, defined by two measurable values: the median and the 99th percentile."""

    median_s: float
    p99_s: float

    def __post_init__(self) -> None:
        if not 0 < self.median_s <= self.p99_s:
            raise ValueError(f"a long-tail delay requires 0 < median <= p99, got {self.median_s} and {self.p99_s}")

    def draw(self, rng: Draws) -> float:
        return self.median_s * exp(rng.gauss(0.0, 1.0) * log(self.p99_s / self.median_s) / Z99)


Delay = Uniform | Normal | Exponential | LongTail
