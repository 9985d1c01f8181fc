"""Says in pytest's summary that `raftsim_cluster` redirected clients. A warning would fail tests under `-W error`."""

from collections.abc import Generator
from typing import Any, Final

import pytest

REDIRECT_NOTICE: Final = pytest.StashKey[str]()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any, Any]:
    report = yield
    if REDIRECT_NOTICE in item.stash:
        report.raftsim_redirect = item.stash[REDIRECT_NOTICE]  # pytest-xdist passes this on to the main process.
    return report


def pytest_terminal_summary(terminalreporter: Any) -> None:
    reports = (report for reports in terminalreporter.stats.values() for report in reports)
    for notice in sorted({report.raftsim_redirect for report in reports if hasattr(report, "raftsim_redirect")}):
        terminalreporter.line(notice)
