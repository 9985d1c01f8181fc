"""Keeps the arguments that a server has decoded to check a call, until it runs the call."""

from collections import OrderedDict
from typing import Any, Final

_MAX_AGE: Final = 4096  # in calls
_MAX_BYTES: Final = 64 << 20  # the size of the cache


class DecodedCalls:
    """Maps encoded calls to their arguments. A call that's never run, as after a refusal, is eventually dropped."""

    def __init__(self) -> None:
        self._calls: OrderedDict[bytes, tuple[int, dict[str, Any], bool]] = OrderedDict()
        self._count = 0
        self._bytes = 0

    def has(self, call: bytes, *, is_committed: bool) -> bool:
        """Return whether a call is decoded. One that was exempt from the limits doesn't vouch for a new call."""
        return call in self._calls and (is_committed or not self._calls[call][2])

    def add(self, call: bytes, arguments: dict[str, Any], *, is_committed: bool) -> None:
        self._remove(call)
        self._make_space(len(call))
        self._calls[call] = self._count, arguments, is_committed
        self._bytes += len(call)

    def take(self, call: bytes | None) -> dict[str, Any] | None:
        """Remove and return a call's arguments. The method may keep or change them, so they're only used once."""
        arguments = None if call is None else self._remove(call)
        self._count += 1
        self._make_space(0)
        return arguments

    def _remove(self, call: bytes) -> dict[str, Any] | None:
        if (entry := self._calls.pop(call, None)) is None:
            return None
        self._bytes -= len(call)
        return entry[1]

    def _make_space(self, size: int) -> None:
        while self._calls:
            oldest, (added, *_) = next(iter(self._calls.items()))
            if max(self._count - added, len(self._calls)) < _MAX_AGE and self._bytes + size <= _MAX_BYTES:
                return
            self._remove(oldest)
