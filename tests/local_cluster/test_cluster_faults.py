"""Tests of the `fault` events for changed links, disks and clocks of a local cluster."""

from math import inf

from raftsim.local_cluster.cluster_faults import CUT, ServerFaults, link_changes, server_changes
from raftsim.server.faults.clock_model import TRUE_CLOCK


def test_healing_one_link_preserves_other_faults() -> None:
    slow = {("n1", "n2"): "delay 0.3 s"}
    before = {**slow, ("n1", "n3"): CUT, ("n3", "n1"): CUT}
    assert list(link_changes({}, before)) == [
        ["cut", "n1", "n3"],
        ["cut", "n3", "n1"],
        ["link", "n1", "n2", "delay 0.3 s"],
    ]
    assert list(link_changes(before, before)) == []
    assert list(link_changes(before, {**slow, ("n3", "n1"): CUT})) == [["heal"], ["cut", "n3", "n1"]]
    assert list(link_changes(slow, {})) == [["link", "n1", "n2", "None"]]


def test_disk_and_clock_fault_events() -> None:
    """The disk stalls for 5 s and fails to sync; then only the stall is left. The clock jumps, then runs fast."""
    hangs = {"stalled_until": 105.0}
    bad = ServerFaults({**hangs, "failing": {"sync": "EIO"}}, TRUE_CLOCK.adjusted(100, 1, 5))
    first = [["disk", "n1", "stall", "4.000"], ["disk", "n1", "fail", "sync", "EIO"], ["clock", "n1", "1", "5.0"]]
    assert list(server_changes("n1", ServerFaults(), bad, 90, 101)) == first
    fast = ServerFaults(hangs, bad.clock.adjusted(102, 2, 0), 0.05)
    assert list(server_changes("n1", bad, fast, 90, 102)) == [
        ["disk", "n1", "repair"],
        ["disk", "n1", "stall", "3.000"],
        ["clock", "n1", "2", "0.0"],
        ["slow apply", "n1", "0.05"],
    ]
    assert list(server_changes("n1", fast, fast, 90, 106)) == []
    late = list(server_changes("n1", ServerFaults(), fast, 110, 110))
    assert late == [["clock", "n1", "2", "13.0"], ["slow apply", "n1", "0.05"]], "what has passed is part of the jump"
    full = {"stalled_until": inf, "slow": 50, "failing": {"write": "EROFS", "sync": "EROFS"}, "room": 0}
    words = [words[2:] for words in server_changes("n1", ServerFaults(), ServerFaults(full), 0, 0)]
    assert words == [["stall", "inf"], ["slow", "50"], ["read-only"], ["full", "0"]]
