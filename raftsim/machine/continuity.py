"""The outermost state machine wrapper, which keeps indexes increasing and leases in force across an operator's restore.

A rebuilt cluster's log starts over, but clients still hold the old cluster's indexes, such as fencing tokens. The inner
state machine therefore sees each log index plus an offset, and a restore raises the offset as far as necessary. Every
index in a result, a query, or an event comes from the inner state machine, so they all include the offset.

A restore announces itself with `prepare_restore_command`. A restore without that command was logged by an earlier
release, and is replayed as that release applied it. An earlier release stops at the command, so it can't diverge.

Once a command of peer protocol 9 has been applied, snapshots start with a header, which also stops an earlier release.
Archives never have the header, because their metadata records the index with the offset already added.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import chain
from typing import Any, Final

from raftsim.machine.base import CONTINUITY_SINCE, InvalidRequest, LeaseKeeping, Machine, Slices, take_bytes
from raftsim.machine.sessions import BOUND_REGISTER_PREFIX
from raftsim.machine.watches import Watches

PREFIX: Final = b"\xc1restore"
MAX_INDEX: Final = 1 << 60  # the highest index for a restore; session IDs start above it (session_table.py)

_NEW_COMMANDS: Final = (PREFIX, BOUND_REGISTER_PREFIX)
_NUMBER_BYTES: Final = 8
_COMMAND_BYTES: Final = len(PREFIX) + _NUMBER_BYTES + 1
_HEADER_BYTES: Final = len(PREFIX) + 2 * _NUMBER_BYTES + 1


class WithContinuity:
    """A `Machine` that adds `offset` to every log index. `keeper` is the inner state machine, if it can keep leases.

    `upgraded` is whether a command of peer protocol 9 has been applied, after which no member can be older.
    `watches` is told whenever the whole state is replaced.
    """

    def __init__(self, machine: Machine, keeper: LeaseKeeping | None, watches: Watches | None = None) -> None:
        self.watches = watches or Watches()
        self.offset = 0
        self.upgraded = False
        self._machine = machine
        self._keeper = keeper
        self._min_index = 0  # the lowest index for the announced restore, or 0 if there's none
        self._other_history = False  # whether the announced restore's archive may be from another history

    def check_command(self, data: bytes) -> int | None:
        if not data.startswith(PREFIX):
            return self._machine.check_command(data)
        decode_prepare_restore(data)
        return CONTINUITY_SINCE

    def apply(self, index: int, data: bytes) -> Any:
        if data.startswith(_NEW_COMMANDS):
            self.upgraded = True
            if data.startswith(PREFIX):
                # A late command from an abandoned restore must not make the current restore less cautious.
                min_index, same_history = decode_prepare_restore(data)
                self._min_index = max(self._min_index, min_index)
                self._other_history = self._other_history or not same_history
                return None
        return self._machine.apply(index + self.offset, data)

    def query(self, query: tuple[Any, ...]) -> Any:
        return self._machine.query(query)

    def snapshot(self) -> Iterator[bytes]:
        header = PREFIX + _encode(self.offset) + _encode(self._min_index) + bytes([self._other_history])
        return chain([header] if self.upgraded else [], self._machine.snapshot())

    def archived_state(self) -> Iterator[bytes]:
        """Return the state for an operator's archive, which is what `replace` accepts."""
        return self._machine.snapshot()

    def restore(self, state: Iterable[bytes]) -> Slices[None]:
        rest = iter(state)
        pieces = take_bytes(rest, _HEADER_BYTES)
        start = b"".join(pieces)
        upgraded = start.startswith(PREFIX)
        numbers = b""
        if upgraded:
            if len(start) < _HEADER_BYTES:
                raise ValueError("truncated index offset")
            numbers = start[len(PREFIX) : _HEADER_BYTES]
            pieces = [start[_HEADER_BYTES:]]
        yield from self._machine.restore(chain(pieces, rest))
        self.watches.state_replaced()
        self.upgraded = upgraded
        self.offset = int.from_bytes(numbers[:_NUMBER_BYTES], "big")
        self._min_index = int.from_bytes(numbers[_NUMBER_BYTES : 2 * _NUMBER_BYTES], "big")
        self._other_history = any(numbers[2 * _NUMBER_BYTES :])

    def replace(self, index: int, state: Iterable[bytes]) -> Slices[None]:
        """Restore an operator's archive. The announcement is used up even if the state is invalid."""
        min_index, self._min_index = self._min_index, 0
        other_history, self._other_history = self._other_history, False
        offset = max(self.offset, min_index - index)
        if self._keeper is not None:
            self._keeper.keep_leases(keep=min_index > 0, same_history=not other_history)
        yield from self._machine.replace(index + offset, state)
        self.watches.state_replaced()
        self.offset = offset


def prepare_restore_command(min_index: int, *, same_history: bool) -> bytes:
    """Build the command that makes the next restore keep leases and take effect at `min_index` or later.

    `same_history` is whether the archive is known to have been saved in this cluster's history (lease_merge.py).
    """
    return PREFIX + _encode(min_index) + bytes([same_history])


def decode_prepare_restore(data: bytes) -> tuple[int, bool]:
    """Return the arguments of `prepare_restore_command`. Raises InvalidRequest."""
    if len(data) != _COMMAND_BYTES or data[-1] > 1:
        raise InvalidRequest("invalid restore command: expected an index and a flag")
    min_index = int.from_bytes(data[len(PREFIX) : -1], "big")
    if not 0 < min_index <= MAX_INDEX:
        raise InvalidRequest(f"the index for a restore must be between 1 and {MAX_INDEX}")
    return min_index, data[-1] == 1


def _encode(number: int) -> bytes:
    return number.to_bytes(_NUMBER_BYTES, "big")
