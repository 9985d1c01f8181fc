"""Sends a state machine's factory to the replay processes, even if it's a lambda, a `partial`, or a local class."""

import importlib
import inspect
import os
import re
import sys
from annotationlib import ForwardRef
from collections.abc import Callable
from enum import Enum
from functools import partial
from io import BytesIO, IOBase
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any, Final

from cloudpickle import Pickler

from raftsim.base.signatures import annotations_of
from raftsim.replicated.annotations import own_annotations

Importer = Callable[[str, str], Any]

_MAIN_GUARD: Final = re.compile(rb"^if __name__ == .__main__.:", re.MULTILINE)
_WRITE_ONLY_MODES: Final = ("a", "ab", "at", "w", "wb", "wt")  # A replay discards what it writes to such a file.


class _FactoryPickler(Pickler):  # type: ignore[misc]
    """Refers to the top-level names of a file by its path, because another process may not find it by its name."""

    def __init__(self, file: BytesIO, import_from_file: Importer) -> None:
        super().__init__(file)
        self._import_from_file = import_from_file

    def reducer_override(self, value: object) -> Any:
        if isinstance(value, type | FunctionType):
            module = sys.modules.get(value.__module__)
            is_top_level = getattr(module, value.__qualname__, None) is value
            if module is not None and is_top_level and (file := _standalone_file(module)):
                return self._import_from_file, (file, value.__qualname__)
        elif isinstance(value, ModuleType) and type(value) is not ModuleType:  # cloudpickle rejects lazy modules.
            return importlib.import_module, (value.__name__,)
        elif isinstance(value, ForwardRef):  # An unresolved annotation holds all of its module's globals.
            return ForwardRef, (value.__forward_arg__,)
        elif isinstance(value, IOBase) and getattr(value, "mode", "") in _WRITE_ONLY_MODES:
            return open, (os.devnull, value.mode)  # type: ignore[attr-defined]
        try:
            reduced = super().reducer_override(value)
        except Exception:
            if not isinstance(value, FunctionType):
                raise
            # cloudpickle evaluates annotations, which fails for a name that's only imported under TYPE_CHECKING.
            return super().reducer_override(_with_annotations(value))
        if (
            isinstance(value, type)
            and reduced is not NotImplemented
            and len(reduced) > 2
            and not issubclass(value, Enum)
        ):
            attributes, _ = reduced[2]
            attributes.pop("__msgspec_cache__", None)  # It can't be pickled, and msgspec rebuilds it.
            attributes["__annotations__"] = _annotations(value)  # cloudpickle drops those that are still deferred.
        return reduced


def _annotations(owner: Callable[..., object]) -> dict[str, Any]:
    try:
        return own_annotations(owner)
    except Exception:  # noqa: BLE001 - only a replicated class needs the values
        return dict(annotations_of(owner))


def _with_annotations(function: FunctionType) -> FunctionType:
    copy = FunctionType(function.__code__, function.__globals__, closure=function.__closure__)
    for name in ("__module__", "__name__", "__qualname__", "__doc__", "__defaults__", "__kwdefaults__", "__dict__"):
        setattr(copy, name, getattr(function, name))
    copy.__annotations__ = _annotations(function)
    return copy


def pickled(factory: object, import_from_file: Importer) -> bytes:
    """Pickle a factory. Loading it calls `import_from_file` with a path and a name."""
    data = BytesIO()
    _FactoryPickler(data, import_from_file).dump(factory)
    return data.getvalue()


def source_of(factory: object) -> str:
    """Return the file that defines a factory, or "" if there's none."""
    module = inspect.getmodule(factory.func if isinstance(factory, partial) else factory)
    return getattr(module, "__file__", None) or ""


def _standalone_file(module: ModuleType) -> str:
    """Return the path of a user's module that isn't in a package, unless importing it would run a script again."""
    file = getattr(module, "__file__", None) or ""
    if not file.endswith(".py") or not os.path.isfile(file) or module.__name__ in sys.stdlib_module_names:
        return ""
    is_importable = (
        _MAIN_GUARD.search(Path(file).read_bytes()) if module.__name__ == "__main__" else not module.__package__
    )
    return os.path.abspath(file) if is_importable else ""
