"""Defers the imports in raftsim's own modules until their names are used, so that commands start quickly.

Each module gets a `__lazy_modules__` (PEP 810) before it runs. The `lazy` keyword would also affect the Python API, and
a browser's Python 3.14 can't parse it. `sys.set_lazy_imports_filter` would override the keyword in users' code.

Until a deferred name is used, its module's namespace holds a proxy. Code that can't tolerate a proxy or a late import
calls `finish_imports` first. The process is then as it would have been without this module.
"""

import sys
import types
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import ModuleType
from typing import Any, Final

from raftsim.base.garbage_collection import rare_collections

_PACKAGE: Final = "raftsim"
_modules: Final[list[ModuleType]] = []  # those that may hold proxies


class _DeferredNames:
    """The value of `__lazy_modules__`. It has no libraries, so that a missing one fails where callers expect it to."""

    def __contains__(self, name: str) -> bool:
        root = name.partition(".")[0]
        if not is_deferring() or not (root == _PACKAGE or root in sys.stdlib_module_names):
            return False
        module = sys.modules.get(name)
        return module is None or "__path__" in vars(module)  # A loaded package may still have a submodule to load.


class _Loader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        vars(module)["__lazy_modules__"] = _DeferredNames()
        _modules.append(module)
        super().exec_module(module)


class _Finder:
    """A finder for `sys.meta_path`. It has no base class, because `importlib.abc` is slow to import."""

    def find_spec(self, name: str, path: Sequence[str] | None, _target: ModuleType | None = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if is_deferring() and name.startswith(f"{_PACKAGE}.") else None
        if spec is None or type(spec.loader) is not SourceFileLoader:
            return None
        spec.loader = _Loader(name, spec.loader.path)
        return spec


class _State:
    is_deferring = False
    undo = ExitStack()


def defer_imports() -> None:
    """Defer the imports of each raftsim module that's loaded from now on. Only an entry point may call this."""
    if not any(isinstance(finder, _Finder) for finder in sys.meta_path):
        sys.meta_path.insert(0, _Finder())
    _State.undo.enter_context(rare_collections())  # Imports create many objects, but little garbage.
    _State.is_deferring = True


def is_deferring() -> bool:
    return _State.is_deferring


def finish_imports() -> None:
    """Complete every deferred import, and defer no more."""
    _State.is_deferring = False
    for module, name, _ in deferred_imports():
        setattr(module, name, getattr(module, name))
    _modules.clear()
    _State.undo.close()


def deferred_imports() -> Iterator[tuple[ModuleType, str, Any]]:
    """Yield the module, the name, and the proxy for each import that's still deferred."""
    for module in _modules:
        for name, value in list(vars(module).items()):
            if type(value) is types.LazyImportType:
                yield module, name, value
