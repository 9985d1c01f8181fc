"""Keeps the garbage collector from scanning the modules that a command imports at startup."""

from __future__ import annotations

import gc

# More objects than `raftsim run` allocates for a short scenario, including its imports.
STARTUP_OBJECTS = 100_000


def postpone_first_collection() -> None:
    """Allow STARTUP_OBJECTS allocations before the first collection, then return to the usual frequency.

    Importing creates many objects and almost no garbage. If the command sets its own thresholds, they're kept.
    """
    usual = gc.get_threshold()
    gc.set_threshold(STARTUP_OBJECTS)

    def restore_threshold(_phase: str, _info: dict[str, int]) -> None:
        if gc.get_threshold()[0] == STARTUP_OBJECTS:
            gc.set_threshold(*usual)
        gc.callbacks.remove(restore_threshold)

    gc.callbacks.append(restore_threshold)
