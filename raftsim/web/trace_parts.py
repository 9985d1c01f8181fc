"""Read a long trace one part at a time. Each part is a self-contained trace that starts with the state so far."""

import gzip
import zlib
from bisect import bisect_left
from contextlib import suppress
from io import BytesIO
from pathlib import Path
from typing import Any, Final, Self

from raftsim.base.input.nesting import load_json
from raftsim.base.input.size import read_stream
from raftsim.trace.event_json import compact
from raftsim.trace.file import GZIP, Footer, TraceReader
from raftsim.trace.trace_parts import SCHEMA, Part, parts_file, tail

PARTS_PER_READ: Final = 2
MAX_READ_BYTES: Final = 1 << 28  # maximum decompressed size of one read; any excess is truncated


class TraceParts:
    """A trace and the index of its parts, which is stored next to it.

    Raises OSError, EOFError, zlib.error, ValueError, or KeyError if the index is missing or invalid.
    """

    def __init__(self, trace: Path) -> None:
        with gzip.open(parts_file(trace)) as file:
            index = BytesIO(read_stream(file, MAX_READ_BYTES))
        self._run: dict[str, Any] = load_json(index.readline())
        if self._run["schema"] != SCHEMA or self._run["tail"] != tail(trace):
            raise ValueError("the index belongs to a different trace")
        self._trace = trace
        self._parts = [Part(*load_json(line)) for line in index]
        self._starts = [part.before for part in self._parts]
        with TraceReader(str(trace)) as reader:
            self._header = reader.header.plain()

    @classmethod
    def find(cls, trace: Path) -> Self | None:
        """Return the parts of `trace`, or None if it has no valid index."""
        with suppress(OSError, EOFError, zlib.error, ValueError, KeyError, TypeError):
            return cls(trace)
        return None

    @property
    def overview(self) -> dict[str, Any]:
        """The run's event count, its elections and faults, and the event and time at which each part starts."""
        keys = ("events", "end_s", "verdict", "marks")
        return {key: self._run[key] for key in keys} | {"parts": [[part.before, part.time] for part in self._parts]}

    def read(self, event: int) -> bytes:
        """Return a trace made of the part that contains `event` and the next part. Raises OSError or zlib.error."""
        index = max(0, bisect_left(self._starts, event) - 1)
        part = self._parts[index]
        following = self._parts[index + PARTS_PER_READ : index + PARTS_PER_READ + 1]
        with self._trace.open("rb") as file:
            compressed = file.peek(len(GZIP)).startswith(GZIP)
            file.seek(part.offset)
            content = file.read(following[0].offset - part.offset if following else -1)
        lines = zlib.decompressobj(-zlib.MAX_WBITS).decompress(content, MAX_READ_BYTES) if compressed else content
        so_far = {"before": part.before, "time": part.time, "events": part.so_far}
        header = compact({**self._header, "so_far": so_far})
        end = self._end(following[0].before) if following else ""
        return f"{header}\n".encode(errors="backslashreplace") + lines + end.encode(errors="backslashreplace")

    def _end(self, events: int) -> str:
        """Return the closing line for a trace that ends before the run does."""
        reason = self._run["reason"] and f"later in this run: {self._run['reason']}"
        return Footer(events, "", self._run["verdict"], reason, {}).line()
