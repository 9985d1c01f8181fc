"""Figure 16 of the extended Raft paper: time without a leader on a fast network, by the range of the timeouts.

Five servers; the leader crashes at a random moment between two heartbeats, which all others got at about the same
time; the four survivors have logs of different lengths, so two cannot win. Measured from the crash until the others
have heard the new leader. The paper gives a broadcast time of about 15 ms and nothing more about network and disk;
the latencies below are chosen so that the curves agree. A candidate here waits for its own disk before it asks for
votes (LogCabin did both at once), so its write counts in the time in which other servers may become candidates, too.
"""

from __future__ import annotations

from random import Random
from typing import Final

from raftsim.measure.published.election_trial import Election, elect
from raftsim.server.faults.delays import Uniform

FIGURE_16: Final = {
    f"{least_ms}-{most_ms}": Election(
        servers=5,
        failed=1,
        unequal=True,
        timeout_min_s=least_ms / 1000,
        timeout_max_s=most_ms / 1000,
        delay=Uniform(0.0014, 0.0032),
        write_min_s=0.0004,
        write_max_s=0.0009,
        synchronised=True,
        heard=True,
    )
    for least_ms, most_ms in (
        *((150, 155), (150, 175), (150, 200), (150, 300)),
        *((12, 24), (25, 50), (50, 100), (100, 200)),
    )
}


def leaderless_ms(series: str, seed: int) -> float:
    """Time without a leader, in ms: the crash comes at a random moment within a heartbeat interval."""
    election = FIGURE_16[series]
    crash_s = Random(f"{seed}/crash").uniform(0, election.heartbeat_s)
    return 1000 * (elect(election, seed).after_s - crash_s)
