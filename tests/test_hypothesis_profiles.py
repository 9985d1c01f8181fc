"""Property tests are seeded by default, and random in the `thorough` profile."""

from __future__ import annotations

import ast
from pathlib import Path

import pytest

pytest_plugins = ["pytester"]

TESTS = Path(__file__).parent
PROPERTY = """
from hypothesis import given, settings, strategies
from tests.hypothesis_profiles import scaled_examples

@settings(max_examples=scaled_examples(10))
@given(strategies.integers())
def test_property(number):
    print("example", number)
"""


@pytest.fixture
def generate_examples(pytester, monkeypatch):
    monkeypatch.setenv("CI", "true")  # Hypothesis derandomizes by default in CI.
    monkeypatch.setenv("PYTHONPATH", str(TESTS.parent))
    pytester.makeconftest('pytest_plugins = ["tests.hypothesis_profiles"]')
    pytester.makepyfile(PROPERTY)

    def generate(*options):
        result = pytester.runpytest_subprocess("-qs", "--disable-plugin-autoload", "-p", "hypothesispytest", *options)
        result.assert_outcomes(passed=1)
        return [line for line in result.outlines if line.startswith("example")]

    return generate


def test_default_examples_repeat_unless_the_seed_changes(generate_examples):
    examples = generate_examples()
    assert len(examples) == 10
    assert generate_examples() == examples
    assert generate_examples("--hypothesis-seed=1") != examples


def test_thorough_tries_more_examples_and_varies_them(generate_examples):
    examples = generate_examples("--hypothesis-profile=thorough")
    assert len(examples) == 200
    assert generate_examples("--hypothesis-profile=thorough") != examples


def test_no_property_overrides_the_profile():
    sources = {path: path.read_text(encoding="utf-8") for path in TESTS.rglob("test_*.py")}
    overrides = [
        f"{path}:{node.lineno}"
        for path, source in sources.items()
        if "hypothesis" in source
        for node in ast.walk(ast.parse(source))
        if isinstance(node, ast.keyword)
        and node.arg in {"derandomize", "max_examples"}
        and isinstance(node.value, ast.Constant)
    ]
    assert overrides == []
