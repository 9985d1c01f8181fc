"""Gives a `VacuousTestWarning`, which a plain `-W error` only turns into a failure if the pass is wrong."""

import sys
import warnings
from traceback import walk_stack

from raftsim.base.errors import VacuousTestWarning


def warn_vacuous(message: str, location: tuple[str, int], *, is_wrong_pass: bool = False) -> None:
    """Give a warning that points to a file and a line."""
    try:
        warnings.warn_explicit(message, VacuousTestWarning, *location)
    except VacuousTestWarning as warning:
        if is_wrong_pass or _is_chosen_as_error(message):
            raise
        warnings.showwarning(warning, VacuousTestWarning, *location)


def users_location() -> tuple[str, int]:
    """Return the innermost line of the stack that's outside raftsim and the standard library."""
    for frame, line in walk_stack(sys._getframe()):
        package = frame.f_globals.get("__name__", "").partition(".")[0]
        if package != __name__.partition(".")[0] and package not in sys.stdlib_module_names:
            return frame.f_code.co_filename, line
    return __file__, 0


def _is_chosen_as_error(message: str) -> bool:
    """Return whether an "error" filter selects this warning by its class or its message."""
    return any(
        action == "error" and (pattern.match(message) if pattern else category is VacuousTestWarning)
        for action, pattern, category, _, _ in warnings.filters
        if issubclass(VacuousTestWarning, category)
    )
