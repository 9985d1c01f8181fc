"""Disk faults: injected errors in file operations."""

from __future__ import annotations

import errno
import os
from collections import Counter
from typing import Final

MUTATING: Final = ("create", "open", "write", "sync", "rename", "remove")  # "open" for writing


class FileFaults:
    """`failing`, `failing_once`: operation of MUTATING -> errno. `felt`: how many operations each fault has hit."""

    def __init__(self) -> None:
        self.failing: dict[str, int] = {}
        self.failing_once: dict[str, int] = {}
        self.felt: Counter[str] = Counter()

    def check(self, operation: str, path: str) -> None:
        """Called before every operation. Raises OSError if the operation is to fail."""
        number = self.failing_once.pop(operation, None) or self.failing.get(operation)
        if number is not None:
            self.felt["read_only" if number == errno.EROFS else "fail"] += 1
            raise OSError(number, os.strerror(number), path)
