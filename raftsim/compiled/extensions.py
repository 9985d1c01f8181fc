"""Compiles the modules in the working directory.

Usage: `python -m raftsim.compiled.extensions DIRECTORY FULL_PACKAGE [OPTION...]`

`build.py` runs this in a subprocess, on a partial copy of FULL_PACKAGE. It prints an `N/M` progress line after each
file. The options go to the C compiler. They're passed as arguments because setting CFLAGS would override the flags that
Python needs.
"""

import os
import shutil
import sys
from collections import defaultdict
from collections.abc import Collection, Sequence
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from multiprocessing import get_context
from pathlib import Path
from typing import Any, Final

from mypyc.build import mypycify
from mypyc.namegen import exported_name
from setuptools import Distribution, Extension
from setuptools.command.build_ext import build_ext

from raftsim.compiled.hot_functions import find_hot_functions
from raftsim.compiled.modules import PACKAGE, compiled_files, module_name
from raftsim.compiled.translation_units import Function, merge_modules, merge_shims

_MYPY_OPTIONS: Final = (
    "--strict",
    "--ignore-missing-imports",
    "--disable-error-code=import-untyped",
    "--disable-error-code=type-abstract",
)
_C_OPTIONS: Final = (
    "-fvisibility=hidden",  # allows direct calls between modules
    "-fno-plt",  # shortens calls into Python
    "-fno-stack-protector",  # would guard the argument array of every call, which has a fixed size
    "-w",  # the analyses behind warnings are slow, and the code is generated
)
_C_DIRECTORY: Final = Path("build")


class _Build(build_ext):
    """Builds the shared library, which is the first extension, and the shims that load modules from it."""

    compiler_options: Sequence[str] = ()
    hot_functions: Collection[Function] = ()

    def build_extensions(self) -> None:
        library, *shims = self.extensions
        units = _library_units(library, self.hot_functions)
        with ThreadPoolExecutor(os.cpu_count()) as pool:
            object_files = pool.map(lambda unit: self._compile(unit, library), units)
            shim_builds = pool.map(self._build_shims, _by_package(shims))
            for number, object_file in enumerate(object_files, 1):
                library.extra_objects.append(object_file)
                sys.stdout.write(f"{number}/{len(units)}\n")
                sys.stdout.flush()
            list(shim_builds)  # raises any error
        library.sources = []
        library.extra_link_args = list(self.compiler_options)
        self.build_extension(library)

    def _compile(self, unit: Path, library: Extension) -> str:
        """Compile a unit of the library, and return the path of its object file."""
        (object_file,) = self.compiler.compile(
            [str(unit)],
            output_dir=self.build_temp,
            include_dirs=library.include_dirs,
            extra_postargs=[*library.extra_compile_args, *_C_OPTIONS, *self.compiler_options],
        )
        return str(object_file)

    def _build_shims(self, shims: list[Extension]) -> None:
        """Build one extension that has the entry points of all `shims`, and copy it to the path of each."""
        first, *others = shims
        unit = _C_DIRECTORY / f"shims-{first.name}.c"
        merge_shims([Path(source) for shim in shims for source in shim.sources], unit)
        first.sources = [str(unit)]
        self.build_extension(first)
        for shim in others:
            shutil.copy(self.get_ext_fullpath(first.name), self.get_ext_fullpath(shim.name))


def _library_units(library: Extension, hot_functions: Collection[Function]) -> list[Path]:
    """Return the library's translation units. The small files of mypyc's runtime come last, to balance the cores."""
    module_files = [_C_DIRECTORY / f"__native_{exported_name(module_name(path))}.c" for path in compiled_files()]
    other_files = [Path(source) for source in library.sources if Path(source) not in module_files]
    return [*merge_modules(module_files, hot_functions, _C_DIRECTORY), *other_files]


def _by_package(shims: list[Extension]) -> list[list[Extension]]:
    packages = defaultdict(list)
    for shim in shims:
        packages[shim.name.rpartition(".")[0]].append(shim)
    return list(packages.values())


def _generate_c() -> Any:
    """Run mypyc, and return the extensions to build."""
    sources = [f"{PACKAGE}/{path}" for path in compiled_files()]
    return mypycify(
        [*sources, *_MYPY_OPTIONS],
        opt_level="2",
        debug_level="0",
        multi_file=True,
        group_name=PACKAGE,
        target_dir=str(_C_DIRECTORY),
    )


def _profile_copy(full_package: str) -> set[Function]:
    """Return the copy's hot functions. The simulations also import a few subpackages that the copy doesn't have."""
    sys.modules[PACKAGE].__path__.append(full_package)
    return find_hot_functions()


def main(directory: str, full_package: str, compiler_options: Sequence[str]) -> None:
    # The default start method can fail with a long TMPDIR (see base/worker_pool.py).
    with ProcessPoolExecutor(1, get_context("spawn")) as second_core:
        hot_functions = second_core.submit(_profile_copy, full_package)
        extensions = _generate_c()
    command = _Build(Distribution({"name": PACKAGE, "ext_modules": extensions}))
    command.build_lib = directory
    command.compiler_options = compiler_options
    command.hot_functions = hot_functions.result()
    command.ensure_finalized()
    command.run()


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], sys.argv[3:])
