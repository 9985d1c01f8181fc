"""The first garbage collection is postponed, and later ones run as usual."""

from __future__ import annotations

import gc
from collections.abc import Iterator

import pytest

from raftsim.cli.startup_gc import STARTUP_OBJECTS, postpone_first_collection


@pytest.fixture(autouse=True)
def thresholds() -> Iterator[tuple[int, ...]]:
    usual = gc.get_threshold()
    yield usual
    gc.set_threshold(*usual)


def test_first_collection_restores_the_thresholds(thresholds: tuple[int, ...]) -> None:
    callbacks = list(gc.callbacks)
    postpone_first_collection()
    assert gc.get_threshold()[0] == STARTUP_OBJECTS
    gc.collect(0)
    assert gc.get_threshold() == thresholds
    assert gc.callbacks == callbacks


def test_custom_thresholds_are_preserved() -> None:
    postpone_first_collection()
    gc.set_threshold(12_345)
    gc.collect(0)
    assert gc.get_threshold()[0] == 12_345
