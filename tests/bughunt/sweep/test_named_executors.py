"""Executors that a sweep can't create."""

from __future__ import annotations

import pytest

from raftsim.bughunt.sweep.named_executors import BadExecutor, create_executor


@pytest.mark.parametrize(
    ("name", "why"),
    [
        ("nothing", "neither dask://HOST:PORT nor module:factory"),
        (":factory", "neither"),
        ("no.such.module:x", "cannot import no.such.module: ModuleNotFoundError"),
        ("tests.bughunt.sweep.planted:absent", "has no factory called absent"),
        ("tests.bughunt.sweep.planted:failing", "it failed: OSError: no workers today"),
        ("tests.bughunt.sweep.planted:nothing", "it made a object, which is no concurrent.futures.Executor"),
    ],
)
def test_an_invalid_executor_is_refused(name: str, why: str) -> None:
    with pytest.raises(BadExecutor, match=why), create_executor(name):
        pass


def test_dask_that_is_not_installed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(__import__("sys").modules, "distributed", None)
    with pytest.raises(BadExecutor, match="pip install"), create_executor("dask://127.0.0.1:1"):
        pass
