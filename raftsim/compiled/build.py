"""Compiles the current sources into a build directory.

The default build is a single lightly optimized pass. For profile-guided optimization, GCC compiles the sources twice.
The first build is instrumented and runs a few simulations to collect a profile, which the second build uses.
"""

import os
import re
import shutil
import subprocess
import sys
import sysconfig
from collections.abc import Callable, Sequence
from importlib.util import find_spec
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from raftsim.base import extras, system
from raftsim.compiled.class_marks import with_class_marks
from raftsim.compiled.dataclass_inits import with_written_inits
from raftsim.compiled.modules import PACKAGE, SOURCES, compiled_files, fingerprint, needed_files

KEPT: Final = 3  # number of builds to keep, since each checkout and Python version needs its own
# Faster versions of standard functions, for modules that only call them with floats.
_FLOAT_FUNCTIONS: Final = {
    "sim/virtual_time.py": ("from bisect import", f"from {PACKAGE}.compiled.float_bisect import"),
    "bughunt/swarm/swarm_run.py": ("\nfrom raftsim", f"\nfrom {PACKAGE}.compiled.float_repr import repr\nfrom raftsim"),
}
_QUICK: Final = ("-O1",)
# Without these passes, which do little for generated code, GCC's -O2 builds almost as quickly as its -O1.
_SLOW_GCC_PASSES: Final = (
    "crossjumping", "expensive-optimizations", "gcse", "inline-functions", "ipa-cp", "ipa-icf", "ipa-sra",
    "partial-inlining", "rerun-cse-after-loop", "schedule-insns2", "tree-pre", "tree-pta", "tree-tail-merge",
    "tree-vectorize", "tree-vrp",
)  # fmt: skip
_QUICK_GCC: Final = ("-O2", *(f"-fno-{name}" for name in _SLOW_GCC_PASSES))
_PROFILE_GUIDED_MARKER: Final = "profile-guided"  # a file in the build's directory
_PROFILE_GENERATE: Final = ("-flto=auto", "-fprofile-generate", "-fprofile-update=single")
_PROFILE_USE: Final = (
    "-flto=auto",
    "-flto-partition=one",  # optimize all modules as one unit, which compiles more slowly but runs 4% faster
    "-fprofile-use",
    "-fprofile-partial-training",
    "-Wno-missing-profile",
)
_PROGRESS: Final = re.compile(r"(?P<done>\d+)/(?P<total>\d+)\n")  # printed by extensions.py
_ERROR_LINES: Final = 10  # lines of compiler output to include in an error


class CannotBuild(Exception):
    """Raised when the build fails. The message says why and how to fix it."""


def build(builds: Path, on_progress: Callable[[str], None], *, profile_guided: bool = False) -> Path:
    """Compile the modules into a new directory under `builds`, and return its path.

    The directory only appears once the build is complete. `on_progress` is called with status messages. Raises
    CannotBuild.
    """
    _check_tools()
    if profile_guided and not _has_gcc():
        raise CannotBuild("a profile-guided build requires GCC. Set CC to select it, or use the default build")
    builds.mkdir(parents=True, exist_ok=True)
    directory = builds / fingerprint()
    with TemporaryDirectory(prefix="new-", dir=builds) as work_dir:
        _copy_sources(Path(work_dir))
        if profile_guided:
            _collect_profile(work_dir, on_progress)
            _compile(work_dir, "built", _PROFILE_USE, on_progress)
            Path(work_dir, "built", _PROFILE_GUIDED_MARKER).touch()
        else:
            _compile(work_dir, "built", _QUICK_GCC if _has_gcc() else _QUICK, on_progress)
        if directory.exists():
            shutil.rmtree(directory)
        os.rename(Path(work_dir, "built"), directory)
    other_builds = (path for path in builds.iterdir() if path != directory)
    for old_build in sorted(other_builds, key=lambda path: path.stat().st_mtime, reverse=True)[KEPT - 1 :]:
        shutil.rmtree(old_build, ignore_errors=True)
    return directory


def is_profile_guided(builds: Path) -> bool:
    """Return whether `builds` has a profile-guided build of the current sources."""
    return (builds / fingerprint() / _PROFILE_GUIDED_MARKER).exists()


def has_mypyc() -> bool:
    return find_spec("mypyc") is not None and find_spec("setuptools") is not None


def _check_tools() -> None:
    if system.IS_WINDOWS:
        raise CannotBuild(system.NEEDS_UNIX)
    if not has_mypyc():
        raise CannotBuild(f"mypyc isn't installed. {extras.install_hint('compiled')}")
    compiler = _compiler()[0]
    if shutil.which(compiler) is None:
        if sys.platform == "darwin":
            install_hint = "to install it, run: xcode-select --install"
        else:
            install_hint = "on Debian and Ubuntu, run: apt-get install gcc"
        raise CannotBuild(f"C compiler {compiler!r} not found ({install_hint})")
    if not Path(sysconfig.get_path("include"), "Python.h").exists():
        raise CannotBuild(
            "Python's header files aren't installed (on Debian and Ubuntu, run: apt-get install python3-dev)"
        )


def _compiler() -> list[str]:
    """Return the C compiler command, such as `ccache gcc`, split into arguments."""
    return str(os.environ.get("CC") or sysconfig.get_config_var("CC") or "cc").split()


def _has_gcc() -> bool:
    """Return whether the compiler is GCC.

    On some systems, `gcc` is really Clang, which needs different profiling tools.
    """
    version = subprocess.run([*_compiler(), "--version"], capture_output=True, text=True, check=False)
    return "Free Software Foundation" in version.stdout


def _copy_sources(work_dir: Path) -> None:
    compiled = set(compiled_files())
    for path in needed_files():
        copy = work_dir / PACKAGE / path
        copy.parent.mkdir(parents=True, exist_ok=True)
        source = (SOURCES / path).read_text(encoding="utf-8")
        if path in compiled:
            source = with_class_marks(path, with_written_inits(source))
        if path in _FLOAT_FUNCTIONS:
            source = source.replace(*_FLOAT_FUNCTIONS[path], 1)
        copy.write_text(source, encoding="utf-8")


def _collect_profile(work_dir: str, on_progress: Callable[[str], None]) -> None:
    _compile(work_dir, "instrumented", _PROFILE_GENERATE, on_progress)
    on_progress("running simulations")
    instrumented = str(Path(work_dir, "instrumented").resolve())
    # Run next to the full package, because the work directory only has part of it.
    _run([sys.executable, "-m", f"{PACKAGE}.compiled.training_run", instrumented], SOURCES.parent)


def _compile(work_dir: str, directory: str, options: Sequence[str], on_progress: Callable[[str], None]) -> None:
    """Run `extensions.py` on the copied sources, passing `options` to the C compiler."""
    on_progress("checking types")
    command = [sys.executable, "-m", f"{PACKAGE}.compiled.extensions", directory, str(SOURCES), *options]
    _run(command, work_dir, lambda line: on_progress(f"{line} files compiled"))


def _run(command: list[str], directory: str | Path, on_progress: Callable[[str], None] = lambda _: None) -> None:
    """Run one build step in `directory`, reporting its progress to `on_progress`.

    If the step fails, raises CannotBuild with the last lines of its output.
    """
    output: list[str] = []
    with subprocess.Popen(
        command, cwd=directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    ) as process:
        assert process.stdout is not None
        for line in process.stdout:
            if progress := _PROGRESS.fullmatch(line):
                on_progress(f"{progress['done']} of {progress['total']}")
            else:
                output.append(line)
    if process.returncode:
        raise CannotBuild("compilation failed:\n" + "".join(output[-_ERROR_LINES:]).rstrip())
