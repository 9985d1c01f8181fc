"""Operator restores, which replace the state machine's contents on all servers with a previously saved state.

The saved state is replicated through the log in parts, as RESTORE_STEP entries, and every server buffers the parts. The
last step replaces the state either on all servers, at the same index, or on none. A restore is therefore atomic across
crashes and leader changes, and it overwrites everything that clients wrote before the last step. `Machine.replace`
describes how a state machine treats the indexes and sessions from the old log. A command just before the last step sets
the lowest index that clients may see afterward (machine/continuity.py).

Invariants:

- The buffer's contents depend only on the log.
- The buffer is bounded in both bytes and entries, regardless of what was proposed.
- No snapshot is taken while the buffer holds parts (see `Compaction`), so snapshots don't need to include it.
  The leader aborts an abandoned restore, so that snapshots resume (restore_expiry.py).
"""

from collections.abc import Generator, Iterable, Iterator
from typing import Final

from raftsim.machine.base import Machine, Slices
from raftsim.machine.boundary import stop_at
from raftsim.machine.continuity import prepare_restore_command
from raftsim.machine.user_errors import MachineError
from raftsim.raft.log import RESTORE_STEP, Entry
from raftsim.server.requests import INVALID, OK, REFUSED, UNKNOWN, Command, Outcome, RestoreStep
from raftsim.server.result_types import (
    RestoreStepResult,
)

PART_BYTES: Final = 1 << 20
# These two limits affect how servers apply the log, so they must never change between versions.
MAX_BYTES: Final = 256 << 20  # maximum size of a restored state
MAX_ENTRIES: Final = 1 << 18  # maximum span from the first step to the last, counting all entries in between
INVALID_STATE: Final = "invalid state for this state machine: "
# Every JSON parser represents integers up to 2**53 exactly, and this leaves room for later indexes.
MAX_RESTORED_INDEX: Final = 3 << 51
_ATTEMPTS: Final = 3

_BEGIN: Final = 0
_PART: Final = 1
_END: Final = 2
_ABORT: Final = 3  # Every release discards the restore at a step of any other kind, so this needs no upgrade gate.

Step = RestoreStep | Command


class RestoreBuffer:
    """Buffers the parts of a restore and then replaces the state machine's contents.

    `replaced` is the log index of the most recent replacement.
    """

    def __init__(self, machine: Machine) -> None:
        self.replaced = 0
        self._machine = machine
        self._restore_id = 0  # index of the first step, which identifies the restore; 0 if there's no restore
        self.parts: list[bytes] = []
        self.size = 0
        self._replacing: Slices[None] | None = None  # set while the last step is being applied
        self._refusal: str | None = None  # the result of a finished step: "" or an error message

    def in_progress(self, index: int) -> bool:
        """Return whether a restore is in progress once `index` is applied. It expires after MAX_ENTRIES entries."""
        if self._restore_id and index >= self._restore_id + MAX_ENTRIES:
            self.forget()
        return self._restore_id > 0 or self._replacing is not None

    def progress(self) -> tuple[int, int] | None:
        """Return the restore's ID and its number of parts so far, or None if no restore is waiting for a step."""
        return (self._restore_id, len(self.parts)) if self._restore_id else None

    def forget(self) -> None:
        """Discard the restore because it has completed, been abandoned, or been superseded by a snapshot.

        Snapshots are never taken during a restore, so no snapshot falls in the middle of one.
        """
        self._restore_id = 0
        self.parts = []
        self.size = 0
        if self._replacing is not None:
            self._replacing.close()
        self._replacing = self._refusal = None

    def advance(self, index: int, step: Entry) -> bool:
        """Apply one slice of the committed step at `index`, and return whether it was the last slice.

        After the last slice, call `apply` to get the result. Until then, the state machine keeps its old state and no
        other entry may be applied.
        """
        if self._replacing is not None:
            self._refusal = self._replace(index, self._replacing)
        elif self._refusal is None:
            assert isinstance(step.data, bytes)
            self._refusal = self._apply(index, step.data)
        return self._refusal is not None

    def apply(self, index: int, step: Entry) -> RestoreStepResult:
        """Apply the rest of the step and return its result."""
        while not self.advance(index, step):
            pass
        refusal = self._refusal
        assert refusal is not None
        self._refusal = None
        return {"index": index, "refused": refusal}

    def _apply(self, index: int, data: bytes) -> str | None:
        """Return the step's result ("" or an error message), or None if the state is still being replaced."""
        kind = data[0] if data else -1
        restore_id = int.from_bytes(data[1:9], "big")
        number = int.from_bytes(data[9:13], "big")
        if kind == _BEGIN:
            self.forget()
            self._restore_id = index
            return ""
        if not self.in_progress(index) or restore_id != self._restore_id:
            return "another restore has started, or this one took too long"
        if kind == _PART:
            return self._add_part(number, data[13:])
        parts = self.parts
        self.forget()
        if kind != _END or number != len(parts):
            return "part of the state is missing"
        self._replacing = self._machine.replace(index, parts)
        return None

    def _add_part(self, number: int, part: bytes) -> str:
        if number < len(self.parts):
            return ""  # a duplicate
        if number > len(self.parts):
            return "part of the state is missing"
        if self.size + len(part) > MAX_BYTES:
            self.forget()
            return f"the state is larger than {MAX_BYTES} bytes"
        self.parts.append(part)
        self.size += len(part)
        return ""

    def _replace(self, index: int, slices: Slices[None]) -> str | None:
        try:
            next(slices)
        except StopIteration:
            self.replaced = index
            refusal = ""
        except ValueError as error:
            refusal = f"{INVALID_STATE}{error}"
        except MachineError as failure:
            raise stop_at(f"the state machine failed to apply the restore at index {index}", failure) from failure
        else:
            return None
        self._replacing = None
        return refusal


def restore_steps(
    state: Iterable[bytes],
    *,
    saved_index: int,
    min_index: int = 0,
    same_history: bool = False,
) -> Generator[Step, Outcome, Outcome]:
    """Yield the requests that restore `state`, which can be split into pieces of any size.

    Afterward, the indexes that clients see exceed `saved_index`, the index at which the state was saved, and are at
    least `min_index`.
    Set `same_history` only if the state was saved in this cluster's history (machine/lease_merge.py). Otherwise,
    the leader also raises the indexes above those of the other history (fresh_indexes.py).

    Send each request's outcome back into the generator. Each request may go to a different server. The generator
    returns the overall outcome:

    - `ok`, whose value is {"index": the log index of the entry that replaced the state}
    - `refused`, in which case nothing has changed. The reason is INVALID if `state` isn't a valid state.
    - `unknown`
    """
    lowest_index = max(saved_index + 1, min_index)
    if lowest_index > MAX_RESTORED_INDEX:
        detail = f"the index {lowest_index} exceeds the limit of {MAX_RESTORED_INDEX}"
        return Outcome(REFUSED, reason=INVALID, detail=detail)
    begin_outcome = yield from _retry_until_known(_step(_BEGIN))
    if begin_outcome.kind != OK:
        return _refused_outcome(begin_outcome)
    restore_id = RestoreStep.value_of(begin_outcome)["index"]
    count = 0
    for part in _split_into_parts(state):
        part_outcome = yield from _retry_until_known(_step(_PART, restore_id, count, part))
        if part_outcome.kind != OK or RestoreStep.value_of(part_outcome)["refused"]:
            return _refused_outcome(part_outcome)
        count += 1
    prepare = prepare_restore_command(lowest_index, same_history=same_history)
    prepare_outcome = yield from _retry_until_known(Command(prepare))
    if prepare_outcome.kind != OK:
        return _refused_outcome(prepare_outcome)
    # Don't retry, because a retry couldn't tell whether the first attempt took effect.
    end_outcome = yield _step(_END, restore_id, count)
    if end_outcome.kind != OK:
        return end_outcome
    result = RestoreStep.value_of(end_outcome)
    return _refused_outcome(end_outcome) if result["refused"] else Outcome(OK, {"index": result["index"]})


def abort_step(restore_id: int) -> RestoreStep:
    """Return the step that discards a restore. It has no effect if that restore has ended or been superseded."""
    return _step(_ABORT, restore_id)


def ends_restore(entry: Entry) -> bool:
    """Return whether `entry` is the last step of a restore, which is the only one that can change the state."""
    return entry.kind == RESTORE_STEP and isinstance(entry.data, bytes) and entry.data[:1] == bytes([_END])


def _retry_until_known(step: Step) -> Generator[Step, Outcome, Outcome]:
    """Retry a step while its outcome is unknown. This is safe because repeating a step has no effect."""
    for _ in range(_ATTEMPTS):
        outcome = yield step
        if outcome.kind != UNKNOWN:
            break
    return outcome


def _refused_outcome(outcome: Outcome) -> Outcome:
    """Return the outcome of a restore whose last step was refused or never proposed."""
    if outcome.kind == OK:
        return Outcome(REFUSED, reason=INVALID, detail=RestoreStep.value_of(outcome)["refused"])
    return Outcome(REFUSED, reason=outcome.reason, detail=outcome.detail)


def _step(kind: int, restore_id: int = 0, number: int = 0, part: bytes = b"") -> RestoreStep:
    return RestoreStep(bytes([kind]) + restore_id.to_bytes(8, "big") + number.to_bytes(4, "big") + part)


def _split_into_parts(state: Iterable[bytes]) -> Iterator[bytes]:
    """Split the state into non-empty parts of at most PART_BYTES."""
    for piece in state:
        for start in range(0, len(piece), PART_BYTES):
            yield piece[start : start + PART_BYTES]
