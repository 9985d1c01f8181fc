"""Build a pinned library unless it's cached, and load its adapter as an implementation."""

import hashlib
import platform
import sys
from dataclasses import replace
from functools import partial
from importlib import import_module, invalidate_caches
from pathlib import Path

from raftsim.grader.libraries import go_modules, python_packages
from raftsim.grader.libraries.build_cache import Build, cached_build
from raftsim.grader.libraries.catalog import GoAdapter, PythonAdapter
from raftsim.grader.libraries.forks import digest_of, pin_fork
from raftsim.grader.libraries.go_server import GoroutineServer, PlainServer
from raftsim.grader.libraries.pinned import PinnedLibrary
from raftsim.grader.loading.implementation import CLASS, BadImplementation, Implementation, implementation
from raftsim.grader.loading.program import Programs


def build_library(pinned: PinnedLibrary) -> Build:
    """Return the build of this library, after fetching and building it if necessary. Raises BadImplementation."""
    return cached_build(_cache_key(pinned), pinned, partial(_build, pinned))


def load_library(pinned: PinnedLibrary) -> Implementation:
    """Load the library's adapter. Raises BadImplementation."""
    build = build_library(pinned)
    adapter = pinned.library.adapter
    try:
        loaded = _load_go(adapter, build) if isinstance(adapter, GoAdapter) else _load_python(pinned, adapter, build)
    except BadImplementation as error:
        raise BadImplementation(f"raftsim's adapter can't start {pinned}:\n{error}") from None
    return replace(loaded, library_source=str(build.source))


def _cache_key(pinned: PinnedLibrary) -> str:
    inputs = [repr(pinned).encode()]
    if isinstance(pinned.library.adapter, GoAdapter):
        inputs += [f"{sys.platform} {platform.machine()} {digest_of(pinned.library.directory)}".encode()]
        inputs += [file.read_bytes() for file in go_modules.BUILD_INPUTS]
    return hashlib.sha256(b"\0".join(inputs)).hexdigest()[:24]


def _build(pinned: PinnedLibrary, output: Path) -> Path:
    adapter = pinned.library.adapter
    _check_fork(pinned)
    if isinstance(adapter, GoAdapter):
        source = go_modules.build(pinned, adapter, output)
    else:
        source = python_packages.build(pinned, adapter, output)
    _check_fork(pinned)
    return source


def _check_fork(pinned: PinnedLibrary) -> None:
    """Make sure that a build never has different code than its description, even on another machine."""
    if not pinned.fork:
        return
    if not Path(pinned.fork).is_dir():
        raise BadImplementation(f"{pinned.fork} not found. Every worker needs the fork at the same path.")
    if pin_fork(pinned.fork) != pinned:
        raise BadImplementation(f"{pinned.fork} has changed since the test started. Run the test again.")


def _load_go(adapter: GoAdapter, build: Build) -> Implementation:
    command = (str(build.directory / go_modules.PROGRAM), str(build.source))
    programs = Programs(command, GoroutineServer if adapter.has_goroutines else PlainServer)
    return implementation(programs.start, limit_s=0)  # `Process` enforces its own time limits


def _load_python(pinned: PinnedLibrary, adapter: PythonAdapter, build: Build) -> Implementation:
    """Import new copies of the library and its adapter, because this process may have loaded another version."""
    adapter_package = f"{__package__}.{pinned.library.directory.name}"
    for name in [*sys.modules]:
        is_adapter = name.startswith(f"{adapter_package}.") and name != f"{adapter_package}.library"
        if is_adapter or name.partition(".")[0] == adapter.package:
            del sys.modules[name]
    if stale_package := sys.modules.get(adapter_package):  # `from package import module` would find the old module
        del sys.modules[stale_package.__name__]
    sys.path.insert(0, str(build.directory))
    invalidate_caches()
    try:
        import_module(adapter.package)
        module = import_module(f"{adapter_package}.adapter")
    except Exception as error:  # noqa: BLE001 - a fork or an old release may raise anything
        raise BadImplementation(f"    {type(error).__name__}: {error}") from None
    finally:
        sys.path.remove(str(build.directory))
    return implementation(getattr(module, CLASS), vars(module), str(module.__file__))
