"""Loads a second copy of this package, in which a bug can be planted.

The modules of the copy have names of their own ("raftsim_1.raft.raft") and their own classes, and import only each
other. So a bug in the copy has no effect on the real package, whose code needs no switches for it.
"""

from __future__ import annotations

import importlib
import sys
from collections.abc import Sequence
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import spec_from_file_location
from itertools import count
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any, Final

PACKAGE: Final = "raftsim"
_numbers = count(1)


class Copy(MetaPathFinder):
    """A new copy. Call `close` when it is no longer needed."""

    def __init__(self) -> None:
        self.name = f"{PACKAGE}_{next(_numbers)}"
        sys.meta_path.insert(0, self)

    def module(self, name: str) -> Any:
        """The copy of a module, named as in "raft.raft"."""
        return importlib.import_module(f"{self.name}.{name}")

    def close(self) -> None:
        """Unload the modules of the copy. Objects in use stay usable, but can import nothing more."""
        sys.meta_path.remove(self)
        for name in [name for name in sys.modules if name.partition(".")[0] == self.name]:
            del sys.modules[name]

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, _target: ModuleType | None = None
    ) -> ModuleSpec | None:
        root, _, rest = fullname.partition(".")
        if root != self.name:
            return None
        where = [str(Path(__file__).parents[3])] if path is None else path
        real = PathFinder.find_spec(f"{PACKAGE}.{rest}" if rest else PACKAGE, where)
        if real is None or real.origin is None:
            return None
        return spec_from_file_location(
            fullname, real.origin, loader=_Loader(real), submodule_search_locations=real.submodule_search_locations
        )


class _Loader(Loader):
    """Runs the compiled code of the module `real`, with its imports changed to the modules of the copy."""

    def __init__(self, real: ModuleSpec) -> None:
        self._real = real

    def exec_module(self, module: ModuleType) -> None:
        loader: Any = self._real.loader  # of a file or of a ZIP archive
        exec(_renamed(loader.get_code(self._real.name), module.__name__.partition(".")[0]), module.__dict__)


def _renamed(code: CodeType, root: str) -> CodeType:
    """Replace the package name in the imports of `code`. They are among its names, and no other name begins so."""
    names = (root + name.removeprefix(PACKAGE) if name.partition(".")[0] == PACKAGE else name for name in code.co_names)
    constants = (_renamed(value, root) if isinstance(value, CodeType) else value for value in code.co_consts)
    return code.replace(co_names=tuple(names), co_consts=tuple(constants))
