"""Collects a run's events and output, and computes its digest."""

from collections import deque
from collections.abc import Iterable
from hashlib import blake2b
from struct import Struct
from typing import Final, NamedTuple

from raftsim.agent_sim.invariants import Invariants
from raftsim.sim.server_config import Observer
from raftsim.sim.virtual_time import Timeline
from raftsim.trace.events import FAULT, SNAPSHOT_STATE, Event

MAX_OUTPUT_LINES: Final = 100_000
_HEADER: Final = Struct("<dQQ")


class OutputLine(NamedTuple):
    time: float
    host: str
    text: str


class Recorder:
    """The digest covers every byte sent, line of output, and fault, with its time. `output` has the newest lines."""

    def __init__(self, timeline: Timeline, observers: Iterable[Observer]) -> None:
        self.invariants = Invariants()
        self.output: deque[OutputLine] = deque(maxlen=MAX_OUTPUT_LINES)
        self._timeline = timeline
        self._observers = [self.invariants.observe, *observers]
        self._hash = blake2b(digest_size=16)

    @property
    def digest(self) -> str:
        return self._hash.hexdigest()

    def logs(self, host: str = "") -> str:
        """Return one host's output, or everyone's. Each line starts with the time and the host."""
        return "".join(
            f"{line.time:9.3f}s  {line.host}  {line.text}\n" for line in self.output if host in ("", line.host)
        )

    def add_observer(self, observer: Observer) -> None:
        self._observers.append(observer)

    def close(self) -> None:
        """End the run, so that its teardown isn't observed."""
        self._observers.clear()

    def emit(self, host: str, kind: str, subject: object) -> None:
        event = Event(self._timeline.now, host, kind, subject)
        for observer in self._observers[:1] if kind == SNAPSHOT_STATE else self._observers:  # The checkers are first.
            observer(event)

    def record_fault(self, *fault: str) -> None:
        self.add_to_digest("", repr(fault).encode())
        self.emit("", FAULT, fault)

    def record_output(self, host: str, text: str) -> None:
        self.add_to_digest(host, text.encode(errors="backslashreplace"))
        self.output.extend(OutputLine(self._timeline.now, host, line) for line in text.splitlines())

    def add_to_digest(self, host: str, data: bytes) -> None:
        self._hash.update(_HEADER.pack(self._timeline.now, len(host), len(data)) + host.encode() + data)
