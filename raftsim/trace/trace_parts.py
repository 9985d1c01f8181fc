"""Indexes the parts of a long trace, so that the web UI can show any point without reading everything before it.

They are in a file beside the trace: for each part the place in the trace where it begins, and the state of the
cluster at that time, as events. The trace itself stays as it is, and is complete without that file.
"""

from __future__ import annotations

import gzip
import zlib
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

from raftsim.trace.event_json import compact, plain
from raftsim.trace.events import CRASH, FAULT, ROLE, Event
from raftsim.trace.state_so_far import LATEST_KINDS, OTHER_STATE_KINDS, StateSoFar

SCHEMA: Final = "raftsim.parts/1"
LONG_EVENTS: Final = 100_000  # a page reads a shorter trace as a whole
PART_EVENTS: Final = 10_000
MAX_PARTS: Final = 200  # of more parts every other one is left out
MAX_MARKS: Final = 500  # the same for elections and faults
_HEAD: Final = b'{"schema":"raftsim.parts/'
_HEAD_BYTES: Final = 1024  # of the compressed file, enough to find its schema
_TAIL_BYTES: Final = 64  # the end of a trace, which tells it from others


class Part(NamedTuple):
    """`before` is the number of the last event before it, `offset` its place in the file of the trace.

    `so_far`: the state at `time`, as node, kind and fields of events.
    """

    before: int
    time: float
    offset: int
    so_far: list[tuple[str, str, Any]]


class PartsWriter:
    """Call `note` with every event of the trace `path`, and `save` when the file is complete.

    `flush` makes the trace readable from here on, and returns its length.
    """

    def __init__(self, path: str, flush: Callable[[], int]) -> None:
        self._path = path
        self._flush = flush
        self._state = StateSoFar()
        self._events = 0
        self._now_s = 0.0
        self._step = PART_EVENTS
        self._parts = [compact(Part(before=0, time=0.0, offset=flush(), so_far=[]))]
        self._marks: list[int] = []

    def note(self, event: Event) -> None:
        time, kind = event.time, event.kind
        self._events += 1
        self._now_s = time
        if kind in LATEST_KINDS:  # few of these are ever written, so they become plain data only then
            self._state.note(time, event.node, kind, event.subject)
        elif kind in OTHER_STATE_KINDS or kind == FAULT:
            self._state.note(time, event.node, kind, plain(event.subject))
        if kind in (CRASH, FAULT) or (kind == ROLE and event.subject.role == "leader"):
            self._marks.append(self._events)
            if len(self._marks) > MAX_MARKS:
                del self._marks[1::2]
        if self._events % self._step == 0:
            part = Part(before=self._events, time=time, offset=self._flush(), so_far=plain([*self._state.told(time)]))
            self._parts.append(compact(part))
            if len(self._parts) > MAX_PARTS:
                del self._parts[1::2]
                self._step *= 2

    def save(self, verdict: str, reason: str) -> None:
        """Write the file of a long trace, and delete that of an earlier trace. Errors are ignored: it is optional.

        A file of this name with other content belongs to the user, and stays.
        """
        file = parts_file(self._path)
        with suppress(OSError):
            if not _is_replaceable(file):
                return
            if self._events < LONG_EVENTS:
                file.unlink(missing_ok=True)
                return
            run = {"events": self._events, "end_s": self._now_s, "verdict": verdict, "reason": reason}
            head = compact({"schema": SCHEMA, **run, "marks": self._marks, "tail": tail(self._path)})
            text = "\n".join((head, *self._parts))
            file.write_bytes(gzip.compress(text.encode(errors="backslashreplace"), 6, mtime=0))


def parts_file(trace: str | Path) -> Path:
    return Path(f"{trace}.parts")


def _is_replaceable(file: Path) -> bool:
    """Whether there is no such file, or an empty one, or one with the parts of a trace. Raises OSError."""
    if not file.exists():
        return True
    with file.open("rb") as opened:
        content = opened.read(_HEAD_BYTES)
    with suppress(zlib.error):
        return not content or zlib.decompressobj(zlib.MAX_WBITS | 16).decompress(content).startswith(_HEAD)
    return False


def tail(trace: str | Path) -> str:
    """The end of the file in hexadecimal: a digest, or the checksum of the compressed text. Raises OSError."""
    with open(trace, "rb") as file:
        file.seek(max(0, file.seek(0, 2) - _TAIL_BYTES))
        return file.read().hex()
