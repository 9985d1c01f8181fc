"""Finds the functions that are worth optimizing, by counting calls in a few short simulations in pure Python."""

import cProfile
from pathlib import Path
from types import CodeType
from typing import Final

from raftsim.compiled.modules import SOURCES
from raftsim.compiled.training_run import Workload
from raftsim.compiled.translation_units import Function

# This runs on a second core while mypyc generates the C files, so it should take less time than that does.
WORKLOAD: Final = Workload(seeds=20, storm_s=3.0, quiet_s=2.0, explored_states=300)
MIN_CALLS: Final = 150


def find_hot_functions(workload: Workload = WORKLOAD) -> set[Function]:
    """Return the package's functions that `workload` calls at least MIN_CALLS times."""
    with cProfile.Profile(subcalls=False, builtins=False) as profile:
        workload.run()
    hot_functions = set()
    for entry in profile.getstats():
        code = entry.code
        if entry.callcount >= MIN_CALLS and isinstance(code, CodeType):
            file = Path(code.co_filename)
            if file.is_relative_to(SOURCES):
                hot_functions.add((file.relative_to(SOURCES.parent).as_posix(), code.co_name))
    return hot_functions
