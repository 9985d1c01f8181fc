"""Create files that only their owner can read."""

import os
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def owner_only() -> Iterator[None]:
    """Make files created inside this block readable only by their owner. Use this for files that contain secrets."""
    old_umask = os.umask(0o077)
    try:
        yield
    finally:
        os.umask(old_umask)
