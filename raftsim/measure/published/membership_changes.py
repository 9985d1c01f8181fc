"""The membership changes from chapter 4 of the dissertation, measured with simulated servers.

A new server that becomes a voter immediately counts toward quorum while its log is still empty. If another server then
fails, or if several servers are added in quick succession, nothing can commit until the entire log has been
transferred. raftsim only promotes a server once it has caught up, so the experiment shows both cases: servers that are
voters from the start, and raftsim's actual procedure.

It also shows that a single rejected Append is enough to find the last index at which two logs match, no matter how long
the follower's log is.
"""

from functools import partial
from math import sqrt
from typing import Final

from raftsim.measure.published.experiment_result import Expected, Measured, Part
from raftsim.measure.published.long_log_cluster import (
    ENTRIES,
    ENTRIES_PER_S,
    MAX_WAIT_S,
    ONE_WAY_S,
    PUT,
    TIMEOUT_S,
    WRITE_S,
    LongLogCluster,
    full_logs_except,
    log_of,
)
from raftsim.raft.config import Config
from raftsim.raft.log import Restored
from raftsim.raft.roles import LEADER, LEARNER, REMOVE, VOTER
from raftsim.server.requests import LAGGING, OK

TRANSFER_S: Final = ENTRIES / ENTRIES_PER_S
COMMIT_S: Final = 2 * ONE_WAY_S + WRITE_S
WITHIN: Final = 0.03
WRITES: Final = 50  # number of commands to write while the new servers catch up


def promote_immediately(servers: int, new: tuple[str, ...], down: tuple[str, ...], seed: int) -> Measured:
    """Measure the time without commits, in ms, when quorum depends on a new voter with an empty log."""
    cluster = LongLogCluster(servers, seed, thin=new, down=down, held=full_logs_except(*new))
    cluster.until(lambda: cluster.world.leader() is not None)
    return Measured((1000 * cluster.until(lambda: cluster.raft(cluster.leader()).ready),))


def promote_when_caught_up(new: tuple[str, ...], failing: bool, seed: int) -> Measured:
    """Add servers to a three-server cluster, optionally while one member is down.

    This measures the slowest commit in ms, and whether an early promotion is rejected. A write that doesn't commit is
    counted as taking the maximum wait time.
    """
    cluster = LongLogCluster(3, seed)
    leader = cluster.leader()
    for name in new:
        cluster.add(name)
        assert cluster.change(LEARNER, name).kind == OK
    if failing:
        cluster.world.crash(next(name for name in cluster.world.names if name != leader))
    rejected = cluster.change(VOTER, new[0]).reason == LAGGING
    world = cluster.world
    slowest_s = 0.0
    for _ in range(WRITES):
        start = world.now
        committed = world.request(leader, PUT).kind == OK
        slowest_s = max(slowest_s, world.now - start if committed else MAX_WAIT_S)
    return Measured((1000 * slowest_s, float(rejected)))


def leader_leaves(seed: int) -> Measured:
    """Have the leader of a two-server cluster remove itself.

    This measures the time in ms until the other server becomes leader, and whether the old leader still holds that
    role.
    """
    cluster = LongLogCluster(2, seed)
    leader = cluster.leader()
    other = next(name for name in cluster.world.names if name != leader)
    assert cluster.change(REMOVE, leader).kind == OK
    after_s = cluster.until(lambda: cluster.raft(other).role == LEADER)
    return Measured((1000 * after_s, float(cluster.raft(leader).role == LEADER)))


def count_rejections(terms: tuple[int, ...], seed: int) -> Measured:
    """Count the rejected Appends when one of three servers has a log with the given terms.

    The other two servers have entries from terms 1 and 3.
    """
    half = ENTRIES // 2

    def held(name: str, config: Config) -> Restored:
        return log_of(config, *(terms if name == "n3" else [1] * half + [3] * half))

    cluster = LongLogCluster(3, seed, held=held)
    cluster.leader()
    cluster.until(lambda: cluster.raft("n3").log.last_index > ENTRIES + 1)
    return Measured((float(cluster.rejected_appends),))


def _gap(servers: int, new: tuple[str, ...], down: tuple[str, ...]) -> Part:
    expected = Expected("without commits", 1000 * TRANSFER_S, 1000 * WITHIN * TRANSFER_S)
    return Part(partial(promote_immediately, servers, new, down), (expected,))


def _no_gap(new: tuple[str, ...], *, failing: bool) -> Part:
    commit = Expected("slowest commit", 1000 * COMMIT_S, 1000 * 0.2 * COMMIT_S)
    return Part(partial(promote_when_caught_up, new, failing), (commit, Expected("vote is refused", 1, 0, "")))


def _log_repair(rejections: int, *terms: int) -> Part:
    return Part(partial(count_rejections, terms), (Expected("refused Appends", rejections, 0, ""),))


_TIMEOUT_MS: Final = 1000 * TIMEOUT_S
_HANDOVER_TIME: Final = Expected("until the other leads", 1.5 * _TIMEOUT_MS, 5, deviation=_TIMEOUT_MS / sqrt(12))
_HALF: Final = ENTRIES // 2

CHANGES: Final = {
    "S4 votes, S3 fails": _gap(4, ("n4",), ("n3",)),
    "S4 listens, S3 fails": _no_gap(("n4",), failing=True),
    "S4-S6 vote": _gap(6, ("n4", "n5", "n6"), ()),
    "S4-S6 listen": _no_gap(("n4", "n5", "n6"), failing=False),
    "leader of two leaves": Part(leader_leaves, (_HANDOVER_TIME, Expected("the first still leads", 0, 0, ""))),
    "log is empty": _log_repair(1),
    "log is half": _log_repair(1, *[1] * _HALF),
    "log is the same": _log_repair(0, *[1] * _HALF, *[3] * _HALF),
    "log has gone astray": _log_repair(1, *[1] * _HALF, *[2] * (_HALF // 2)),
}
# Display labels. The series and metric names themselves are JSON values in the output of `raftsim experiment`.
CHANGE_LABELS: Final = {
    "S4 votes, S3 fails": "add S4 as voter, S3 fails",
    "S4 listens, S3 fails": "add S4 as non-voter, S3 fails",
    "S4-S6 vote": "add S4-S6 as voters",
    "S4-S6 listen": "add S4-S6 as non-voters",
    "leader of two leaves": "remove leader of 2 servers",
    "log is empty": "empty log",
    "log is half": "half-complete log",
    "log is the same": "identical log",
    "log has gone astray": "divergent log",
    "without commits": "time without commits",
    "slowest commit": "slowest commit",
    "vote is refused": "early promotion rejected",
    "refused Appends": "rejected Appends",
    "until the other leads": "time to elect a new leader",
    "the first still leads": "old leader remains leader",
}
