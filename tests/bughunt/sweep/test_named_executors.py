"""Executors that a sweep can't create."""

import pytest

from raftsim.bughunt.sweep.named_executors import BadExecutor, create_executor


@pytest.mark.parametrize(
    ("name", "why"),
    [
        ("nothing", "module:factory.*'nothing'"),
        (":factory", "module:factory.*':factory'"),
        ("no.such.module:x", "can't import no.such.module: ModuleNotFoundError"),
        ("tests.bughunt.sweep.faulty_executors:absent", "callable.*'absent'"),
        ("tests.bughunt.sweep.faulty_executors:failing", "OSError: no workers today"),
        ("tests.bughunt.sweep.faulty_executors:nothing", "Executor.*object"),
    ],
)
def test_invalid_executor_is_rejected(name: str, why: str) -> None:
    with pytest.raises(BadExecutor, match=why), create_executor(name):
        pass


def test_missing_dask_suggests_how_to_install_it(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(__import__("sys").modules, "distributed", None)
    with pytest.raises(BadExecutor, match="distributed>="), create_executor("dask://127.0.0.1:1"):
        pass
