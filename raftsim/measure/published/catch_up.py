"""Catching up in rounds (dissertation 4.2.1): a new server receives the log, then the entries added in the meantime.

Each round replicates the entries that were in the log when the round started. If commands arrive at a constant rate,
the round durations form a geometric series whose ratio is the arrival rate divided by the replication rate. The server
is promoted to voter once a round takes less than an election timeout. The attempt fails after ten rounds, and a second
attempt picks up where the first one left off.

Given a first round of duration d, a ratio r, and an election timeout T, round k takes d * r^(k-1). The server is
therefore promoted after round 1 + ceil(ln(T/d) / ln r), provided that's at most ten.
"""

from functools import partial
from math import ceil, log
from typing import Final

from raftsim.measure.published.experiment_result import Axis, Chart, Expected, Measured, Part
from raftsim.measure.published.long_log_cluster import (
    ENTRIES,
    ENTRIES_PER_S,
    TIMEOUT_S,
    LongLogCluster,
)
from raftsim.measure.published.membership_changes import CHANGE_LABELS, CHANGES
from raftsim.raft.roles import LEARNER, VOTER
from raftsim.server.requests import OK

RATIOS: Final = (0.25, 0.5, 0.75, 0.9, 1.1)
ROUNDS: Final = 10  # per attempt
FIRST_S: Final = ENTRIES / ENTRIES_PER_S
TRIALS: Final = 5
CHART: Final = Chart("duration of each round", Axis("rounds", singular="round"), Axis("ms", log=True), "geometric")


def rounds_needed(ratio: float, first_s: float = FIRST_S, timeout_s: float = TIMEOUT_S) -> float:
    """Return the number of the first round that's shorter than an election timeout, or infinity if there is none."""
    if first_s < timeout_s:
        return 1
    return 1 + ceil(log(timeout_s / first_s) / log(ratio)) if ratio < 1 else float("inf")


def catch_up(ratio: float, seed: int) -> Measured:
    """Run one trial.

    The measured values are the ratio between consecutive rounds, the number of rounds in the first attempt, whether
    that attempt promoted the server, and the number of rounds in the second attempt (0 if there wasn't one). The line
    holds the duration of each round in ms.
    """
    cluster = LongLogCluster(3, seed)
    cluster.add("n4")
    assert cluster.change(LEARNER, "n4").kind == OK
    cluster.load(ratio * ENTRIES_PER_S)
    tracker = _Rounds(cluster, "n4")
    first = tracker.attempt()
    promoted = cluster.change(VOTER, "n4").kind == OK
    rounds = list(tracker.durations)
    retry_rounds = 0
    if not promoted and ratio < 1:
        retry_rounds = tracker.attempt()
        assert cluster.change(VOTER, "n4").kind == OK
    measured_ratio = (rounds[-1] / rounds[0]) ** (1 / (len(rounds) - 1))
    line = tuple((float(number), 1000 * duration) for number, duration in enumerate(rounds, 1))
    return Measured((measured_ratio, first, float(promoted), retry_rounds), line)


class _Rounds:
    """Tracks one server's catch-up rounds, as seen by the leader."""

    def __init__(self, cluster: LongLogCluster, name: str) -> None:
        self.durations: list[float] = []
        self._cluster = cluster
        self._leader = cluster.raft(cluster.leader())
        self._id = cluster.world.ids[name]
        self._round_start = self._leader.progress[self._id].catch_up.began

    def attempt(self) -> int:
        """Run until a round is shorter than an election timeout or ten rounds have passed. Return the round count."""
        before = len(self.durations)

        def is_finished() -> bool:
            self._poll()
            count = len(self.durations) - before
            return count >= ROUNDS or (count > 0 and self.durations[-1] < TIMEOUT_S)

        self._cluster.until(is_finished)
        return len(self.durations) - before

    def _poll(self) -> None:
        began = self._leader.progress[self._id].catch_up.began
        if began != self._round_start:
            self.durations.append(began - self._round_start)
            self._round_start = began


def _part(ratio: float) -> Part:
    needed = rounds_needed(ratio)
    promoted = needed <= ROUNDS
    retry_rounds = needed - ROUNDS if not promoted and ratio < 1 else 0
    figures = (
        Expected("round / the one before", ratio, 0.05 * ratio, ""),
        Expected("rounds", min(needed, ROUNDS), 0, "rounds"),
        Expected("gets its vote", float(promoted), 0, ""),
        Expected("rounds when tried again", retry_rounds, 0, "rounds"),
    )
    count = int(min(needed, ROUNDS))
    line = tuple((float(number), 1000 * FIRST_S * ratio ** (number - 1)) for number in range(1, count + 1))
    return Part(partial(catch_up, ratio), figures, line)


SERIES: Final = {**{f"arrivals {ratio:g}": _part(ratio) for ratio in RATIOS}, **CHANGES}
# Display labels. The series and metric names themselves are JSON values in the output of `raftsim experiment`.
LABELS: Final = {
    **{f"arrivals {ratio:g}": f"arrival ratio {ratio:g}" for ratio in RATIOS},
    "round / the one before": "ratio of successive rounds",
    "rounds": "rounds",
    "gets its vote": "promoted to voter",
    "rounds when tried again": "rounds on second attempt",
    **CHANGE_LABELS,
}
