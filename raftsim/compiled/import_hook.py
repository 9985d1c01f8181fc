"""Makes the current process import compiled modules instead of their sources."""

import importlib
import sys
from collections.abc import Sequence
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path
from types import ModuleType
from typing import Final

from raftsim.compiled.modules import PACKAGE, compiled_files, fingerprint, module_name

LIBRARY: Final = f"{PACKAGE}__mypyc"  # the shared library that holds the native code for all compiled modules


class _CompiledFinder:
    """A finder for `sys.meta_path`. It has no base class, because `importlib.abc` is slow to import."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory

    def find_spec(
        self, fullname: str, _path: Sequence[str] | None, _target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if fullname.partition(".")[0] not in (PACKAGE, LIBRARY):
            return None
        spec = PathFinder.find_spec(fullname, [str(self.directory.joinpath(*fullname.split(".")[:-1]))])
        # Packages are always imported from source.
        return spec if spec is not None and spec.origin is not None else None


def existing_build(builds: Path) -> Path | None:
    """Return the directory in `builds` that was compiled from the current sources, or None if there isn't one."""
    if not builds.is_dir():
        return None
    directory = builds / fingerprint()
    return directory if directory.is_dir() else None


def use_compiled(builds: Path) -> bool:
    """Switch to the compiled build if `builds` has one, and return whether this process is using it.

    Compiled and interpreted modules can't be mixed, so this does nothing if any of the modules has already been
    imported from source. Raises ImportError if the build is corrupt, or if `mypy_extensions`, which compiled modules
    import, isn't installed.
    """
    if is_used():
        return True
    directory = existing_build(builds)
    if directory is None or any(module_name(path) in sys.modules for path in compiled_files()):
        return False
    import_from(directory)
    return True


def import_from(directory: Path) -> None:
    """Import compiled modules from `directory` from now on. Raises ImportError in the same cases as `use_compiled`."""
    finder = _CompiledFinder(directory)
    sys.meta_path.insert(0, finder)
    try:
        importlib.import_module(LIBRARY)
        importlib.import_module("mypy_extensions")
    except ImportError:
        sys.meta_path.remove(finder)
        raise


def is_used() -> bool:
    return any(isinstance(finder, _CompiledFinder) for finder in sys.meta_path)
