"""A missing prerequisite skips a test in a plain run, and fails it in CI."""

from pathlib import Path

import pytest

pytest_plugins = ["pytester"]

SKIPPING_TESTS = """
import pytest
from tests.prerequisites import not_applicable

@pytest.fixture
def server():
    pytest.skip("no server")

def test_fixture(server): ...

@pytest.mark.skipif(True, reason="no compiler")
def test_marker(): ...

def test_call():
    pytest.skip("no browser")

def test_other_system():
    pytest.skip(not_applicable("needs Plan 9"))

@pytest.mark.xfail
def test_known_bug():
    assert False
"""


@pytest.fixture
def run_tests(pytester, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(Path(__file__).parents[1]))
    pytester.makeconftest('pytest_plugins = ["tests.prerequisites"]')
    pytester.makepyfile(test_skips=SKIPPING_TESTS, test_import="import pytest; pytest.importorskip('no_such_package')")
    return lambda: pytester.runpytest_subprocess("--disable-plugin-autoload", "--continue-on-collection-errors")


def test_missing_prerequisites_skip_by_default(run_tests, monkeypatch):
    monkeypatch.delenv("RAFTSIM_PREREQUISITES", raising=False)
    run_tests().assert_outcomes(skipped=5, xfailed=1)


def test_missing_prerequisites_fail_when_required(run_tests, monkeypatch):
    monkeypatch.setenv("RAFTSIM_PREREQUISITES", "required")
    result = run_tests()
    result.assert_outcomes(errors=3, failed=1, skipped=1, xfailed=1)
    assert result.ret == pytest.ExitCode.TESTS_FAILED
    for reason in ("no server", "no compiler", "no browser", "no_such_package"):
        assert reason in result.stdout.str()
