"""Turns termination signals into exceptions, so that a command can clean up its processes and directories."""

import signal
import sys
import threading
from _thread import interrupt_main
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Final, NoReturn

from raftsim.base import system

_REPEAT_AFTER_S: Final = 0.01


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


def repeat_lost_interrupts() -> None:
    """Deliver a Ctrl-C again if Python discards it, as it does in a finalizer and at the end of every import."""
    previous_hook = sys.unraisablehook

    def hook(unraisable: sys.UnraisableHookArgs) -> None:
        if not issubclass(unraisable.exc_type, KeyboardInterrupt):
            previous_hook(unraisable)
            return
        timer = threading.Timer(_REPEAT_AFTER_S, _interrupt_main_thread)  # The hook would discard it too.
        timer.daemon = True
        with suppress(RuntimeError):  # The process is already exiting.
            timer.start()

    sys.unraisablehook = hook


def _interrupt_main_thread() -> None:
    if sys.platform == "win32":
        interrupt_main()
    else:  # Only a real signal ends a blocking call.
        signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGINT)
