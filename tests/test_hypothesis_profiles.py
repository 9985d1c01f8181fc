"""The quick property tests are deterministic, and the thorough ones are random."""

from __future__ import annotations

import sys
from pathlib import Path
from types import ModuleType

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st


def generate_examples(profile: str) -> list[int]:
    examples = []

    @settings(settings.get_profile(profile), max_examples=200)
    @given(st.integers())
    def record(number: int) -> None:
        examples.append(number)

    record()
    return examples


@pytest.fixture(autouse=True)
def default_options(pytestconfig: pytest.Config) -> None:
    if pytestconfig.getoption("hypothesis_profile") or pytestconfig.getoption("hypothesis_seed"):
        pytest.skip("the command line overrides the Hypothesis settings")


def test_quick_examples_do_not_depend_on_imported_modules(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    examples_before_import = generate_examples("quick")

    source = tmp_path / "literals.py"
    source.write_text(f"NUMBERS = {list(range(70_000, 70_500))}")
    module = ModuleType("literals")
    module.__file__ = str(source)
    monkeypatch.setitem(sys.modules, "literals", module)

    assert generate_examples("quick") == examples_before_import


def test_thorough_examples_differ_between_runs() -> None:
    assert generate_examples("thorough") != generate_examples("thorough")
