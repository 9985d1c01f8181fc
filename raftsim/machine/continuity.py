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

PREFIX: Final = b"\xc1restore"
MAX_INDEX: Final = 1 << 60  # the highest index for a restore; session IDs start above it (session_table.py)

_NEW_COMMANDS: Final = (PREFIX, BOUND_REGISTER_PREFIX)
_NUMBER_BYTES: Final = 8
_HEADER_BYTES: Final = len(PREFIX) + 2 * _NUMBER_BYTES


class WithContinuity:
    """A `Machine` that adds `offset` to every log index. `keeper` is the inner state machine, if it can keep leases.

    `upgraded` is whether a command of peer protocol 9 has been applied, after which no member can be older.
    """

    def __init__(self, machine: Machine, keeper: LeaseKeeping | None) -> None:
        self.offset = 0
        self.upgraded = False
        self._machine = machine
        self._keeper = keeper
        self._min_index = 0  # the lowest index for the announced restore, or 0 if there's none

    def check_command(self, data: bytes) -> int | None:
        if not data.startswith(PREFIX):
            return self._machine.check_command(data)
        min_index_of(data)
        return CONTINUITY_SINCE

    def apply(self, index: int, data: bytes) -> Any:
        if data.startswith(_NEW_COMMANDS):
            self.upgraded = True
            if data.startswith(PREFIX):
                # A late command from an abandoned restore must not lower the current restore's index.
                self._min_index = max(self._min_index, min_index_of(data))
                return None
        return self._machine.apply(index + self.offset, data)

    def query(self, query: tuple[Any, ...]) -> Any:
        return self._machine.query(query)

    def snapshot(self) -> Iterator[bytes]:
        header = [PREFIX + _encode(self.offset) + _encode(self._min_index)] if self.upgraded else []
        return chain(header, self._machine.snapshot())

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
        self.upgraded = upgraded
        self.offset = int.from_bytes(numbers[:_NUMBER_BYTES], "big")
        self._min_index = int.from_bytes(numbers[_NUMBER_BYTES:], "big")

    def replace(self, index: int, state: Iterable[bytes]) -> Slices[None]:
        """Restore an operator's archive. The announcement is used up even if the state is invalid."""
        min_index, self._min_index = self._min_index, 0
        offset = max(self.offset, min_index - index)
        if self._keeper is not None:
            self._keeper.keep_leases(keep=min_index > 0)
        yield from self._machine.replace(index + offset, state)
        self.offset = offset


def prepare_restore_command(min_index: int) -> bytes:
    """Build the command that makes the next restore keep leases and take effect at `min_index` or later."""
    return PREFIX + _encode(min_index)


def min_index_of(data: bytes) -> int:
    """Decode the result of `prepare_restore_command`. Raises InvalidRequest."""
    min_index = int.from_bytes(data[len(PREFIX) :], "big")
    if len(data) != len(PREFIX) + _NUMBER_BYTES or not 0 < min_index <= MAX_INDEX:
        raise InvalidRequest(f"the index for a restore must be between 1 and {MAX_INDEX}")
    return min_index


def _encode(number: int) -> bytes:
    return number.to_bytes(_NUMBER_BYTES, "big")
