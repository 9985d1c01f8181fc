"""Split votes (dissertation section 9.1): how often the first election fails, given a fixed latency.

Timeouts are drawn from [1, 2], and the latency is one-way. The probability is a binomial tail that can be computed
without simulation, so this experiment serves as a check on the simulator.
"""

from functools import partial
from math import sqrt
from typing import Final

from raftsim.measure.published.election_formula import split_probability
from raftsim.measure.published.election_trial import Election, elect
from raftsim.measure.published.experiment_result import Expected, Measured, Part
from raftsim.server.faults.delays import Uniform


def _splits(election: Election, seed: int) -> Measured:
    return Measured((float(elect(election, seed).terms > 1),))


def _split_votes(servers: int, failed: int, latency: float) -> Part:
    """Define one series. `latency` is a fraction of the timeout range."""
    election = Election(
        servers, failed, unequal=False, timeout_min_s=1.0, timeout_max_s=2.0, delay=Uniform(latency, latency)
    )
    p = split_probability(servers, failed, latency)
    return Part(partial(_splits, election), (Expected("share of split votes", p, 0, "", sqrt(p * (1 - p))),))


SPLIT_VOTES: Final = {  # with 18 series, about 1 run in 120 has a result outside the tolerance by chance
    f"{servers} servers, {failed} failed, latency {latency:.0%}": _split_votes(servers, failed, latency)
    for servers, failed in ((3, 1), (5, 1), (5, 2), (7, 1), (9, 2), (9, 4))
    for latency in (0.05, 0.1, 0.2)
}
# Display labels. The series and metric names themselves are JSON values in the output of `raftsim experiment`.
SPLIT_VOTE_LABELS: Final = {**{name: name for name in SPLIT_VOTES}, "share of split votes": "split vote rate"}
