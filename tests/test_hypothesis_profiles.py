"""Property tests are seeded by default, and random at the `release` depth."""

import ast
from pathlib import Path

import pytest

pytest_plugins = ["pytester"]

TESTS = Path(__file__).parent
PROPERTY = """
from hypothesis import given, settings, strategies
from tests.depth import scaled

@settings(max_examples=scaled(10))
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

    def generate(*options, depth="ci"):
        monkeypatch.setenv("RAFTSIM_TEST_DEPTH", depth)
        result = pytester.runpytest_subprocess("-qs", "--disable-plugin-autoload", "-p", "hypothesispytest", *options)
        result.assert_outcomes(passed=1)
        return [line for line in result.outlines if line.startswith("example")]

    return generate


def test_examples_repeat_unless_the_seed_changes(generate_examples):
    examples = generate_examples()
    assert len(examples) == 10
    assert generate_examples() == examples
    assert generate_examples("--hypothesis-seed=1") != examples


def test_release_depth_tries_more_examples_and_varies_them(generate_examples):
    examples = generate_examples(depth="release")
    assert len(examples) == 40
    assert generate_examples(depth="release") != examples


@pytest.fixture(scope="module")
def syntax_nodes():
    """Return the path and each syntax node of every test file that uses Hypothesis."""
    sources = {path: path.read_text(encoding="utf-8") for path in TESTS.rglob("test_*.py")}
    trees = {path: ast.parse(source) for path, source in sources.items() if "hypothesis" in source}
    return [(path, node) for path, tree in trees.items() for node in ast.walk(tree)]


def test_no_property_overrides_the_profile(syntax_nodes):
    for path, node in syntax_nodes:
        if isinstance(node, ast.keyword) and node.arg in {"derandomize", "max_examples"}:
            assert not isinstance(node.value, ast.Constant), f"{path}:{node.lineno}"


def test_nested_properties_are_marked_for_the_thorough_session(syntax_nodes):
    for path, node in syntax_nodes:
        if isinstance(node, ast.FunctionDef) and node.name.startswith("test_"):
            names = {child.id for line in node.body for child in ast.walk(line) if isinstance(child, ast.Name)}
            if names & {"given", "run_state_machine_as_test"}:
                assert "pytest.mark.hypothesis" in map(ast.unparse, node.decorator_list), f"{path}:{node.lineno}"
