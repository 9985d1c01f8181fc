"""Fixtures for the tests of `raftsim test -library`."""

from pathlib import Path

import pytest

from tests.grader.libraries import stand_ins


@pytest.fixture
def tools(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> stand_ins.Tools:
    return stand_ins.install(tmp_path, monkeypatch)
