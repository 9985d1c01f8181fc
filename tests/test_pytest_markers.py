"""A marker that configures another fixture than the test uses gets a warning."""

import re

import pytest

pytest_plugins = ["pytester"]

VIRTUAL = "async def test_it(virtual_cluster): pass"


@pytest.mark.parametrize(
    ("source", "warnings"),
    [
        (f"@pytest.mark.raftsim(nodes=5)\n{VIRTUAL}", 1),
        ("@pytest.mark.raftsim(nodes=5)\ndef test_it(): pass", 1),
        (f"pytestmark = pytest.mark.raftsim(nodes=5)\n{VIRTUAL}", 1),
        (f"pytestmark = pytest.mark.raftsim(nodes=5)\n{VIRTUAL}\ndef live(raftsim_cluster): pass", 0),
        ("pytestmark = pytest.mark.raftsim(nodes=5)\ndef test_it(): pass", 0),
        (f"@pytest.mark.raftsim\n{VIRTUAL}", 0),
    ],
)
def test_ignored_marker(pytester, source, warnings):
    pytester.makepyfile(test_user=f"import pytest\n{source}")
    # A run in this process would unload the modules that its plugins import, which breaks later process pools.
    result = pytester.runpytest_subprocess("--disable-plugin-autoload", "-p", "raftsim.pytest_plugin", "-W", "default")
    result.assert_outcomes(passed=1)
    assert re.findall(r"(\w+\.py):\d+: \w+Warning: .*marker", result.stdout.str()) == ["test_user.py"] * warnings
