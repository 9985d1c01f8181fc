"""AvailSim (dissertation chapter 9): elections on a wide area network, with fresh timers and infinitely fast disks.

There are five servers, with a one-way latency of 30 to 40 ms and timeouts of 300 to 600 ms. A trial ends when a
candidate wins a majority. In the series with differing logs, every log has a different length, so two of the surviving
servers can't win.
"""

from typing import Final

from raftsim.measure.published.election_trial import Election, elect
from raftsim.server.faults.delays import Uniform

AVAILSIM: Final = {
    f"{'logs differ' if unequal else 'equal logs'}, {failed} failed": Election(
        servers=5, failed=failed, unequal=unequal, timeout_min_s=0.3, timeout_max_s=0.6, delay=Uniform(0.03, 0.04)
    )
    for unequal in (False, True)
    for failed in (0, 1, 2)
}


def majority_ms(series: str, seed: int) -> float:
    """Return the time until a candidate wins a majority, in ms."""
    return 1000 * elect(AVAILSIM[series], seed).after_s
