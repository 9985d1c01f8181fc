"""Describes an exception from a custom state machine in terms of the user's code."""

import sys
from traceback import walk_tb
from types import CodeType
from typing import Final

USER_ERRORS: Final = (Exception, SystemExit)  # what a call into user code can raise

_SHOWN_FRAMES: Final = 4
_SHOWN_CHARS: Final = 500


class MachineError(Exception):
    """A custom state machine failed. `__cause__` is its exception, if it raised one.

    `is_refusal` means that the only consequence is a refused request, whose sender gets the message.
    """

    def __init__(self, message: str, cause: BaseException | None = None, *, is_refusal: bool = False) -> None:
        super().__init__(message)
        self.__cause__ = cause
        self.is_refusal = is_refusal


class CannotReplay(Exception):
    """Another process can't run the state machine. The message says why."""


def describe_error(error: BaseException) -> str:
    """Return one line with the exception and the user's frames, outermost first."""
    try:
        message = str(error).partition("\n")[0][:_SHOWN_CHARS]
    except USER_ERRORS:  # `__str__` is user code too.
        message = ""
    frames = [
        code_location(frame.f_code, line)
        for frame, line in walk_tb(error.__traceback__)
        if is_users_module(frame.f_globals.get("__name__", ""))
    ]
    text = f"{type(error).__name__}: {message}" if message else type(error).__name__
    return f"{text} ({' > '.join(frames[:_SHOWN_FRAMES])})" if frames else text


def code_location(code: CodeType, line: int) -> str:
    """Format a line of a function. The directory is omitted, so that a trace is the same on every machine."""
    filename = code.co_filename.replace("\\", "/").rpartition("/")[2]
    return f"{code.co_qualname.rpartition('<locals>.')[2]} at {filename}:{line}"


def is_users_module(module: str) -> bool:
    package = module.partition(".")[0]
    return package not in sys.stdlib_module_names and package not in ("raftsim", "msgpack", __name__.partition(".")[0])
