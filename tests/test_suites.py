"""Every test is in either the quick suite or the rest, and the depth only changes how much a test tries."""

import re
import shutil

import pytest

from tests.suites import NOT_QUICK, QUICK, TESTS

pytest_plugins = ["pytester"]

SCALED = """
import pytest
from tests.depth import scaled, stride

@pytest.mark.parametrize("seed", range(scaled(8)))
def test_seed(seed): pass

@pytest.mark.parametrize("point", range(0, 6, stride()))
def test_point(point): pass
"""


@pytest.fixture
def collect(pytester):
    """Return a function that lists the tests that pytest selects in a small project with the same plugins."""
    pytester.makeini("[pytest]\ntestpaths = tests\naddopts = --disable-plugin-autoload -m 'not soak'\nmarkers = soak")
    for package in ("tests", "tests/raft", "tests/sim", "tests/grader"):
        pytester.mkpydir(package)
    for plugin in ("depth.py", "suites.py"):
        shutil.copy(TESTS / plugin, pytester.path / "tests")
    files = {
        "tests/conftest": 'pytest_plugins = ["tests.depth", "tests.suites"]',
        "tests/raft/test_scaled": SCALED,
        "tests/sim/test_any": "import pytest\ndef test_quick(): pass\n@pytest.mark.soak\ndef test_long(): pass",
        "tests/sim/test_network": "def test_exception(): pass",
        "tests/grader/test_tool": "def test_tool(): pass",
    }
    pytester.makepyfile(**files)
    return lambda *options: re.findall(
        r"::test_(\w+)", str(pytester.runpytest_subprocess("--co", "-q", *options).stdout)
    )


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ((), {"seed", "point", "quick"}),
        (("--suite=core",), {"seed", "point"}),
        (("--suite=rest",), {"exception", "tool"}),
        (("--suite=rest", "-m", ""), {"exception", "tool", "long"}),
        (("--suite=all",), {"seed", "point", "quick", "exception", "tool"}),
        (("tests/grader",), {"tool"}),
        (("-k", "test_tool"), {"tool"}),
        (("-m", "not scaled"), {"quick", "long", "exception", "tool"}),
    ],
)
def test_selection(collect, options, expected):
    assert set(collect(*options)) == expected


@pytest.mark.parametrize(("depth", "seeds", "points"), [("", 2, 2), ("ci", 8, 6), ("release", 32, 6)])
def test_depth(collect, monkeypatch, depth, seeds, points):
    monkeypatch.setenv("RAFTSIM_TEST_DEPTH", depth)
    assert collect("--suite=core") == ["seed"] * seeds + ["point"] * points


def test_every_listed_path_exists():
    assert [path for path in (*QUICK, *NOT_QUICK) if not (TESTS / path).exists()] == []
