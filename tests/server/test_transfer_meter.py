"""The progress, rate, and estimate that a leader reports for a follower that is catching up."""

import pytest

from raftsim.raft.log import COMMAND, Entry, Log
from raftsim.server.transfer_meter import _bytes_after
from tests.server.transfers import transferring


@pytest.mark.parametrize("kind", ["snapshot", "log"])
def test_measurements_match_the_link(kind):
    cluster = transferring(snapshot=kind == "snapshot")
    (transfer,) = cluster.transfers
    assert (transfer["id"], transfer["kind"]) == (cluster.world.ids[cluster.follower], kind)
    assert transfer["total_bytes"] == pytest.approx(cluster.missing_bytes, rel=0.1)
    assert transfer["bytes_per_s"] == pytest.approx(125_000, rel=0.1)
    assert not cluster.catches_up(0.8 * transfer["remaining_s"])
    assert cluster.catches_up(0.4 * transfer["remaining_s"])
    cluster.world.run(0.1)
    assert cluster.transfers == []


def test_size_of_a_long_backlog_is_extrapolated():
    log = Log([Entry(1, COMMAND, bytes(10))] * 5000 + [Entry(1, COMMAND, bytes(30))] * 5000, base_index=7)
    assert [_bytes_after(log, index) for index in (0, 5007, 10_007)] == [200_000, 150_000, 0]
