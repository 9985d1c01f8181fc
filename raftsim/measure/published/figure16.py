"""Figure 16 of the extended Raft paper: time without a leader on a fast network, for various timeout ranges.

There are five servers. The leader crashes at a random point between two heartbeats, and all followers received the last
heartbeat at about the same time. The four survivors have logs of different lengths, so two of them can't win. The time
is measured from the crash until the other servers hear from the new leader.

The paper gives a broadcast time of about 15 ms but no other details about the network or the disks, so the latencies
below were chosen to match the published curves. Here, a candidate waits for its own disk write before requesting votes,
whereas LogCabin did both in parallel. The write therefore extends the window in which other servers can also become
candidates.
"""

from random import Random
from typing import Final

from raftsim.measure.published.election_trial import Election, elect
from raftsim.server.faults.delays import Uniform

FIGURE_16: Final = {
    f"{min_ms}-{max_ms}": Election(
        servers=5,
        failed=1,
        unequal=True,
        timeout_min_s=min_ms / 1000,
        timeout_max_s=max_ms / 1000,
        delay=Uniform(0.0014, 0.0032),
        write_min_s=0.0004,
        write_max_s=0.0009,
        synchronized=True,
        heard=True,
    )
    for min_ms, max_ms in (
        *((150, 155), (150, 175), (150, 200), (150, 300)),
        *((12, 24), (25, 50), (50, 100), (100, 200)),
    )
}


def leaderless_ms(series: str, seed: int) -> float:
    """Return the time without a leader, in ms. The crash occurs at a random point within a heartbeat interval."""
    election = FIGURE_16[series]
    crash_s = Random(f"{seed}/crash").uniform(0, election.heartbeat_s)
    return 1000 * (elect(election, seed).after_s - crash_s)
