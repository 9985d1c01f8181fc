"""Recognize mount points, and remove directories that may be or contain them."""

import errno
import os
import re
from collections.abc import Collection
from pathlib import Path
from typing import Final

LOST_AND_FOUND: Final = "lost+found"  # a directory at the top of an ext4 file system, which only root can read


def is_mount_point(path: Path) -> bool:
    """Return whether something is mounted at `path`. Unlike `os.path.ismount`, this also finds Linux's bind mounts."""
    try:
        mounts = Path("/proc/self/mountinfo").read_bytes()
    except OSError:
        return os.path.ismount(path)
    name = os.fsencode(path.parent.resolve() / path.name)
    escaped = re.sub(rb"[ \t\n\\]", lambda char: b"\\%03o" % ord(char[0]), name)
    return any(line.split(b" ")[4:5] == [escaped] for line in mounts.split(b"\n"))


def remove_directory(path: Path, *, follow: Collection[str] = (), owned: Collection[str] = ()) -> bool:
    """Remove a directory and its contents, but keep mount points. Return whether it's gone. Raises OSError.

    If `path` or one of its entries in `follow` is a symbolic link, the link is kept. Its target may hold unrelated
    files, so only those that match a pattern in `owned` are removed. Other links are removed without being followed.
    """
    if path.is_symlink() and not owned:
        raise OSError(errno.ENOTDIR, "can't remove a directory through a symbolic link", str(path))
    is_empty = True
    for entry in list(path.iterdir()):
        is_unrelated = path.is_symlink() and not any(map(entry.match, (*follow, *owned)))
        if entry.name == LOST_AND_FOUND or is_unrelated:
            is_empty = False
        elif entry.is_dir() and (entry.name in follow or not entry.is_symlink()):
            is_empty &= remove_directory(entry, owned=owned)
        else:
            entry.unlink()
    if not is_empty or path.is_symlink():
        return False
    try:
        path.rmdir()
    except OSError as error:
        if error.errno != errno.EBUSY:
            raise
        return False
    return True
