"""User-facing errors that abort a command or reject an action."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

BAD_INPUT: Final = 2  # the exit code for usage errors and bad files, in commands where 1 means a problem was found


class Failure(Exception):
    """Raised to abort a command with an error.

    `message` is printed to stderr verbatim. `hint` is printed after it, but only on a terminal.
    """

    def __init__(self, message: str, hint: str = "", code: int = 1) -> None:
        super().__init__(message)
        self.message = message
        self.hint = hint
        self.code = code


class NoServer(Failure):
    """Raised to abort a command because no server responded at `address`. After a timeout, one may still be running."""

    def __init__(self, message: str, address: str, *, timed_out: bool) -> None:
        super().__init__(message)
        self.timed_out = timed_out
        self.address = address


@contextmanager
def failing(kind: type[Exception], prefix: str = "", *, code: int = 1) -> Iterator[None]:
    """Convert exceptions of type `kind` into a Failure.

    The message is `<prefix>: <error>`, or just the error if there's no prefix.
    """
    try:
        yield
    except kind as error:
        raise Failure(f"{prefix}: {error}" if prefix else str(error), code=code) from None


class Refused(Exception):
    """Raised when a step is rejected. The message explains why."""


class NoEffect(Refused):
    """Raised when a step is skipped because the cluster is already in the requested state. This isn't an error."""


class RequestFailed(Exception):
    """Raised by an outcome's `unwrap`. `kind` is "refused", "conflict", or "unknown" if the request may take effect."""

    def __init__(self, kind: str, reason: str) -> None:
        super().__init__(kind, reason)
        self.kind = kind
        self.reason = reason

    def __str__(self) -> str:
        return f"{self.kind}: {self.reason}"


class VacuousTestWarning(UserWarning):
    """A part of a test had no effect, so a pass proves less than it seems to."""
