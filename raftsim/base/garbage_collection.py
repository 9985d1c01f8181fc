"""Reduces the time that simulations spend in the garbage collector."""

import gc
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

_ALLOCATIONS: Final = 100_000  # more objects than a short simulation keeps


@contextmanager
def rare_collections() -> Iterator[None]:
    """Collect less often in a block. By default, each simulation's objects reach the oldest generation."""
    thresholds = gc.get_threshold()
    if 0 < thresholds[0] < _ALLOCATIONS:
        gc.set_threshold(_ALLOCATIONS)
    try:
        yield
    finally:
        gc.set_threshold(*thresholds)
