"""Recognize the library in a user's directory, and detect changes to it. Nothing here writes to the directory."""

import hashlib
import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from raftsim.grader.libraries.catalog import GoAdapter, PythonAdapter, libraries
from raftsim.grader.libraries.pinned import PinnedLibrary
from raftsim.grader.loading.implementation import BadImplementation

_MODULE: Final = re.compile(r'^\s*module\s+"?([^\s"]+)', re.MULTILINE)


def pin_fork(path: str) -> PinnedLibrary:
    """Return the current state of the fork in the directory `path`. Raises BadImplementation."""
    directory = Path(path).resolve()
    try:
        return _pin(directory)
    except OSError as error:
        raise BadImplementation(f"-library: can't read {error.filename or path}: {error.strerror}") from None


def python_package(directory: Path, adapter: PythonAdapter) -> Path | None:
    """Return the library's package, given either the package itself or the root of its repository."""
    candidates = (directory / adapter.package, directory / "src" / adapter.package, directory)
    return next(
        (path for path in candidates if path.name == adapter.package and (path / "__init__.py").is_file()), None
    )


def source_files(directory: Path) -> Iterator[Path]:
    """Yield the files under `directory` in a fixed order, except for hidden files and Python's bytecode."""
    for parent, subdirectories, names in os.walk(directory):
        subdirectories[:] = sorted(name for name in subdirectories if not name.startswith((".", "__pycache__")))
        files = (Path(parent, name) for name in sorted(names) if not name.startswith("."))
        yield from filter(Path.is_file, files)


def digest_of(directory: Path) -> str:
    """Return a hash of the names and contents of the source files under `directory`."""
    digest = hashlib.sha256()
    for file in source_files(directory):
        with file.open("rb") as contents:
            digest.update(os.fsencode(file.relative_to(directory)) + hashlib.file_digest(contents, "sha256").digest())
    return digest.hexdigest()


def _pin(directory: Path) -> PinnedLibrary:
    module = _declared_module(directory)
    for library in libraries():
        adapter = library.adapter
        if isinstance(adapter, GoAdapter):
            if module in (known.path for known in adapter.modules):
                return PinnedLibrary(library.name, module=module, fork=str(directory), digest=digest_of(directory))
        elif package := python_package(directory, adapter):
            return PinnedLibrary(library.name, fork=str(directory), digest=digest_of(package))
    found = f"its go.mod declares the module {module!r}" if module else "it has no go.mod or known Python package"
    raise BadImplementation(
        f"-library: can't recognize the library in {directory}, because {found}. Expected one of:\n"
        + "\n".join(f"    {sign}" for sign in _signs())
    )


def _declared_module(directory: Path) -> str:
    go_mod = directory / "go.mod"
    declaration = go_mod.is_file() and _MODULE.search(go_mod.read_text(encoding="utf-8-sig", errors="replace"))
    return declaration[1] if declaration else ""


def _signs() -> Iterator[str]:
    for library in libraries():
        if isinstance(library.adapter, GoAdapter):
            yield from (f"a go.mod with 'module {module.path}'" for module in library.adapter.modules)
        else:
            yield f"the file {library.adapter.package}/__init__.py"
