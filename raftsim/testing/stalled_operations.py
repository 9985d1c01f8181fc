"""Storms in which one of the leader's operations can't finish, for long enough that it has to give up.

Faults at random times rarely get there, because these operations normally last a few milliseconds.
"""

from random import Random
from typing import Final

from raftsim.raft.roles import LEADER
from raftsim.testing.storms import PREFIX, StormScope
from raftsim.testing.tested_cluster import CLEAR_ALL_BUT_SLOW, Step

# The read waits for a leader.
_SETTLE: Final[list[Step]] = [CLEAR_ALL_BUT_SLOW, {"attempt": {"read": f"{PREFIX}a"}, "within": "3x"}, {"run": "0.04x"}]
_TIME_OUT: Final[Step] = {"run": "2.5x"}


def interrupted_change(rng: Random, scope: StormScope) -> list[Step]:
    """Inject a fault while a change is in the logs, but isn't committed. The cluster needs at least three voters.

    A follower with a stalled disk still confirms the change, because a heartbeat's reply doesn't need a write.
    """
    stalled: object
    if rng.random() < 0.4:  # Without these followers, only the old voters have a quorum, so the leader rolls back.
        stalled = [f"follower:{number}" for number in range(2, 2 + len(scope.configuration.voters) // 2)]
        leaving = ["follower:1"]
        fault: Step = {rng.choice(["crash", "isolate", "pause"]): stalled}
    else:  # Another leader inherits the joint configuration.
        stalled = {"others": LEADER}
        leaving = [rng.choice([LEADER, "follower:2"]), "follower:1"]
        fault = rng.choice([{"crash": LEADER}, {"crash": LEADER}, {"isolate": LEADER}, {"crash": "all"}])
    steps = [
        *_SETTLE,
        {"disk": {"node": stalled, "stall": "0.1x"}},
        _to_leader({rng.choice(["remove", "demote", "demote"]): leaving}),
        {"run": "0.03x"},
        _write(scope),
        fault,
    ]
    if "crash" in fault and rng.random() < 0.6:
        steps += [{"run": "0.1x"}, {"restart": "all"}]
    return [*steps, _TIME_OUT]


def stuck_leader(rng: Random, scope: StormScope) -> list[Step]:
    """Keep a transfer or one of the leader's own writes from finishing."""
    if rng.random() < 0.4:
        return [*_SETTLE, {"disk": {"node": LEADER, "stall": "3x"}}, _write(scope), _TIME_OUT, {"run": "0.2x"}]
    request = _to_leader({"transfer": "follower:1"})
    fault = {rng.choice(["isolate", "pause", "crash"]): "follower:1"}
    return [*_SETTLE, request, fault, _write(scope), _TIME_OUT]


def _write(scope: StormScope) -> Step:
    return _to_leader({"write": {f"{PREFIX}a": f"{scope.prefix}0"}})


def _to_leader(request: Step) -> Step:
    return {"attempt": request, "via": LEADER, "wait": False}
