from collections.abc import Iterator
from pathlib import Path

import pytest

from raftsim.cli.main import main
from tests.cli.stub import Stub
from tests.cli.terminal import CRASH


@pytest.fixture
def stub() -> Iterator[Stub]:
    server = Stub()
    yield server
    server.close()


@pytest.fixture(scope="session")
def crash(tmp_path_factory: pytest.TempPathFactory) -> str:
    """The trace of a run of leader-crash. Tests only read it."""
    path = str(tmp_path_factory.mktemp("traces") / "crash.jsonl.gz")
    assert main(["run", CRASH, "-seed=5", "-trace", path, "-json"]) == 0
    return path


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A working directory without scenarios."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")
    return tmp_path
