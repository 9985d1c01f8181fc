"""Turns termination signals into exceptions, so that a command can clean up its processes and directories."""

import signal
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import NoReturn

from raftsim.base import system


@contextmanager
def interruptible() -> Iterator[None]:
    """Treat SIGTERM and SIGHUP like Ctrl-C.

    SIGHUP is left alone if it's already being ignored, as it is under nohup.
    """
    others = [number for number in system.TERMINATION_SIGNALS if signal.getsignal(number) != signal.SIG_IGN]
    numbers = {signal.SIGINT, signal.SIGTERM, *others}
    previous_handlers = {number: signal.signal(number, signal.default_int_handler) for number in numbers}
    try:
        yield
    finally:
        for number, handler in previous_handlers.items():
            signal.signal(number, handler)


def unwind_on_signals() -> None:
    """Raise SystemExit on SIGTERM and SIGHUP, so that the command cleans up its processes and directories."""

    def exit_on_signal(number: int, _frame: object) -> NoReturn:
        sys.exit(128 + number)

    for number in set(system.TERMINATION_SIGNALS) - {signal.SIGINT}:
        signal.signal(number, exit_on_signal)
