"""Sends a state machine's factory to the replay processes, even if it's a lambda, a `partial`, or a local class."""

from __future__ import annotations

import inspect
import os
import re
import sys
from functools import partial
from io import BytesIO
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any, Final

from cloudpickle import Pickler

from raftsim.agent.import_state_machine import SUFFIX, import_from_file

_MAIN_GUARD: Final = re.compile(rb"^if __name__ == .__main__.:", re.MULTILINE)


class _FactoryPickler(Pickler):  # type: ignore[misc]
    """Refers to the top-level names of a file by its path, because another process may not find it by its name."""

    def reducer_override(self, value: object) -> Any:
        if isinstance(value, type | FunctionType):
            module = sys.modules.get(value.__module__)
            if module and getattr(module, value.__qualname__, None) is value and (file := _standalone_file(module)):
                return import_from_file, (file, value.__qualname__)
        return super().reducer_override(value)


def pickled(factory: object) -> bytes:
    data = BytesIO()
    _FactoryPickler(data).dump(factory)
    return data.getvalue()


def source_of(factory: object) -> str:
    """Return the file that defines a factory, or "" if there's none."""
    module = inspect.getmodule(factory.func if isinstance(factory, partial) else factory)
    return getattr(module, "__file__", None) or ""


def _standalone_file(module: ModuleType) -> str:
    """Return the path of a user's module that isn't in a package, unless importing it would run a script again."""
    file = getattr(module, "__file__", None) or ""
    if not file.endswith(SUFFIX) or not os.path.isfile(file) or module.__name__ in sys.stdlib_module_names:
        return ""
    is_importable = (
        _MAIN_GUARD.search(Path(file).read_bytes()) if module.__name__ == "__main__" else not module.__package__
    )
    return os.path.abspath(file) if is_importable else ""
