"""Errors that end a command or reject a user's action, with a message for the user."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

BAD_INPUT: Final = 2  # the exit code of wrong usage and bad files, in commands whose code 1 is a finding


class Failure(Exception):
    """Ends a command with an error. `message` goes to stderr as it is, `hint` follows on a terminal only."""

    def __init__(self, message: str, hint: str = "", code: int = 1) -> None:
        super().__init__(message)
        self.message = message
        self.hint = hint
        self.code = code


@contextmanager
def failing(kind: type[Exception], prefix: str = "", *, code: int = 1) -> Iterator[None]:
    """Turn an error of this kind into the failure of the command: `<prefix>: <error>`, or the error alone."""
    try:
        yield
    except kind as error:
        raise Failure(f"{prefix}: {error}" if prefix else str(error), code=code) from None


class Refused(Exception):
    """The step was refused. The message gives the reason."""
