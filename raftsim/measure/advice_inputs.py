"""The inputs for a timeout recommendation: the cluster's size, and its message and write latencies.

Latencies are either parsed from command-line options or measured on a running cluster.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from math import exp, log
from typing import Any, Final

from raftsim.agent.config_values import parse_duration, with_unit
from raftsim.base.input.registry import reader
from raftsim.base.quoting import quoted
from raftsim.server.faults.delays import Z99, Delay, LongTail, Uniform
from raftsim.server.status_types import ServerStatus

MAX_LATENCY_S: Final = 1.0  # maximum message or write latency; anything slower is considered a fault
MAX_PAUSE_S: Final = 60.0
SERVERS: Final = range(2, 26)
MIN_SAMPLES: Final = 20  # minimum number of round trips needed to measure a network


class NoAdvice(ValueError):
    """Raised when no recommendation is possible for the inputs. The message explains why in one sentence."""


@dataclass(frozen=True, slots=True)
class Latency:
    """A one-way latency distribution. `fast_s` and `slow_s` bound its typical values."""

    delay: Delay
    mean_s: float
    fast_s: float
    slow_s: float


@dataclass(frozen=True, slots=True)
class Requirements:
    """The cluster and conditions to recommend timeouts for.

    `failed` is the number of servers that are down, including the leader. A leader must be able to pause for `pause_s`
    without losing leadership. `write_s` is the typical range of durable write latencies. Raises NoAdvice if the values
    are invalid.
    """

    servers: int
    failed: int
    latency: Latency
    write_s: tuple[float, float]
    pause_s: float

    def __post_init__(self) -> None:
        if self.servers not in SERVERS:
            raise NoAdvice(f"the cluster must have {SERVERS[0]} to {SERVERS[-1]} servers, got {self.servers}")
        if self.failed < 1:
            raise NoAdvice(f"at least one server must fail to trigger an election, got {self.failed}")
        if 2 * (self.servers - self.failed) <= self.servers:
            raise NoAdvice(f"no leader can be elected with {self.failed} of {self.servers} servers down")
        if not 0 <= self.pause_s <= MAX_PAUSE_S:
            raise NoAdvice(f"the pause must be between 0 and {MAX_PAUSE_S:g} s, got {self.pause_s:g} s")


@reader(NoAdvice, example="1ms..4ms")
@reader(NoAdvice, example="p50=2ms,p99=9ms")
def parse_latency(text: str) -> Latency:
    """Parse a latency such as `2ms`, `1ms..4ms` (uniform), or `p50=2ms,p99=9ms` (long tail). Raises NoAdvice."""
    if text.startswith("p50="):
        median, comma, p99 = text.removeprefix("p50=").partition(",p99=")
        if not comma:
            raise NoAdvice(f"a latency with p50 also needs p99, as in p50=2ms,p99=9ms, got {quoted(text)}")
        return long_tail(_duration("latency", median), _duration("latency", p99))
    fast_s, slow_s = parse_span("latency", text)
    if fast_s <= 0:
        raise NoAdvice(f"the latency must be greater than zero, got {quoted(text)}")
    return Latency(Uniform(fast_s, slow_s), (fast_s + slow_s) / 2, fast_s, slow_s)


def parse_span(option: str, text: str) -> tuple[float, float]:
    """Parse `2ms` or `1ms..4ms` into a range in seconds. Raises NoAdvice.

    `option` is the name of the command-line option, for use in error messages.
    """
    first, dots, last = text.partition("..")
    min_s = _duration(option, first)
    max_s = _duration(option, last) if dots else min_s
    if min_s > max_s:
        raise NoAdvice(f"the -{option} range must have its lower bound first, got {quoted(text)}")
    return min_s, max_s


def parse_pause(text: str) -> float:
    """Parse a pause duration into seconds. Raises NoAdvice."""
    try:
        return parse_duration(with_unit(text))
    except ValueError as error:
        raise NoAdvice(f"the -pause value is {error}") from None


def long_tail(median_s: float, p99_s: float) -> Latency:
    """Create a long-tailed latency from its median and 99th percentile. Raises NoAdvice if they're out of range."""
    if not 0 < median_s <= p99_s <= MAX_LATENCY_S:
        raise NoAdvice(f"the latency must satisfy 0 < p50 <= p99 <= {MAX_LATENCY_S:g} s")
    deviation = log(p99_s / median_s) / Z99
    return Latency(LongTail(median_s, p99_s), median_s * exp(deviation**2 / 2), median_s**2 / p99_s, p99_s)


def _duration(option: str, text: str) -> float:
    try:
        seconds = parse_duration(with_unit(text))
    except ValueError as error:
        raise NoAdvice(f"the -{option} value is {error}") from None
    if seconds > MAX_LATENCY_S:
        raise NoAdvice(f"the -{option} value can't be more than {MAX_LATENCY_S:g} s, got {quoted(text)}")
    return seconds


@dataclass(frozen=True, slots=True)
class Measured:
    """The latencies that a leader has measured.

    `samples` is the highest number of round trips measured to any one follower. `longest_s` is the longest round trip
    or disk sync.
    """

    server: str
    voters: int
    samples: int
    latency: Latency | None  # None if there are too few samples
    write_s: tuple[float, float]
    longest_s: float


def read_measurements(status: ServerStatus) -> Measured:
    """Extract the measurements from a leader's status.

    The one-way latency is half the round trip to the slowest responsive follower. Raises KeyError or TypeError if
    `status` is malformed, and NoAdvice if the measurements are unusable.
    """
    trips = [_seconds(times) for times in status["measured"]["round_trips"] if times["count"]]
    well_sampled = [times for times in trips if times["count"] >= MIN_SAMPLES]
    latency = None
    if well_sampled:
        slowest = max(well_sampled, key=lambda times: times["p99"])
        tail = long_tail(slowest["median"] / 2, slowest["p99"] / 2)
        latency = replace(tail, fast_s=slowest["min"] / 2)
    write_s = (0.0, 0.0)
    all_times = trips
    if status["measured"]["syncs"]["count"]:
        syncs = _seconds(status["measured"]["syncs"])
        write_s = syncs["min"], 2 * syncs["median"] - syncs["min"]  # centered on the median
        all_times = [*trips, syncs]
    return Measured(
        server=status["name"],
        voters=sum(server["voter"] for server in status["configuration"]["servers"]),
        samples=round(max((times["count"] for times in trips), default=0)),
        latency=latency,
        write_s=write_s,
        longest_s=max((times["max"] for times in all_times), default=0.0),
    )


def _seconds(times: Mapping[str, Any]) -> dict[str, float]:
    quantiles = {name: times[f"{name}_ms"] / 1000 for name in ("min", "median", "p99", "max")}
    return {"count": times["count"], **quantiles}
