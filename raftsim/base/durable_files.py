"""Write a file so that it appears complete or not at all, and survives a power loss once it has appeared.

The file has no name while it's written, so a killed process leaves nothing behind. The finished file briefly has a
temporary name. Where the system can't link an unnamed file, the data is copied to that name.
"""

import errno
import os
import secrets
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from shutil import copyfileobj, copymode
from tempfile import TemporaryFile
from typing import BinaryIO, Final, cast

from raftsim.base import system
from raftsim.base.private_files import owner_only

_PREFIX_CHARS: Final = 48  # Even in UTF-8, the temporary name then fits in 255 bytes.


@contextmanager
def new_file(path: Path) -> Iterator[BinaryIO]:
    """Open a private file that gets the name `path` when the block succeeds.

    Raises FileExistsError if the name is taken by then, and OSError on other failures.
    """
    with _temporary_path(path) as temporary:
        with _named_when_complete(temporary) as file:
            yield file
        _name_without_replacing(temporary, path)
    _sync_directory(path.parent)


@contextmanager
def replacement(path: Path) -> Iterator[BinaryIO]:
    """Open a file that replaces `path`, or a symbolic link's target, when the block succeeds. Raises OSError."""
    target = Path(os.path.realpath(path))
    with _temporary_path(target) as temporary:
        with _named_when_complete(temporary) as file:
            yield file
        copymode(target, temporary)
        temporary.replace(target)
    _sync_directory(target.parent)


@contextmanager
def _temporary_path(path: Path) -> Iterator[Path]:
    """Yield a unique name next to `path`, so that concurrent writers can't publish each other's partial files."""
    temporary = path.parent / f"{path.name[:_PREFIX_CHARS]}.{secrets.token_hex(8)}.tmp"
    try:
        yield temporary
    except OSError as error:
        if error.filename == str(temporary):
            error.filename = str(path)
        raise
    finally:
        if os.path.lexists(temporary):
            temporary.unlink()


@contextmanager
def _named_when_complete(path: Path) -> Iterator[BinaryIO]:
    with _unnamed_file(path) as file:
        yield file
        if not _link(file, path):
            _copy(file, path)


def _unnamed_file(path: Path) -> BinaryIO:
    """Open a private file in the directory of `path`, which must not exist."""
    if sys.platform == "linux":
        with suppress(OSError):  # TemporaryFile adds O_EXCL, which forbids a later link.
            return open(os.open(path.parent, os.O_TMPFILE | os.O_RDWR, 0o600), "r+b")
    # Check that the directory is writable. On Windows, TemporaryFile retries almost indefinitely if it isn't.
    path.touch(exist_ok=False)
    path.unlink()
    return cast("BinaryIO", TemporaryFile(dir=path.parent))


def _link(file: BinaryIO, path: Path) -> bool:
    """Try to sync an unnamed file and name it `path`, and return whether that worked."""
    if sys.platform == "linux":
        file.flush()
        fd = file.fileno()
        system.sync(fd)  # Most of the waiting happens here, while a kill still leaves nothing behind.
        try:
            os.link(f"/proc/self/fd/{fd}", path, follow_symlinks=True)
        except OSError:
            return False
        system.sync(fd)  # A file system such as Btrfs may skip the metadata of a file that has no links.
    return sys.platform == "linux"


def _copy(file: BinaryIO, path: Path) -> None:
    file.seek(0)
    with owner_only(), path.open("xb") as copy:
        copyfileobj(file, copy)
        copy.flush()
        system.sync(copy.fileno())


def _name_without_replacing(temporary: Path, path: Path) -> None:
    try:
        os.link(temporary, path)  # Unlike a rename, this never replaces a file.
    except OSError:
        if os.path.lexists(path):
            raise FileExistsError(errno.EEXIST, os.strerror(errno.EEXIST), str(path)) from None
        temporary.rename(path)  # Some file systems, such as FAT, have no hard links.


def _sync_directory(path: Path) -> None:
    if sys.platform != "win32":  # Windows can't open a directory.
        try:
            fd = os.open(path, os.O_RDONLY)
        except PermissionError:  # The directory is writable but not readable.
            os.sync()
            return
        try:
            system.sync(fd)
        except OSError as error:
            if error.errno != errno.EINVAL:  # Some network file systems can't sync a directory.
                raise
        finally:
            os.close(fd)
