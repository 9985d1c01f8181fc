"""Finds the lines of the user's code that a stateful test's warnings point to."""

import inspect
import sys
from collections.abc import Iterable
from traceback import walk_stack
from typing import Any

from raftsim.testing.derived_names import derived_methods, rule_name
from raftsim.testing.evidence import Location


def class_statement(test: type) -> Location | None:
    """Call this while the class is being created."""
    frames = (frame for frame, _ in walk_stack(sys._getframe()) if frame.f_globals.get("__name__") == test.__module__)
    return next(((frame.f_code.co_filename, frame.f_lineno) for frame in frames), None)


def locations(test: Any, own_methods: Iterable[str]) -> dict[str, Location]:
    """Return `Evidence.locations` for a test class. A derived rule's location is the method that it calls."""
    functions: dict[str, Any] = {name: getattr(test, name, None) for name in own_methods}
    functions |= {rule_name(name): method.function for name, method in derived_methods(test).items()}
    codes = {name: getattr(inspect.unwrap(function), "__code__", None) for name, function in functions.items()}
    found = {name: (code.co_filename, code.co_firstlineno) for name, code in codes.items() if code is not None}
    return found if test._location is None else {"": test._location, **found}
