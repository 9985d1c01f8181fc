"""Ends a blocking retry loop that swallows every exception, such as `while True: try: ... except: continue`."""

import dis
import sys
from collections.abc import Callable
from types import FrameType
from typing import Any, Final

from raftsim.virtual.call_stacks import call_program, callers
from raftsim.virtual.failure import Stop

_STOPS_TOLERATED: Final = 100  # Cleanup code may legitimately run into a few.
# Raising at one of these instructions skips the handler's cleanup, which makes Stop the context of later exceptions.
_HANDLER_BOUNDARIES: Final = ("PUSH_EXC_INFO", "POP_EXCEPT")


class ForcedUnwinding:
    """Raises Stop from inside the loop's own exception handler, where the loop can't catch it."""

    def __init__(self) -> None:
        self._stops = 0
        self._previous_frames: list[FrameType] = []
        self._trace_function = sys.gettrace()

    def run(self, step: Callable[[], None]) -> None:
        """Run one step of the program, and restore any trace function that this class replaces during the step."""
        if self._stops <= _STOPS_TOLERATED:
            self._trace_function = sys.gettrace()
        try:
            call_program(step)
        finally:
            if self._stops > _STOPS_TOLERATED:
                sys.settrace(self._trace_function)
            self._stops, self._previous_frames = 0, []

    def note_stop(self) -> None:
        """Count a Stop that's about to reach the program."""
        self._stops += 1
        if self._stops <= _STOPS_TOLERATED:
            return
        frames = list(callers())
        # The innermost frame that survived the previous Stop is the one that caught it.
        catcher = next((frame for frame in frames if frame in self._previous_frames), None)
        self._previous_frames = frames
        if catcher is not None:
            catcher.f_trace = _stop_on_next_line
            sys.settrace(lambda *_: None)  # A frame's trace function only runs while tracing is on.


def _stop_on_next_line(frame: FrameType, event: str, _: object) -> Callable[..., Any]:
    if event == "line" and dis.opname[frame.f_code.co_code[frame.f_lasti]] not in _HANDLER_BOUNDARIES:
        swallowed = sys.exception()
        raise swallowed if isinstance(swallowed, Stop) else Stop  # A new Stop would be chained to this one.
    return _stop_on_next_line
