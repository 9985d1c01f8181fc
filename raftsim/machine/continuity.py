"""The outermost state machine wrapper, which keeps indexes increasing across a restore or a forced recovery.

A rebuilt or recovered cluster's log reuses indexes, but clients still hold the old ones, such as fencing tokens. The
inner state machine therefore sees each log index plus an offset. Every index in a result, a query, or an event comes
from the inner state machine, so they all include the offset. Two commands raise it (see server/fresh_indexes.py):

- A restore announces itself with `prepare_restore_command`, and then also keeps leases in force. A restore without that
  command was logged by an earlier release, and is replayed as that release applied it.
- `recovery_command` follows a forced recovery. It also renumbers the stored objects, because the survivors may have
  committed other entries than the lost servers did at the same indexes.

An earlier release stops at a command that it doesn't know, so it can't diverge. Once such a command has been applied,
snapshots start with a header, which also stops that release. Archives never have a header, because their metadata
records the index with the offset already added.
"""

from collections.abc import Iterable, Iterator
from itertools import chain
from typing import Any, Final

from raftsim.machine.autopilot_config import WithAutopilot
from raftsim.machine.base import (
    InvalidRequest,
    LeaseKeeping,
    Machine,
    Slices,
    run_to_completion,
    take_bytes,
)
from raftsim.machine.sessions import BOUND_REGISTER_PREFIX
from raftsim.machine.watches import Watches

PREFIX: Final = b"\xc1restore"
RECOVERY_PREFIX: Final = b"\xc1recovery"
RECOVERY_SINCE: Final = 11  # the peer protocol that introduced `recovery_command`
MAX_INDEX: Final = 1 << 60  # the highest index for a restore; session IDs start above it (session_table.py)
# How far indexes skip ahead if the leader's clock is behind them. That's many hours of writes at full speed.
INDEX_GAP: Final = 1_000_000_000

_NEW_COMMANDS: Final = (PREFIX, RECOVERY_PREFIX, BOUND_REGISTER_PREFIX)
_OWN_COMMANDS: Final = (PREFIX, RECOVERY_PREFIX)
_NUMBER_BYTES: Final = 8
_COMMAND_BYTES: Final = len(PREFIX) + _NUMBER_BYTES + 1


class WithContinuity:
    """A `Machine` that adds `offset` to every log index. `keeper` is the inner state machine, if it can keep leases.

    `upgraded` is whether snapshots have the header with the offset. The data of releases before 0.4.0 has none.
    `recoveries` is the number of the last forced recovery that has raised the offset.
    `watches` is told whenever the whole state is replaced.
    """

    def __init__(
        self,
        machine: Machine,
        keeper: LeaseKeeping | None,
        watches: Watches | None = None,
        *,
        configs: WithAutopilot | None = None,
    ) -> None:
        """A recovery only renumbers the state if `configs` has its configuration layer.

        Omit that for a custom state machine, because a recovery mustn't depend on its snapshots.
        """
        self.watches = watches or Watches()
        self.offset = 0
        self.upgraded = False
        self.recoveries = 0
        self._machine = machine
        self._keeper = keeper
        self._configs = configs
        self._min_index = 0  # the lowest index for the announced restore, or 0 if there's none
        self._other_history = False  # whether the announced restore's archive may be from another history

    def check_command(self, data: bytes) -> str | None:
        if not data.startswith(_OWN_COMMANDS):
            return self._machine.check_command(data)
        if data.startswith(RECOVERY_PREFIX):
            raise InvalidRequest("only the leader can record a recovery")
        decode_prepare_restore(data)
        return None

    def apply(self, index: int, data: bytes) -> Any:
        if data.startswith(_NEW_COMMANDS):
            self.upgraded = True
            if data.startswith(RECOVERY_PREFIX):
                run_to_completion(self.recover(index, data))
                return None
            if data.startswith(PREFIX):
                # A late command from an abandoned restore must not make the current restore less cautious.
                min_index, same_history = decode_prepare_restore(data)
                self._min_index = max(self._min_index, min_index)
                self._other_history = self._other_history or not same_history
                return None
        return self._machine.apply(index + self.offset, data)

    def recover(self, index: int, data: bytes) -> Slices[None]:
        """Apply a `recovery_command` in slices, after which `apply` has nothing left to do for it."""
        recoveries, time_us = decode_recovery(data)
        if recoveries <= self.recoveries:
            return
        new_index = fresh_index(index + self.offset, time_us)
        if self._configs is not None:
            if self._keeper is not None:
                self._keeper.keep_leases(keep=False, same_history=True)  # The snapshot already has them.
            with self._configs.keeping_defaults():
                yield from self._machine.replace(new_index, self._machine.snapshot())
            self.watches.state_replaced()
        self.offset = new_index - index
        self.recoveries = recoveries

    def query(self, query: tuple[Any, ...]) -> Any:
        return self._machine.query(query)

    def snapshot(self) -> Iterator[bytes]:
        headers = [RECOVERY_PREFIX + _encode(self.recoveries)] if self.recoveries else []
        if self.upgraded:
            headers.append(PREFIX + _encode(self.offset) + _encode(self._min_index) + bytes([self._other_history]))
        return chain(headers, self._machine.snapshot())

    def archived_state(self) -> Iterator[bytes]:
        """Return the state for an operator's archive, which is what `replace` accepts."""
        return self._machine.snapshot()

    def restore(self, state: Iterable[bytes]) -> Slices[None]:
        recoveries, rest = _split_header(iter(state), RECOVERY_PREFIX, _NUMBER_BYTES)
        numbers, rest = _split_header(rest, PREFIX, 2 * _NUMBER_BYTES + 1)
        yield from self._machine.restore(rest)
        self.watches.state_replaced()
        self.upgraded = bool(numbers)
        self.recoveries = int.from_bytes(recoveries, "big")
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


def fresh_index(known_index: int, time_us: int) -> int:
    """Return an index above those that another history may have issued after `known_index`.

    No cluster writes once per microsecond, so an index that starts at the time never overtakes it. Adding the gap to
    every index would break that rule for the next history.
    """
    return time_us if time_us > known_index else known_index + INDEX_GAP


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


def recovery_command(recoveries: int, time_us: int) -> bytes:
    """Build the command that follows the cluster's forced recovery with this number, at the leader's Unix time."""
    return RECOVERY_PREFIX + _encode(recoveries) + _encode(time_us)


def decode_recovery(data: bytes) -> tuple[int, int]:
    """Return the arguments of `recovery_command`. Raises InvalidRequest."""
    numbers = data[len(RECOVERY_PREFIX) :]
    if len(numbers) != 2 * _NUMBER_BYTES:
        raise InvalidRequest("invalid recovery command: expected a number and a time")
    return int.from_bytes(numbers[:_NUMBER_BYTES], "big"), int.from_bytes(numbers[_NUMBER_BYTES:], "big")


def _split_header(state: Iterator[bytes], prefix: bytes, size: int) -> tuple[bytes, Iterator[bytes]]:
    """Return the `size` bytes after `prefix`, or b"" if the state doesn't start with it, and the rest of the state."""
    end = len(prefix) + size
    pieces = take_bytes(state, end)
    start = b"".join(pieces)
    if not start.startswith(prefix):
        return b"", chain(pieces, state)
    if len(start) < end:
        raise ValueError("truncated index offset")
    return start[len(prefix) : end], chain([start[end:]], state)


def _encode(number: int) -> bytes:
    return number.to_bytes(_NUMBER_BYTES, "big")
