"""The agent's warning about syncs that are too slow for the election timeout."""

import re

import pytest

from raftsim.agent import slow_disk_log
from raftsim.agent.slow_disk_log import REPEAT_S, REPORT_S, SlowDiskLog
from raftsim.raft.output import Write
from raftsim.raft.settings import Settings
from raftsim.trace.events import SYNCED, WRITE


@pytest.fixture
def warnings_for(monkeypatch):
    """Return a function that replays (time, event kind, sequence number) triples and returns the warnings."""

    def replay(*events, multiplier=1):
        warnings = []
        logger = slow_disk_log.logging.getLogger(slow_disk_log.RAFT)
        monkeypatch.setattr(logger, "warning", lambda text, *values: warnings.append(text % values))
        clock = [0.0]
        log = SlowDiskLog(Settings().scaled(multiplier), multiplier, lambda: clock[0])
        for time, kind, seq in events:
            clock[0] = time
            log.acts[kind](Write(seq, None) if kind == WRITE else seq)
        return warnings

    return replay


@pytest.mark.parametrize(
    ("sync_s", "multiplier", "limit", "advice"),
    [
        (0.6, 1, "0.5", ["2"]),
        (1.4, 2, "1", ["3"]),
        (4.9, 1, "0.5", ["10"]),
        (5.1, 1, "0.5", []),
    ],
)
def test_warning_has_the_sync_time_and_a_sufficient_multiplier(warnings_for, sync_s, multiplier, limit, advice):
    [warning] = warnings_for((0, WRITE, 1), (sync_s, SYNCED, 1), multiplier=multiplier)
    assert re.findall(r"([\d.]+) s\b", warning) == [f"{sync_s:.2f}", limit]
    assert re.findall(r"raft_multiplier to (\d+)", warning) == advice


def test_idle_time_and_the_previous_sync_do_not_count(warnings_for):
    back_to_back = (0, WRITE, 1), (0.1, WRITE, 2), (0.4, SYNCED, 1), (0.8, SYNCED, 2)
    assert warnings_for(*back_to_back, (5, WRITE, 3), (5.4, SYNCED, 3)) == []


def test_warnings_are_rate_limited(warnings_for):
    slow_syncs = [event for seq in range(int(REPEAT_S) + 1) for event in ((seq, WRITE, seq), (seq + 0.75, SYNCED, seq))]
    assert len(warnings_for(*slow_syncs)) == 2


def test_queued_write_is_timed_from_the_previous_sync(warnings_for):
    [warning] = warnings_for((50, WRITE, 1), (50.1, WRITE, 2), (50.4, SYNCED, 1), (50.9, WRITE, 3), (51.1, SYNCED, 3))
    assert "0.70 s" in warning


def test_sync_without_a_write_is_not_slow(warnings_for):
    assert warnings_for((50, SYNCED, 0), (60, SYNCED, 0)) == []


@pytest.mark.parametrize(("gap_s", "count"), [(9.9, 1), (10.1, 2)])
def test_warning_repeats_after_ten_seconds(warnings_for, gap_s, count):
    assert len(warnings_for((50, WRITE, 1), (51, SYNCED, 1), (52, WRITE, 2), (51 + gap_s, SYNCED, 2))) == count


@pytest.mark.parametrize(
    ("syncs_s", "idle_s", "is_slow"),
    [([1, 1, 1], 1, True), ([9, 0.1, 1, 1], 0, False), ([1, 1, 1, 0.1], 0, False), ([1, 1, 1], REPORT_S, False)],
)
def test_status_needs_several_recent_slow_syncs_in_a_row(syncs_s, idle_s, is_slow):
    clock = [0.0]
    log = SlowDiskLog(Settings(), 1, lambda: clock[0])
    for seq, sync_s in enumerate(syncs_s):
        log.acts[WRITE](Write(seq, None))
        clock[0] += sync_s
        log.acts[SYNCED](seq)
    clock[0] += idle_s
    assert log.problem() == ({"sync_s": 1, "limit_s": 0.5, "stuck": False} if is_slow else None)


def test_stuck_sync_is_reported_until_it_finishes(caplog):
    clock = [0.0]
    log = SlowDiskLog(Settings(), 1, lambda: clock[0])
    log.acts[WRITE](Write(1, None))
    for _ in range(15):
        clock[0] += 1
        log.warn_if_stuck()
    assert caplog.messages == [f"slow disk: a sync hasn't finished after {seconds} s" for seconds in (4, 14)]
    assert log.problem() == {"sync_s": 15, "limit_s": 0.5, "stuck": True}
    log.acts[SYNCED](1)
    assert log.problem() is None
