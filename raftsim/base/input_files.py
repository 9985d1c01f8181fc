"""Detect an output that would overwrite one of the files that a command or a test reads."""

import os
import sys
from collections.abc import Iterable
from contextlib import suppress


def is_input(output: str | os.PathLike[str], inputs: Iterable[str] = ()) -> bool:
    """Return whether `output` is one of the `inputs` under any name, or code that has been imported.

    That code includes a custom state machine and the modules that it uses, which no argument has to name.
    """
    if not os.path.isfile(output):
        return False
    modules = [getattr(module, "__dict__", {}).get("__file__") for module in list(sys.modules.values())]
    for file in (*inputs, *modules):
        with suppress(OSError, ValueError):
            if isinstance(file, str) and os.path.samefile(output, file):
                return True
    return False
