"""Record a live leader's working periods in a file, so that a scenario can time failovers without polling.

The file has fixed-size records, and a leader keeps rewriting its last one. So the file is current even if the server is
killed. It's never synced, and only grows with each election and each outage. Times use `time.monotonic`, which is
shared by all processes on a machine.

A leader can't see that a follower's disk is stalled or failing, so the scenario lists those faults in a second file.
"""

import asyncio
import errno
import json
import os
import struct
import time
from collections.abc import Collection, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from raftsim.trace import events
from raftsim.trace.events import Event
from raftsim.trace.timeline.cluster_watch import ClusterWatch
from raftsim.trace.timeline.leader_watch import RESOLUTION_S, Window, WorkingPeriod

MAX_RECORDS: Final = 100_000
_TICK_S: Final = 0.01
_LATE_S: Final = RESOLUTION_S - _TICK_S  # On a busy machine, a fault can hit a process that is late for its tick.
_RECORD: Final = struct.Struct("<B7x7d")  # The size divides a page's, so that a reader never sees half a record.
_ELECTED, _ENDED, _OPEN = range(3)
_SELF: Final = "self"


class LeadershipLog:
    """Call `observe` with the server's events of the given `kinds`. Raises OSError if the file can't be opened."""

    def __init__(self, path: Path) -> None:
        self._path = path
        with path.open("ab") as file:
            self._offset = file.tell() // _RECORD.size * _RECORD.size  # where the next record goes
        self._watch = ClusterWatch()
        self._timer: asyncio.TimerHandle | None = None
        self._file: int | None = None  # only open while this server is the leader
        self._has_open_record = False
        self._ran_s = time.monotonic()  # when this process was last seen running
        self.kinds = tuple(self._watch.listeners)

    def close(self) -> None:
        """Record that the server has stopped."""
        self._watch.stopped(self._now(), _SELF)
        self._save()

    def observe(self, kind: str, subject: Any) -> None:
        if self._watch.leaders or kind in (events.START, events.ROLE, events.CONFIG):
            now = self._now()
            elections = self._watch.elections
            self._watch(Event(now, _SELF, kind, subject))
            if self._watch.elections > elections:
                self._write(_RECORD.pack(_ELECTED, now, now, now, now, 0.0, 0.0, now), is_final=True)
            if kind == events.ROLE or (kind == events.COMMIT and not self._has_open_record):
                self._save()

    def _now(self) -> float:
        """Return the time. If the process hasn't run for a while, it couldn't commit in the meantime."""
        now = time.monotonic()
        if now - self._ran_s > RESOLUTION_S and (leader := self._watch.leaders.get(_SELF)):
            leader.stopped(Window(self._ran_s, self._ran_s + _TICK_S), _LATE_S)
            leader.resumed(now)
            self._has_open_record = False
        self._ran_s = now
        return now

    def _save(self) -> None:
        now = self._now()
        with suppress(OSError, ValueError):
            stalls, failing = json.loads(_stalls_path(self._path).read_bytes())
            self._watch.disks_stalled(now, stalls)
            self._watch.disks_failing(failing)
        for period in self._watch.ended:
            self._write(_pack(period), is_final=True)
        self._watch.ended.clear()
        if self._timer is not None:
            self._timer.cancel()
        if leader := self._watch.leaders.get(_SELF):
            self._timer = asyncio.get_running_loop().call_later(_TICK_S, self._save)
            if current := leader.current(now):
                self._write(_pack(current), is_final=False)
        elif self._file is not None:
            os.close(self._file)
            self._file = None

    def _write(self, record: bytes, *, is_final: bool) -> None:
        if self._offset >= MAX_RECORDS * _RECORD.size:
            return
        with suppress(OSError):  # A measurement must not stop the server.
            if self._file is None:
                self._file = os.open(self._path, os.O_WRONLY)
            os.lseek(self._file, self._offset, os.SEEK_SET)
            os.write(self._file, record)
        self._offset += _RECORD.size * is_final
        self._has_open_record = not is_final


def write_stalls(log_path: Path, stalls: Mapping[str, float], failing: Collection[str]) -> None:
    """Tell the server with this log when each stalled disk works again, and which disks are failing, by server ID."""
    with suppress(OSError):  # A measurement must not stop the scenario.
        _stalls_path(log_path).write_text(json.dumps([stalls, [*failing]]), encoding="utf-8")


def _stalls_path(log_path: Path) -> Path:
    return log_path.with_suffix(".stalls")


def read_leadership_log(path: Path, name: str, running_at: float | None) -> tuple[list[WorkingPeriod], list[float]]:
    """Return a server's working periods, and the times of its elections. Raises OSError, also if the log is full.

    `running_at` is a time before this call, or None if the server is down or paused.
    """
    content = path.read_bytes()
    records = list(_RECORD.iter_unpack(content[: len(content) // _RECORD.size * _RECORD.size]))
    if len(records) >= MAX_RECORDS:
        raise OSError(errno.EFBIG, "the leadership log is full", str(path))
    periods = []
    for number, (kind, *times, grace_s, longest_wait_s, proven_s) in enumerate(records, 1):
        start, end = Window(*times[:2]), Window(*times[2:])
        is_current = number == len(records) and running_at is not None and running_at - end.latest_s <= RESOLUTION_S
        if kind == _OPEN and not is_current:
            end, grace_s = Window(end.earliest_s, end.latest_s + _TICK_S), _LATE_S
        if kind != _ELECTED:
            is_open = kind == _OPEN and is_current
            periods.append(WorkingPeriod(name, start, end, is_open, grace_s, longest_wait_s, proven_s))
    return periods, [time_s for kind, time_s, *_ in records if kind == _ELECTED]


def _pack(period: WorkingPeriod) -> bytes:
    start, end = period.start, period.end
    times = start.earliest_s, start.latest_s, end.earliest_s, end.latest_s
    kind = _OPEN if period.is_open else _ENDED
    return _RECORD.pack(kind, *times, period.grace_s, period.longest_wait_s, period.proven_s)
