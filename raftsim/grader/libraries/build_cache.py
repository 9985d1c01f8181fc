"""Keep recent builds in the state directory, where several raftsim processes can share them.

A build is prepared in a scratch directory and then renamed, so it's either complete or absent. A process holds a shared
lock on each directory that it uses, and only unlocked directories are deleted.
"""

import json
import os
import shutil
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import asdict
from pathlib import Path
from typing import Final, NamedTuple

from raftsim.base import system
from raftsim.grader.libraries.pinned import PinnedLibrary
from raftsim.grader.loading.implementation import BadImplementation
from raftsim.local_cluster.state_dir import state_dir, unwritable

MAX_BUILDS: Final = 32
_RECORD: Final = "build.json"
_SCRATCH: Final = "scratch-"

_in_use: dict[Path, int] = {}  # the descriptors that lock this process's builds, least recently used first


class Build(NamedTuple):
    """A finished build in `directory`. `source` is the directory of the library's code, as stack traces show it."""

    directory: Path
    source: Path


def cached_build(key: str, pinned: PinnedLibrary, build: Callable[[Path], Path]) -> Build:
    """Return the build for `key`, which won't be deleted while this process uses it.

    If the build doesn't exist yet, `build` is called to fill a directory. It returns the directory of the library's
    code, which is either absolute or relative to the build. Raises BadImplementation.
    """
    directory = _root() / key
    with _cache_lock():
        if existing := _use(directory):
            return existing
    with scratch_directory() as scratch:
        output = scratch / "output"
        output.mkdir()
        source = build(output)
        record = {"library": asdict(pinned), "source": str(source)}
        (output / _RECORD).write_text(json.dumps(record), encoding="utf-8")
        with _cache_lock():
            if existing := _use(directory):  # another process finished first
                return existing
            shutil.rmtree(directory, ignore_errors=True)  # in case its record is corrupt
            output.rename(directory)
            _hold(directory)
            _evict()
    return Build(directory, directory / source)


def cached_versions(name: str) -> list[PinnedLibrary]:
    """Return the versions of a library that have been built, without forks."""
    records = filter(None, map(_read_record, _root().glob("*/")))
    return [pinned for pinned, _ in records if pinned.name == name and not pinned.fork]


@contextmanager
def scratch_directory() -> Iterator[Path]:
    """Provide a temporary directory in the cache. If this process is killed, a later build deletes the directory."""
    with _cache_lock():
        directory = Path(tempfile.mkdtemp(prefix=_SCRATCH, dir=_root())).resolve()
        descriptor = _lock(directory, system.fcntl.LOCK_SH)
    try:
        with _reporting_write_errors():
            yield directory
    finally:
        shutil.rmtree(directory, ignore_errors=True)
        os.close(descriptor)


def _root() -> Path:
    return state_dir() / "libraries"


def _read_record(directory: Path) -> tuple[PinnedLibrary, Path] | None:
    try:
        record = json.loads((directory / _RECORD).read_bytes())
        return PinnedLibrary(**record["library"]), directory / record["source"]
    except OSError, ValueError, KeyError, TypeError:
        return None


def _use(directory: Path) -> Build | None:
    record = _read_record(directory)
    if record is None:
        return None
    _hold(directory)
    return Build(directory, record[1])


def _hold(directory: Path) -> None:
    """Lock a build and mark it as recently used. A long-lived worker releases its oldest lock."""
    os.utime(directory)
    if directory in _in_use:
        os.close(_in_use.pop(directory))
    _in_use[directory] = _lock(directory, system.fcntl.LOCK_SH)
    if len(_in_use) > MAX_BUILDS:
        os.close(_in_use.pop(next(iter(_in_use))))


def _evict() -> None:
    """Delete the least recently used builds and any abandoned scratch directories, unless they're in use."""
    scratch = [*_root().glob(f"{_SCRATCH}*/")]
    builds = sorted({*_root().glob("*/")} - {*scratch}, key=_last_used)
    for directory in (*scratch, *builds[:-MAX_BUILDS]):
        with suppress(BlockingIOError, FileNotFoundError):
            descriptor = _lock(directory, system.fcntl.LOCK_EX | system.fcntl.LOCK_NB)
            with suppress(OSError):
                (directory / _RECORD).unlink()  # first, so that a partly deleted build is never used
            shutil.rmtree(directory, ignore_errors=True)
            os.close(descriptor)


def _last_used(directory: Path) -> int:
    return directory.stat().st_mtime_ns


def _lock(directory: Path, mode: int) -> int:
    descriptor = os.open(directory, os.O_RDONLY)
    try:
        system.fcntl.flock(descriptor, mode)
    except BaseException:
        os.close(descriptor)
        raise
    return descriptor


@contextmanager
def _cache_lock() -> Iterator[None]:
    """Keep other processes from adding, locking, or deleting directories. It's never held during a build."""
    with _reporting_write_errors():
        _root().mkdir(parents=True, exist_ok=True)
        descriptor = _lock(_root(), system.fcntl.LOCK_EX)
        try:
            yield
        finally:
            os.close(descriptor)


@contextmanager
def _reporting_write_errors() -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise BadImplementation(unwritable(_root(), error)) from None
