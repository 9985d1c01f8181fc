"""Creates files that only their owner can read."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def owner_only() -> Iterator[None]:
    """Files that are created inside this block have secrets: only their owner can read them."""
    before = os.umask(0o077)
    try:
        yield
    finally:
        os.umask(before)
