"""Count function calls, which measure work without depending on the machine's speed."""

import gc
import sys
from contextlib import contextmanager
from types import SimpleNamespace


@contextmanager
def collector_paused():
    """Keep the finalizers of earlier tests' garbage from running in the block."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()


@contextmanager
def counted_calls():
    """Yield an object whose `total` counts this thread's calls. Each resumption of a generator counts as a call."""
    calls = SimpleNamespace(total=0)

    def count(_frame, event, _argument):
        calls.total += event in ("call", "c_call")

    previous = sys.getprofile()
    with collector_paused():
        sys.setprofile(count)  # cProfile would also count the threads that earlier tests left running.
        try:
            yield calls
        finally:
            sys.setprofile(previous)
