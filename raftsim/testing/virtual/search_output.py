"""Where a search prints its progress and its summary. The pytest plugin replaces both."""

import sys
import time
from collections.abc import Callable, Sequence
from contextvars import ContextVar
from typing import Final, NamedTuple

from raftsim.virtual.replacements import real_function

_PROGRESS_INTERVAL_S: Final = 10.0


class Output(NamedTuple):
    progress: Callable[[str], None]
    summary: Callable[[Sequence[str]], None]


def _print(*lines: str) -> None:
    sys.stderr.write("raftsim: " + "\n  ".join(lines) + "\n")


OUTPUT: Final = ContextVar("search_output", default=Output(_print, lambda lines: _print(*lines)))  # noqa: B039


def _real_now_s() -> float:
    """Look up the clock every time. A newly stored reference to it would make the next run search the whole heap."""
    return float(real_function(time, "monotonic")())


class Progress:
    """Reports a search's progress once it has been running for a while."""

    def __init__(self) -> None:
        self._due_s = _real_now_s() + _PROGRESS_INTERVAL_S

    def update(self, faults: int, done: int, total: int) -> None:
        if _real_now_s() >= self._due_s:
            self._due_s = _real_now_s() + _PROGRESS_INTERVAL_S
            OUTPUT.get().progress(
                f"tried {done:,} of {total:,} {'single faults' if faults == 1 else 'pairs of faults'}"
            )
