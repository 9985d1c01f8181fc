"""Waiting for a condition that no event announces.

A timeout reports the condition's source line, its variables, and what its calls last returned. So
`wait_until(lambda: voters() == 3)` explains its own failure without a description.
"""

import asyncio
import inspect
import sys
import time
from contextlib import contextmanager, nullcontext

PATIENCE_S = 60.0  # longer than any step of a test takes on a busy machine
_MAX_VALUE_LENGTH = 1000


class TimedOut(AssertionError):
    """The condition never held."""


def wait_until(condition, what="", *, within_s=PATIENCE_S, interval_s=0.02, retry_on=()):
    """Call `condition` until it returns a true value, and return that value.

    Raises TimedOut after `within_s`. An exception from `condition` ends the wait, unless its type is in `retry_on`.
    """
    attempt = _attempts(condition, what, within_s, retry_on)
    while not (result := attempt()):
        time.sleep(interval_s)
    return result


async def eventually(condition, what="", *, within_s=PATIENCE_S, interval_s=0.002, retry_on=()):
    """Like `wait_until`, but let the event loop run between attempts.

    If the condition blocks, use `asyncio.to_thread(wait_until, condition)` instead.
    """
    attempt = _attempts(condition, what, within_s, retry_on)
    while not (result := attempt()):  # noqa: ASYNC110 - there is no event to wait for
        await asyncio.sleep(interval_s)
    return result


def _attempts(condition, what, within_s, retry_on):
    """Return a function that checks the condition once, and raises TimedOut if the last check fails."""
    deadline = time.monotonic() + within_s

    def attempt():
        # The last attempt starts after the deadline, so a stall of this process can't cause a timeout by itself.
        is_last = time.monotonic() >= deadline
        result, error, seen = None, None, {}
        try:
            with _recording_calls(condition, seen) if is_last else nullcontext():
                result = condition()
        except retry_on as raised:
            error = raised
        if result or not is_last:
            return result
        seen |= {"result": result} if error is None else {"error": error}
        raise TimedOut(_timeout_message(condition, what, within_s, seen)) from error

    return attempt


@contextmanager
def _recording_calls(condition, seen):
    """Add the condition's variables to `seen`, with the result of each Python function that it calls."""
    code = getattr(condition, "__code__", None)

    def record(frame, event, value):
        if event != "return" or frame.f_code.co_name.startswith("<gen"):
            return
        if frame.f_code is code:
            seen.update((name, variable) for name, variable in frame.f_locals.items() if not callable(variable))
        elif frame.f_back and frame.f_back.f_code is code:
            seen[f"{frame.f_code.co_name}()"] = value

    previous = sys.getprofile()
    sys.setprofile(record)
    try:
        yield
    finally:
        sys.setprofile(previous)


def _timeout_message(condition, what, within_s, seen):
    try:
        source = inspect.getsource(condition).strip().splitlines()[0]
    except OSError, TypeError:
        source = repr(condition)
    values = [f"  {name}: {value!r}"[:_MAX_VALUE_LENGTH] for name, value in seen.items()]
    return "\n".join([f"timed out after {within_s:g} s waiting for: {what or source}", "Last seen:", *values])
