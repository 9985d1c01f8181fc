"""Closed-form election times, computed without simulation (dissertation 9.1 to 9.3).

Timeouts are drawn uniformly from a range, and s of the n servers are up. On average, the earliest of the s timeouts
falls 1/(s+1) of the way through the range.

A split vote occurs when so many servers become candidates before hearing from each other that none can win a majority.
That happens when the c = s - floor(n/2) + 1 earliest timeouts all fall within the time it takes to hear from a
candidate. The distance between the first and the c-th of s uniform draws follows a Beta(c-1, s-c+2) distribution, so
the probability is a binomial tail.
"""

from dataclasses import dataclass
from math import comb


def split_probability(servers: int, failed: int, window: float) -> float:
    """Return the probability of a split vote.

    `window` is the time it takes to hear from a candidate, as a fraction of the timeout range.
    """
    up = servers - failed
    min_rivals = up - servers // 2
    window = min(window, 1.0)
    return sum(comb(up, k) * window**k * (1 - window) ** (up - k) for k in range(min_rivals, up + 1))


@dataclass(frozen=True, slots=True)
class Timing:
    """The timing parameters of an election, in seconds.

    `latency_s` and `write_s` are the mean message and write latencies. `pre_vote` adds a pre-vote round.
    """

    servers: int
    failed: int
    timeout_min_s: float
    timeout_max_s: float
    latency_s: float
    write_s: float = 0.0
    pre_vote: bool = False

    @property
    def window_s(self) -> float:
        """The time from a candidate's timeout until its vote requests arrive, including its disk write."""
        return self.write_s + self.latency_s

    @property
    def split(self) -> float:
        """The probability that an election ends with a split vote."""
        range_s = self.timeout_max_s - self.timeout_min_s
        return split_probability(self.servers, self.failed, self.window_s / range_s if range_s else 1.0)

    @property
    def election_s(self) -> float:
        """The mean time from when all timers start until a candidate wins, or infinity if every election splits.

        Each split vote costs another timeout. In the final election, the votes also have to be persisted and sent back.
        """
        up = self.servers - self.failed
        first_s = self.timeout_min_s + (self.timeout_max_s - self.timeout_min_s) / (up + 1)
        pre_vote_s = 2 * self.latency_s if self.pre_vote else 0.0
        attempt_s = first_s + pre_vote_s + self.window_s
        split = self.split
        return attempt_s / (1 - split) + self.write_s + self.latency_s if split < 1 else float("inf")
