"""Turn the value of `-library` into an exact version or the current state of a fork."""

import os
import re
from collections.abc import Callable
from typing import Final

from raftsim.base import system
from raftsim.grader.libraries import go_modules, python_packages
from raftsim.grader.libraries.build_cache import cached_versions, scratch_directory
from raftsim.grader.libraries.catalog import GoAdapter, Library, find_library, libraries
from raftsim.grader.libraries.forks import pin_fork
from raftsim.grader.libraries.pinned import PinnedLibrary, ToolUnavailable
from raftsim.grader.libraries.versions import LATEST, release_order
from raftsim.grader.loading.implementation import BadImplementation

_VERSION: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._+-]{0,99}")
_COMMIT: Final = re.compile(r"[0-9a-f]{7,40}")
_PSEUDO_VERSION: Final = re.compile(r"\d{14}-([0-9a-f]{12})")  # Go's version for a commit without a tag


def pin(value: str, note: Callable[[str], None]) -> PinnedLibrary:
    """Return the code that `NAME`, `NAME@VERSION`, or a directory refers to. Raises BadImplementation.

    A library's name takes precedence over a directory with the same name. `note` is called with any warning.
    """
    if system.IS_WINDOWS:
        raise BadImplementation(f"-library: {system.NEEDS_UNIX}")
    name, has_version, version = value.partition("@")
    library = find_library(name)
    if library is None:
        if os.path.isdir(value):
            return pin_fork(value)
        raise BadImplementation(_unknown_library(value))
    if not has_version or version == LATEST:
        return _latest(library, note)
    if not _VERSION.fullmatch(version):
        raise BadImplementation(f"-library: invalid version {version!r}. Omit '@' to test the latest release.")
    cached = (pinned for pinned in cached_versions(library.name) if _is_same_version(version, pinned.version))
    return next(cached, None) or _resolve(library, version)


def _resolve(library: Library, version: str) -> PinnedLibrary:
    if isinstance(library.adapter, GoAdapter):
        return go_modules.resolve(library, library.adapter, version)
    with scratch_directory() as scratch:  # installing is the only query that pip and uv have in common
        return python_packages.install(library.name, library.adapter, version, scratch)


def _latest(library: Library, note: Callable[[str], None]) -> PinnedLibrary:
    try:
        return _resolve(library, LATEST)
    except ToolUnavailable:
        releases = {
            order: pinned for pinned in cached_versions(library.name) if (order := release_order(pinned.version))
        }
        if not releases:
            raise
    newest = releases[max(releases)]
    note(f"Can't look up the latest release of {library.name}. Using {newest.version}, the newest one in the cache.")
    return newest


def _is_same_version(requested: str, exact: str) -> bool:
    if _COMMIT.fullmatch(requested) and (pseudo_version := _PSEUDO_VERSION.search(exact)):
        return pseudo_version[1].startswith(requested[:12])
    return requested.removeprefix("v") in (
        exact.removeprefix("v"),
        exact.removeprefix("v").removesuffix("+incompatible"),
    )


def _unknown_library(value: str) -> str:
    if value.startswith((".", "/", "~")) or os.path.exists(value):
        return f"-library: {value!r} isn't a directory"
    names = ", ".join(library.name for library in libraries())
    return (
        f"-library: unknown library {value.partition('@')[0]!r}. Use one of {names}, or the directory of a fork.\n"
        "To write an adapter for another library, run:\n    raftsim guide test-a-raft-library"
    )
