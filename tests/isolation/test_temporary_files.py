"""A test's files are kept if any of its phases fails."""

pytest_plugins = ["pytester"]

TESTS = """
import pytest

@pytest.fixture(params=["setup", "call", "teardown", "none"])
def failing_phase(request, tmp_path):
    (tmp_path / f"{request.param}.log").touch()
    assert request.param != "setup"
    yield request.param
    assert request.param != "teardown"

def test_phases(failing_phase):
    assert failing_phase != "call"
"""


def test_only_failed_tests_keep_their_files(pytester, monkeypatch, pytestconfig):
    monkeypatch.setenv("PYTHONPATH", str(pytestconfig.rootpath))
    pytester.makeconftest('pytest_plugins = ["tests.isolation.temporary_files"]')
    pytester.makepyfile(TESTS)
    pytester.runpytest_subprocess("--disable-plugin-autoload", "-o", "tmp_path_retention_policy=failed")
    assert {path.stem for path in pytester.path.rglob("*.log")} == {"setup", "call", "teardown"}
