"""Disk faults, which are injected as errors in file operations."""

import errno
import os
from collections import Counter
from typing import Final

MUTATING: Final = ("create", "open", "write", "sync", "rename", "remove")  # "open" means opening for writing


class FileFaults:
    """The file operations that are set to fail.

    `failing` and `failing_once` map an operation in MUTATING to an errno. `effect_count` counts the operations that
    each fault has affected.
    """

    def __init__(self) -> None:
        self.failing: dict[str, int] = {}
        self.failing_once: dict[str, int] = {}
        self.effect_count: Counter[str] = Counter()

    def check(self, operation: str, path: str) -> None:
        """Raise OSError if the operation is set to fail. This is called before every operation."""
        if not (self.failing or self.failing_once):
            return
        error_number = self.failing_once.pop(operation, None) or self.failing.get(operation)
        if error_number is not None:
            self.effect_count["read_only" if error_number == errno.EROFS else "fail"] += 1
            raise OSError(error_number, os.strerror(error_number), path)
