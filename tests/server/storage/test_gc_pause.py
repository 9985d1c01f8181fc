"""Tests of pausing the garbage collector."""

from __future__ import annotations

import gc

import pytest

from raftsim.server.storage.gc_pause import collector_paused


def test_collector_resumes_after_outermost_pause() -> None:
    with collector_paused():
        with collector_paused():
            assert not gc.isenabled()
        assert not gc.isenabled()
    assert gc.isenabled()


def test_collector_resumes_after_exception() -> None:
    with pytest.raises(KeyError), collector_paused():
        raise KeyError
    assert gc.isenabled()
