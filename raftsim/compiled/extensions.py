"""Compiles the modules in the working directory.

Usage: `python -m raftsim.compiled.extensions DIRECTORY [OPTION...] MODULE...`

`build.py` runs this in a subprocess, on a copy of the sources. It prints an `N/M` progress line after each file. The
options go to the C compiler. They're passed as arguments because setting CFLAGS would override the flags that Python
needs.
"""

from __future__ import annotations

import os
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any

from mypyc.build import mypycify
from setuptools import Extension, setup
from setuptools.command.build_ext import build_ext

from raftsim.compiled.modules import PACKAGE


class _BuildInParallel(build_ext):
    """Compiles an extension's source files on all cores."""

    def build_extension(self, ext: Extension) -> None:
        compile_one = partial(
            self.compiler.compile,
            output_dir=self.build_temp,
            include_dirs=ext.include_dirs,
            extra_postargs=ext.extra_compile_args,
        )
        sources = list(ext.sources)
        with ThreadPoolExecutor(os.cpu_count()) as pool:
            compiled = pool.map(compile_one, ([source] for source in sources))
            for number, objects in enumerate(compiled, 1):
                ext.extra_objects.extend(objects)
                sys.stdout.write(f"{number}/{len(sources)}\n")
                sys.stdout.flush()
        ext.sources = []
        super().build_extension(ext)


def main(directory: str, arguments: list[str]) -> None:
    compiler_options = [argument for argument in arguments if argument.startswith("-")]
    modules = [argument for argument in arguments if not argument.startswith("-")]
    options = ["--strict", "--ignore-missing-imports", "--disable-error-code=import-untyped"]
    extensions: Any = mypycify(
        [*modules, *options], opt_level="2", debug_level="0", multi_file=True, group_name=PACKAGE
    )
    for extension in extensions:
        extension.extra_compile_args.append("-fvisibility=hidden")  # allows direct calls between modules
        extension.extra_compile_args += compiler_options
        extension.extra_link_args += compiler_options
    setup(
        name=PACKAGE,
        packages=[],
        ext_modules=extensions,
        cmdclass={"build_ext": _BuildInParallel},
        script_args=["--quiet", "build_ext", f"--build-lib={directory}", f"--parallel={os.cpu_count()}"],
    )


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
