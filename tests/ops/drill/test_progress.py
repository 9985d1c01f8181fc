"""Measuring the progress of a drill."""

import pytest

from raftsim.ops.drill.progress import Progress, SteadyProgress, measure_progress


def follower(leader="a", commit=10, **changes):
    """Return the status of a server in a cluster of a, b, and c."""
    configuration = {"servers": [{"id": id} for id in "abc"]}
    status = {"role": "follower", "term": 2, "leader": leader, "commit_index": commit, "configuration": configuration}
    return status | changes


HEALTHY = {"a": follower(role="leader"), "b": follower(), "c": follower(commit=8)}
REPAIRED = Progress(has_leader=True, accepts_writes=True, healthy_peers=3, peers=3)
ONE_MISSING = Progress(has_leader=True, accepts_writes=True, healthy_peers=2, peers=3)
NO_WRITES = Progress(has_leader=True, accepts_writes=False, healthy_peers=3, peers=3)


@pytest.mark.parametrize(
    ("changes", "write_times", "expected"),
    [
        ({}, [5.0], REPAIRED),
        ({"d": None}, [5.0], REPAIRED),  # not a peer
        ({"d": follower(), "c": None}, [5.0], ONE_MISSING),
        ({"a": follower()}, [5.0], Progress(has_leader=False, accepts_writes=False)),
        ({}, [], NO_WRITES),
        ({}, [4.9], NO_WRITES),
        ({"c": None}, [5.0], ONE_MISSING),
        ({"c": follower(leader="b")}, [5.0], ONE_MISSING),
        ({"c": follower(commit=7)}, [5.0], ONE_MISSING),
        ({"b": follower(role="leader", term=1, leader="b")}, [5.0], ONE_MISSING),
    ],
)
def test_drill_ends_only_when_every_peer_follows_and_writes_succeed(changes, write_times, expected):
    progress = measure_progress(HEALTHY | changes, write_times, since=5.0)
    assert progress == expected
    assert progress.is_complete == (expected == REPAIRED)


def test_progress_is_confirmed_only_when_stable():
    steady = SteadyProgress(2.0)
    measurements = [(REPAIRED, 10.0), (REPAIRED, 11.0), (ONE_MISSING, 12.0), (REPAIRED, 13.0), (REPAIRED, 15.0)]
    assert [steady.confirm(*measurement) for measurement in measurements] == [False, False, False, False, True]
    assert steady.since == 13.0
