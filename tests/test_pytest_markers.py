"""A marker that configures another fixture than the test uses gets a warning."""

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
    recorder = pytester.inline_run(
        "-p", "no:cacheprovider", "-p", "no:asyncio", "-p", "no:schemathesis", "-W", "default"
    )
    recorder.assertoutcome(passed=1)
    caught = [call.warning_message for call in recorder.getcalls("pytest_warning_recorded")]
    files = [each.filename for each in caught if "marker" in str(each.message)]
    assert files == ["test_user.py"] * warnings
