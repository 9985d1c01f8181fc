"""Index the parts of a long trace, so that the web UI can show any point without reading everything before it.

The index is a separate file next to the trace. For each part, it stores the part's offset in the trace and the cluster
state at that point, expressed as events. The trace itself isn't modified and is complete without the index.
"""

import gzip
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

from raftsim.base.derived_files import FileKind, json_start
from raftsim.trace.event_json import compact, plain
from raftsim.trace.events import CRASH, FAULT, ROLE, Event
from raftsim.trace.state_checkpoint import LATEST_KINDS, OTHER_STATE_KINDS, StateCheckpoint

SCHEMA: Final = "raftsim.parts/1"
LONG_EVENTS: Final = 100_000  # the web UI loads shorter traces in full
PART_EVENTS: Final = 10_000
MAX_PARTS: Final = 200  # Maximum number of parts. When it's exceeded, every second part is dropped.
MAX_MARKS: Final = 500  # maximum number of election and fault markers
TRACE_INDEX: Final = FileKind("trace index", json_start("parts"))
_TAIL_BYTES: Final = 64  # these trailing bytes identify the trace


class Part(NamedTuple):
    """The start of one part of a trace.

    `before` is the number of the last event that precedes the part, and `offset` is the part's position in the trace
    file. `so_far` is the state at `time`, as (node, kind, fields) events.
    """

    before: int
    time: float
    offset: int
    so_far: list[tuple[str, str, Any]]


class PartsWriter:
    """An index builder for the trace at `path`. Call `note` with every event, and `save` once the trace is complete.

    `flush` makes the trace readable from the current position and returns that position.
    """

    def __init__(self, path: str, flush: Callable[[], int]) -> None:
        self._path = path
        self._flush = flush
        self._state = StateCheckpoint()
        self._events = 0
        self._now_s = 0.0
        self._step = PART_EVENTS
        self._parts = [compact(Part(before=0, time=0.0, offset=flush(), so_far=[]))]
        self._marks: list[int] = []

    def note(self, event: Event) -> None:
        time, kind = event.time, event.kind
        self._events += 1
        self._now_s = time
        if kind in LATEST_KINDS:  # Few of these events are ever written, so defer converting them to plain data.
            self._state.note(time, event.node, kind, event.subject)
        elif kind in OTHER_STATE_KINDS or kind == FAULT:
            self._state.note(time, event.node, kind, plain(event.subject))
        if kind in (CRASH, FAULT) or (kind == ROLE and event.subject.role == "leader"):
            self._marks.append(self._events)
            if len(self._marks) > MAX_MARKS:
                del self._marks[1::2]
        if self._events % self._step == 0:
            part = Part(
                before=self._events, time=time, offset=self._flush(), so_far=plain([*self._state.as_events(time)])
            )
            self._parts.append(compact(part))
            if len(self._parts) > MAX_PARTS:
                del self._parts[1::2]
                self._step *= 2

    def save(self, verdict: str, reason: str) -> None:
        """Write the index if the trace is long. Otherwise, delete any index left over from an earlier trace.

        Errors are ignored because the index is optional. If a file with the same name isn't an index, it belongs to the
        user and is left alone.
        """
        file = parts_file(self._path)
        with suppress(OSError):
            TRACE_INDEX.check(file)
            if self._events < LONG_EVENTS:
                file.unlink(missing_ok=True)
                return
            run = {"events": self._events, "end_s": self._now_s, "verdict": verdict, "reason": reason}
            head = compact({"schema": SCHEMA, **run, "marks": self._marks, "tail": tail(self._path)})
            text = "\n".join((head, *self._parts))
            file.write_bytes(gzip.compress(text.encode(errors="backslashreplace"), 6, mtime=0))


def parts_file(trace: str | Path) -> Path:
    return Path(f"{trace}.parts")


def tail(trace: str | Path) -> str:
    """Return the last bytes of a trace, in hexadecimal. They contain its digest or gzip checksum. Raises OSError."""
    with open(trace, "rb") as file:
        file.seek(max(0, file.seek(0, 2) - _TAIL_BYTES))
        return file.read().hex()
