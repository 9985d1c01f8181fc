"""An operator's restore: replaces the machine's state on all servers with a previously saved state.

The saved state goes through the log in parts, as entries of kind RESTORE_STEP. Every server buffers the parts. The
last step replaces the state at the same index on all servers, or on none. So the restore is atomic despite crashes
and new leaders, and it overwrites everything that clients wrote before the last step. `Machine.replace` says how a
machine treats indexes and sessions of the old log.

Invariants: the buffer is a function of the log; it is limited in bytes and entries, whatever was proposed; no
snapshot is taken while it holds parts (`Compaction`), so snapshots need not contain it.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator
from typing import Any, Final

from raftsim.machine.base import Machine, Slices
from raftsim.raft.log import Entry
from raftsim.server.requests import INVALID, OK, REFUSED, UNKNOWN, Outcome, RestoreStep

PART_BYTES: Final = 1 << 20
# Both limits decide how servers apply the log, so no version may ever change them.
MAX_BYTES: Final = 256 << 20  # of a state
MAX_ENTRIES: Final = 1 << 18  # from the first step to the last, with all entries between them
_TRIES: Final = 3

_BEGIN: Final = 0
_PART: Final = 1
_END: Final = 2


class RestoreBuffer:
    """Buffers the parts of a restore, then replaces the machine's state. `replaced`: the index of the last time."""

    def __init__(self, machine: Machine) -> None:
        self.replaced = 0
        self._machine = machine
        self._began = 0  # the index of the first step, which names the restore; 0: there is none
        self._parts: list[bytes] = []
        self._size = 0
        self._replacing: Slices[None] | None = None  # set while the last step is being applied
        self._refused: str | None = None  # the result of a finished step: "" or an error

    def holds(self, index: int) -> bool:
        """Whether a restore is under way once `index` is applied. It expires after MAX_ENTRIES entries."""
        if self._began and index >= self._began + MAX_ENTRIES:
            self.forget()
        return self._began > 0 or self._replacing is not None

    def forget(self) -> None:
        """End the restore: complete, given up, or replaced by a snapshot (none is taken during a restore)."""
        self._began = 0
        self._parts = []
        self._size = 0
        if self._replacing is not None:
            self._replacing.close()
        self._replacing = self._refused = None

    def go_on(self, index: int, step: Entry) -> bool:
        """Apply one slice of the committed step at `index`. True: it was the last; then call `apply` for the result.

        Until the last slice the machine keeps its old state, and no other entry may be applied.
        """
        if self._replacing is not None:
            self._refused = self._replace(index, self._replacing)
        elif self._refused is None:
            assert isinstance(step.data, bytes)
            self._refused = self._apply(index, step.data)
        return self._refused is not None

    def apply(self, index: int, step: Entry) -> dict[str, Any]:
        """Apply the rest of the step. Returns {"index": index, "refused": why it changed nothing, or ""}."""
        while not self.go_on(index, step):
            pass
        refused = self._refused
        self._refused = None
        return {"index": index, "refused": refused}

    def _apply(self, index: int, data: bytes) -> str | None:
        """The result of the step: "" or an error; None if the machine has begun to replace its state."""
        kind = data[0] if data else -1
        restore = int.from_bytes(data[1:9], "big")
        number = int.from_bytes(data[9:13], "big")
        if kind == _BEGIN:
            self.forget()
            self._began = index
            return ""
        if not self.holds(index) or restore != self._began:
            return "another restore has begun, or this one took too long"
        if kind == _PART:
            return self._take(number, data[13:])
        parts = self._parts
        self.forget()
        if kind != _END or number != len(parts):
            return "a part is missing"
        self._replacing = self._machine.replace(index, parts)
        return None

    def _take(self, number: int, part: bytes) -> str:
        if number < len(self._parts):
            return ""  # a repetition
        if number > len(self._parts):
            return "a part is missing"
        if self._size + len(part) > MAX_BYTES:
            self.forget()
            return f"the state is larger than {MAX_BYTES} bytes"
        self._parts.append(part)
        self._size += len(part)
        return ""

    def _replace(self, index: int, slices: Slices[None]) -> str | None:
        try:
            next(slices)
        except StopIteration:
            self.replaced = index
            refused = ""
        except ValueError as error:
            refused = f"not a state of this machine: {error}"
        else:
            return None
        self._replacing = None
        return refused


def restore_steps(state: Iterable[bytes]) -> Generator[RestoreStep, Outcome, Outcome]:
    """Yields the requests that restore `state`, given in pieces of any size. Send the outcome of each one back in.

    Returns the outcome of the restore: ok (value: {"index": of the entry that replaced the state}), refused (INVALID if
    `state` is no valid state; nothing has changed), or unknown. Each request may go to a different server.
    """
    begun = yield from _insist(_step(_BEGIN))
    if begun.kind != OK:
        return _nothing_happened(begun)
    restore = begun.value["index"]
    count = 0
    for part in _cut(state):
        taken = yield from _insist(_step(_PART, restore, count, part))
        if taken.kind != OK or taken.value["refused"]:
            return _nothing_happened(taken)
        count += 1
    ended = yield _step(_END, restore, count)  # no retry: it could not tell whether the first try took effect
    if ended.kind != OK:
        return ended
    return _nothing_happened(ended) if ended.value["refused"] else Outcome(OK, {"index": ended.value["index"]})


def _insist(step: RestoreStep) -> Generator[RestoreStep, Outcome, Outcome]:
    """Retry while the outcome is unknown: a repeated step has no effect."""
    for _ in range(_TRIES):
        outcome = yield step
        if outcome.kind != UNKNOWN:
            break
    return outcome


def _nothing_happened(outcome: Outcome) -> Outcome:
    """The outcome of a restore whose last step was never proposed, or was refused."""
    if outcome.kind == OK:
        return Outcome(REFUSED, reason=INVALID, detail=outcome.value["refused"])
    return Outcome(REFUSED, reason=outcome.reason, detail=outcome.detail)


def _step(kind: int, restore: int = 0, number: int = 0, part: bytes = b"") -> RestoreStep:
    return RestoreStep(bytes([kind]) + restore.to_bytes(8, "big") + number.to_bytes(4, "big") + part)


def _cut(state: Iterable[bytes]) -> Iterator[bytes]:
    """The same bytes in non-empty parts of at most PART_BYTES."""
    for piece in state:
        for start in range(0, len(piece), PART_BYTES):
            yield piece[start : start + PART_BYTES]
