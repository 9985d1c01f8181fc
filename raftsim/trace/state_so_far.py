"""Tells the state of a cluster at a time of its trace, as the events that lead to it.

A page that joins late begins with these events. Of each log they have the last entries; the page marks older ones as
part of a snapshot.
"""

from __future__ import annotations

import gzip
import zlib
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

from raftsim.trace import events
from raftsim.trace.events import CRASH, FAULT, ROLE, Event, compact, plain

# The faults that are active at a time of a trace.

MOMENTS: Final = frozenset({"misdirected write", "power cut", "rot"})  # disk faults that happen at one moment
_LASTING: Final = {"cut": 3, "link": 3, "clog": 3, "disk": 3, "slow apply": 2}  # number of words that identify a fault


class ActiveFaults:
    """The active faults. Call `note` with the words and the time of every `fault` event.

    The page has the same function in `active_faults.js`.
    """

    def __init__(self) -> None:
        self._faults: dict[tuple[str, ...], tuple[float, tuple[str, ...]]] = {}  # identity -> (start, other words)

    def note(self, time: float, words: Sequence[str]) -> None:
        match tuple(words):
            case "heal", *_:
                self._forget("cut")
            case ("disk", server, "mend") | ("wipe" | "stale data", server):
                self._forget("disk", server)
            case "link", *_, "None":
                self._forget(*words[:-1])
            case "slow apply", server, apply_s if float(apply_s) == 0:
                self._forget("slow apply", server)
            case "disk", _, fault, *_ if fault in MOMENTS:
                pass
            case "clock", server, rate, jump_s:
                ahead_s = self._ahead_s(server, time) + float(jump_s)
                self._faults["clock", server] = time, (rate, str(ahead_s))
            case "disk", server, "fail", operation, error:
                self._faults["disk", server, "fail", operation] = time, (error,)
            case verb, *_ if verb in _LASTING:
                count = _LASTING[verb]
                self._faults[tuple(words[:count])] = time, tuple(words[count:])

    def told(self, time: float) -> Iterator[tuple[str, ...]]:
        """The active faults at `time`, in the words of `fault` events that would set them now."""
        for what, (since, how) in self._faults.items():
            if what[0] == "clock":
                yield *what, how[0], str(self._ahead_s(what[1], time))
            elif what[0] == "clog" or what[2:] == ("stall",):  # it ends by itself
                if (left_s := since + float(how[0]) - time) > 0:
                    yield *what, str(left_s)
            else:
                yield *what, *how

    def _forget(self, *what: str) -> None:
        self._faults = {key: fault for key, fault in self._faults.items() if key[: len(what)] != what}

    def _ahead_s(self, server: str, time: float) -> float:
        """The seconds by which the server's clock is ahead of true time."""
        since, (rate, ahead_s) = self._faults.get(("clock", server), (time, ("1", "0")))
        return float(ahead_s) + (time - since) * (float(rate) - 1)


RECENT: Final = 100  # entries of a log
# Of these kinds the last event of a server counts. They are told in this order.
_LATEST: Final = (
    events.CONFIG,
    events.ROLE,
    events.COMMIT,
    events.RESTORE,
    events.APPLY,
    events.ERROR,
    events.HALT,
    events.PAUSE,
    events.CRASH,
)
_OTHERS: Final = frozenset({events.START, events.WRITE, events.SYNCED, events.SNAPSHOT, events.RESUME, events.WIPE})


class StateSoFar:
    """Call `note` with every event; `fields` are plain data, as in a trace."""

    def __init__(self) -> None:
        self._servers: defaultdict[str, _Server] = defaultdict(_Server)
        self._faults = ActiveFaults()

    def note(self, time: float, node: str, kind: str, fields: Any) -> None:
        if kind == events.FAULT:
            self._faults.note(time, fields)
        elif kind in _OTHERS or kind in _LATEST:
            self._servers[node].note(kind, fields)

    def told(self, time: float) -> Iterator[tuple[str, str, Any]]:
        """Server, kind and fields of each event."""
        for name, server in self._servers.items():
            yield from ((name, kind, fields) for kind, fields in server.told())
        yield from (("", events.FAULT, [*words]) for words in self._faults.told(time))


class _Server:
    def __init__(self) -> None:
        self._disk: dict[str, Any] | None = None  # the fields of a START event with the content of the disk
        self._durable = 0  # the last write that is durable
        self._writes: list[Mapping[str, Any]] = []  # later ones
        self._latest: dict[str, Any] = {}

    def note(self, kind: str, fields: Any) -> None:
        match kind:
            case events.START:
                self._disk, self._durable, self._writes, self._latest = {**fields}, 0, [], {}
                self._forget_old_entries(self._disk)
            case events.WIPE:
                self._disk, self._writes, self._latest = None, [], {}
            case events.WRITE:
                self._writes.append(fields)
            case events.SYNCED:
                self._sync(fields)
            case events.SNAPSHOT if self._disk:
                self._disk["snapshot"] = fields[0]
            case events.RESUME:
                self._latest.pop(events.PAUSE, None)
            case events.CRASH:
                self._sync(fields)
                self._writes = []
                self._latest = {**self._latest, kind: fields}
                self._latest.pop(events.PAUSE, None)
            case _:
                self._latest[kind] = fields

    def told(self) -> Iterator[tuple[str, Any]]:
        if self._disk:
            yield events.START, self._disk
            yield events.SYNCED, self._durable
            yield from ((events.WRITE, write) for write in self._writes)
        yield from ((kind, self._latest[kind]) for kind in _LATEST if kind in self._latest)

    def _sync(self, durable: int) -> None:
        """The writes up to this one are on the disk."""
        self._durable = durable
        while self._writes and self._writes[0]["seq"] <= durable:
            write = self._writes.pop(0)
            if self._disk:
                self._write(self._disk, write)

    def _write(self, disk: dict[str, Any], write: Mapping[str, Any]) -> None:
        disk["hard"] = write["hard"] or disk["hard"]
        if write["first_index"]:
            kept = write["first_index"] - 1 - disk["base_index"]
            if not 0 <= kept <= len(disk["entries"]):  # the log before is no longer known
                disk.update(base_index=write["first_index"] - 1, base_term=0, entries=[])
            disk["entries"] = disk["entries"][: max(0, kept)] + write["entries"]
            self._forget_old_entries(disk)
        chunk = write["chunk"]
        if chunk and chunk["last"]:
            disk["snapshot"] = chunk["meta"]

    @staticmethod
    def _forget_old_entries(disk: dict[str, Any]) -> None:
        old = disk["entries"][:-RECENT]
        if old:
            disk["base_index"] += len(old)
            disk.update(base_term=old[-1]["term"], entries=disk["entries"][len(old) :])


# Writes the parts of a long trace, so that the page can show any moment without reading everything before it.
#
# They are in a file beside the trace: for each part the place in the trace where it begins, and the state of the
# cluster at that time, as events. The trace itself stays as it is, and is complete without that file.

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
        self._parts = [compact(Part(0, 0.0, flush(), []))]
        self._marks: list[int] = []

    def note(self, event: Event) -> None:
        time, kind = event.time, event.kind
        self._events += 1
        self._now_s = time
        if kind in _LATEST:  # few of these are ever written, so they become plain data only then
            self._state.note(time, event.node, kind, event.subject)
        elif kind in _OTHERS or kind == FAULT:
            self._state.note(time, event.node, kind, plain(event.subject))
        if kind in (CRASH, FAULT) or (kind == ROLE and event.subject.role == "leader"):
            self._marks.append(self._events)
            if len(self._marks) > MAX_MARKS:
                del self._marks[1::2]
        if self._events % self._step == 0:
            self._parts.append(compact(Part(self._events, time, self._flush(), plain([*self._state.told(time)]))))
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
