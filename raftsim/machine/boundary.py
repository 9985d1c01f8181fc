"""The boundary around a custom state machine, which decides what each of its failures means for the server.

| Failure in                 | Consequence                                                        |
|----------------------------|--------------------------------------------------------------------|
| `check_command`, `query`   | The request is refused.                                            |
| `snapshot`, or its check   | The snapshot is skipped, and the log is kept.                      |
| a result's encoding        | The client gets the true outcome, without the result.              |
| `replace`, with ValueError | The operator's restore is refused.                                 |
| anything else              | The server stops, because its state may differ from other servers. |
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from copy import deepcopy
from functools import partial
from typing import Any

from raftsim.machine.acl_records import Views
from raftsim.machine.base import (
    REGISTRATION,
    InvalidRequest,
    Machine,
    Slices,
    SnapshotCheck,
    UnreadableState,
    decoding_ahead,
    read_back_check,
    require_slices,
)
from raftsim.machine.results import Unsendable, sendable
from raftsim.machine.user_errors import USER_ERRORS, MachineError, describe_error
from raftsim.machine.variable_table import VariableList

OnError = Callable[[MachineError], None]


class Boundary:
    """A `Machine` that raises only MachineError and the exceptions that the protocol specifies.

    `on_error` receives each failure that the server survives, possibly in the thread that saves a snapshot.
    Set `copies_results` unless results are encoded before the next command is applied.
    """

    def __init__(self, machine: Machine, on_error: OnError | None, *, copies_results: bool) -> None:
        self.snapshot_error = ""  # why the last snapshot failed
        self._machine = machine
        self._on_error: OnError = on_error or (lambda _: None)
        self._copies_results = copies_results
        self._read_back = read_back_check(machine)
        self._decode_ahead = decoding_ahead(machine)

    def check_command(self, data: bytes) -> str | None:
        try:
            result = self._machine.check_command(data)
        except BaseException as error:  # noqa: BLE001 - `_refusal` passes interrupts on
            raise self._refusal("check_command", error) from None
        return REGISTRATION if result is REGISTRATION else None

    def decode_ahead(self, request: bytes | tuple[Any, ...], *, is_committed: bool) -> Slices[None]:
        """See `DecodeAhead`. It leaves a committed command's failure to `apply`, which stops the server."""
        try:
            if self._decode_ahead is not None:
                yield from self._decode_ahead(request, is_committed=is_committed)
        except USER_ERRORS as error:
            if not is_committed:
                raise self._refusal("decoding the arguments", error) from None

    def query(self, query: tuple[Any, ...]) -> Any:
        try:
            return self._machine.query(query)
        except BaseException as error:  # noqa: BLE001
            raise self._refusal("the query", error) from None

    def apply(self, index: int, data: bytes) -> Any:
        try:
            return self._machine.apply(index, data)
        except InvalidRequest:
            raise
        except USER_ERRORS as error:
            raise MachineError(describe_error(error)) from error

    def export(self, result: Any) -> Any:
        """Return the result to give to a client, or an Unsendable."""
        if has_list(result):
            return result
        result = sendable(result)
        if isinstance(result, Unsendable):
            self._on_error(MachineError(f"can't respond to a request: {result.problem}"))
            return result
        return deepcopy(result) if self._copies_results else result

    def snapshot(self) -> Iterator[bytes]:
        """Start a snapshot. Only the iterator raises MachineError, so callers handle every failure in one place."""
        try:
            parts = self._machine.snapshot()
        except USER_ERRORS as error:
            parts = _raising(error)
        return self._checked_parts(parts if self._read_back is None else _read_back(parts, self._read_back))

    def restore(self, state: Iterable[bytes]) -> Slices[None]:
        return _load("restore", self._machine.restore, state)

    def replace(self, index: int, state: Iterable[bytes]) -> Slices[None]:
        return _load("replace", partial(self._machine.replace, index), state)

    def _refusal(self, call: str, error: BaseException) -> BaseException:
        is_cancelled = type(error).__name__ == "CancelledError"  # This layer can't import asyncio.
        if isinstance(error, InvalidRequest) or not (isinstance(error, USER_ERRORS) or is_cancelled):
            return error
        message = f"{call} raised {describe_error(error)}"
        self._on_error(MachineError(f"refused a request: {message}", error, is_refusal=True))
        return InvalidRequest(message)

    def _checked_parts(self, parts: Iterable[object]) -> Iterator[bytes]:
        try:
            for part in parts:
                if not isinstance(part, bytes | bytearray | memoryview):
                    raise TypeError(f"snapshot must return an iterator of bytes, but a part is {type(part).__name__}")
                yield bytes(part)
        except USER_ERRORS as error:
            self.snapshot_error = describe_error(error)
            failure = MachineError(f"can't take a snapshot, so the log will grow: {self.snapshot_error}", error)
            self._on_error(failure)
            raise failure from error
        self.snapshot_error = ""


def has_list(value: object) -> bool:
    """Return whether an outcome's value contains a lazily computed list, which may be long."""
    return type(value) is dict and any(type(part) in (VariableList, Views) for part in value.values())


def stop_at(problem: str, cause: Exception | str) -> UnreadableState:
    """Return the error that stops a server whose state machine can't continue."""
    return UnreadableState(
        f"{problem}: {cause}. The data is intact, so fix or upgrade the state machine, and restart this server"
    )


def _read_back(parts: Iterable[bytes], check: SnapshotCheck) -> Iterator[bytes]:
    """Pass a snapshot on as `check` reads it. If it can't be restored, this raises instead of ending."""
    unsent: deque[bytes] = deque()

    def recorded() -> Iterator[bytes]:
        for part in parts:
            unsent.append(part)
            yield part

    for _ in check(recorded()):
        while unsent:
            yield unsent.popleft()
    yield from unsent


def _raising(error: BaseException) -> Iterator[bytes]:
    yield from ()
    raise error


def _load(method: str, load: Callable[[Iterable[bytes]], Slices[None]], state: Iterable[bytes]) -> Slices[None]:
    read_errors: list[Exception] = []  # These pass through the user's code, but they come from the disk.

    def read() -> Iterator[bytes]:
        try:
            yield from state
        except Exception as error:
            read_errors.append(error)
            raise

    try:
        yield from require_slices(method, load, read())
    except USER_ERRORS as error:
        if not read_errors:
            if isinstance(error, ValueError):
                raise
            raise MachineError(describe_error(error)) from error
    if read_errors:
        raise read_errors[0]
