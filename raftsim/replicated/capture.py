"""Copies a mutable state for a snapshot, in slices, before the next command changes it."""

from collections.abc import Callable, Iterable, Iterator
from hashlib import blake2b
from itertools import zip_longest
from threading import Lock
from typing import Any, Final, SupportsBytes

from raftsim.machine.base import Slices
from raftsim.machine.class_defaults import INITIAL_STATE
from raftsim.machine.user_errors import USER_ERRORS
from raftsim.replicated.exactness import difference, fits_exactly
from raftsim.replicated.snapshot_format import Doubtful, PostInitEnd, copy_state
from raftsim.replicated.snapshot_reader import SnapshotReader
from raftsim.replicated.values import codec_of

_WAIT_S: Final = 0.005


class Capture:
    """A snapshot in progress. Both the server and the threads that read it can advance it.

    The state must not change until `is_complete`. Only readers get an exception if it can't be copied, or if it
    wouldn't be restored exactly. If reading it has involved restoring a copy, `on_restored` gets its `digest`.
    """

    def __init__(self, state: Any, on_restored: Callable[[bytes], None] = lambda _: None) -> None:
        self._on_restored = on_restored
        self.is_complete = False
        self.size_bytes = 0  # roughly, of what has been copied
        self._class = state.__class__
        self._pending = self._copy(state)
        self._parts: list[list[SupportsBytes]] = []
        self._awaits_post_init = False  # whether `_check_post_init` has to run
        self._error: BaseException | None = None
        self._lock = Lock()

    def advance(self) -> None:
        """Copy or check one part, or wait briefly while another thread does."""
        if not self._lock.acquire(timeout=_WAIT_S):
            return
        try:
            next(self._pending)
        except StopIteration:
            self.is_complete = True
        except USER_ERRORS as error:
            self._error = error
            self.is_complete = True
        finally:
            self._lock.release()

    def finish(self) -> None:
        while not self.is_complete:
            self.advance()

    def read(self) -> Iterator[bytes]:
        """Yield the snapshot's parts. If this raises after the last one, they must be discarded."""
        return filter(None, self.read_in_slices())

    def read_in_slices(self) -> Iterator[bytes]:
        """Like `read`, but also yield b"" between the slices of a check."""
        self.finish()
        if self._error is not None:
            raise self._error
        if not self._awaits_post_init:
            yield from map(_joined, self._parts)
            return
        parts = []
        for part in self._parts:
            parts.append(_joined(part))
            yield parts[-1]
        for _ in _check_post_init(self._class, parts, self._parts):
            yield b""
        self._on_restored(digest(parts))

    def _copy(self, state: Any) -> Slices[None]:
        is_doubtful = False
        for part in copy_state(state):
            self._parts.append(part)
            self.size_bytes += sum(map(len, part))  # type: ignore[arg-type]
            is_doubtful |= Doubtful in map(type, part)
            self._awaits_post_init |= PostInitEnd in map(type, part)
            yield
        if not is_doubtful and (yield from fits_exactly(state, codec_of(self._class).shape)):
            return
        # A `__post_init__` may restore a type or the sharing, which only a copy shows.
        for part in self._parts:
            part[:] = [_joined(part)]
            yield
        restored = yield from SnapshotReader(map(_joined, self._parts)).read(self._class)
        yield from _require_no_difference(state, restored)
        self._awaits_post_init = False


def initial_state_command(state: object, max_bytes: int) -> Slices[bytes]:
    """Omit a state that's too large or can't be saved. The servers then attempt a snapshot, which reports any cause."""
    capture, command = Capture(state), bytearray(INITIAL_STATE)
    while not capture.is_complete:
        if capture.size_bytes > 2 * max_bytes:
            return INITIAL_STATE
        capture.advance()
        yield
    try:
        for part in capture.read_in_slices():
            command += part
            yield
    except USER_ERRORS:
        return INITIAL_STATE
    return bytes(command) if len(command) <= max_bytes else INITIAL_STATE


def _check_post_init(cls: Any, parts: list[bytes], drafts: list[list[SupportsBytes]]) -> Slices[None]:
    """Check the `__post_init__` of split dataclasses, given the snapshot of a state that fits its hints exactly.

    The snapshot can stand in for such a state, so commands don't have to wait.
    """
    restored = yield from SnapshotReader(parts).read(cls)
    is_unchanged = yield from fits_exactly(restored, codec_of(cls).shape)
    for part, expected in zip_longest(copy_state(restored), drafts) if is_unchanged else ():
        is_unchanged = is_unchanged and (part == expected or _joined(part or []) == _joined(expected or []))
        yield
    if not is_unchanged:
        yield from _require_no_difference((yield from SnapshotReader(parts, runs_post_init=False).read(cls)), restored)


def digest(parts: Iterable[bytes]) -> bytes:
    hasher = blake2b()
    for part in parts:
        hasher.update(part)
    return hasher.digest()


def _require_no_difference(state: object, restored: object) -> Slices[None]:
    if problem := (yield from difference(state, restored)):
        raise ValueError(problem)


def _joined(part: list[SupportsBytes]) -> bytes:
    return b"".join(map(bytes, part))
