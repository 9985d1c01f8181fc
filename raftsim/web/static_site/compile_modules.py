"""Compile modules for Pyodide.

This module runs inside Pyodide, because bytecode differs between Python versions.

The archive also caches the code that modules generate at import time, such as dataclass methods. Python would otherwise
compile that code on every startup, which takes a third of the worker's import time.
"""

import builtins
import marshal
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from importlib import import_module
from importlib.util import MAGIC_NUMBER
from types import CodeType, ModuleType
from typing import Any, Final, cast
from zipfile import ZIP_DEFLATED, ZipFile, ZipInfo

# This header tells Python never to check the bytecode against its source.
_HEADER: Final = MAGIC_NUMBER + (1).to_bytes(4, "little") + bytes(8)
# The `optimize` level for `compile` that strips docstrings. It makes the standard library download a sixth smaller.
_WITHOUT_DOCSTRINGS: Final = 2

PATH: Final = "raftsim/web/static_site/generated_code.marshal"  # path inside the archive


def write_archive(required: str, names: Sequence[str], file: str, progress: Callable[[str], None]) -> None:
    """Import the given modules, then write every loaded module to a ZIP archive, including the standard library's.

    The archive also caches the code that's generated while importing `required`. Any other module is skipped if it
    needs something that browsers lack, such as processes.
    """
    codes: dict[str, CodeType] = {}
    with compiled_once(codes):
        import_module(required)
    for number, name in enumerate(names, 1):
        progress(f"Pyodide: importing module {number} of {len(names)}")
        with suppress(ImportError):
            import_module(name)
    with ZipFile(file, "w", ZIP_DEFLATED, compresslevel=9) as archive:
        for number, (path, code) in enumerate(sorted(_compiled()), 1):
            progress(f"Pyodide: compiling module {number}")
            archive.writestr(ZipInfo(path), _HEADER + marshal.dumps(code), ZIP_DEFLATED)
        archive.writestr(ZipInfo(PATH), marshal.dumps(codes), ZIP_DEFLATED)


def _compiled() -> Iterator[tuple[str, Any]]:
    """Yield the archive path and compiled code of each loaded module that has a source file."""
    specs = {module.__spec__.name: module.__spec__ for module in [*sys.modules.values()] if module.__spec__}
    for name, spec in specs.items():
        if spec.origin and spec.origin.endswith(".py"):
            loader: Any = spec.loader
            path = name.replace(".", "/") + ("/__init__" if spec.submodule_search_locations is not None else "")
            level = _WITHOUT_DOCSTRINGS if name.partition(".")[0] in sys.stdlib_module_names else -1
            source = loader.get_source(name)
            yield f"{path}.pyc", compile(source, f"{path}.py", "exec", dont_inherit=True, optimize=level)


@contextmanager
def compiled_once(codes: dict[str, CodeType]) -> Iterator[None]:
    """Patch `exec` to cache the compiled code of source strings in `codes`.

    While the patch is active, every call to `exec` must pass its globals explicitly.
    """
    original_exec = builtins.exec

    def run(source: Any, *scopes: Any, **options: Any) -> None:
        if isinstance(source, str) and source not in codes:
            codes[source] = compile(source, "<string>", "exec", dont_inherit=True)
        original_exec(codes.get(source, source), *scopes, **options)

    builtins.exec = run
    try:
        yield
    finally:
        builtins.exec = original_exec


def import_from_archive(name: str) -> ModuleType:
    """Import a module, reusing the generated code that's cached in the archive."""
    loader = cast("Any", __spec__).loader
    with compiled_once(marshal.loads(loader.get_data(PATH))):
        return import_module(name)
