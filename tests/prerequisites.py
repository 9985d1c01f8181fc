"""A pytest plugin that fails skipped tests if RAFTSIM_PREREQUISITES is `required`, as it is under nox.

Every skip is treated as a missing prerequisite unless its reason comes from `not_applicable`. A new test therefore
can't drop out of CI because its author forgot to install something.
"""

import os
from collections.abc import Generator

import pytest

from raftsim.base import system

_REQUIRED = os.environ.get("RAFTSIM_PREREQUISITES") == "required"
_NOT_APPLICABLE = "not applicable: "


def not_applicable(reason: str) -> str:
    """Return a skip reason for a test that no installation would enable, such as one for another operating system."""
    return _NOT_APPLICABLE + reason


def pytest_runtest_setup(item: pytest.Item) -> None:
    if item.get_closest_marker("linux") and not system.IS_LINUX:
        pytest.skip(not_applicable("needs Linux"))


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    _fail_if_prerequisite_is_missing(report)
    return report


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report() -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    report = yield
    _fail_if_prerequisite_is_missing(report)
    return report


def _fail_if_prerequisite_is_missing(report: pytest.TestReport | pytest.CollectReport) -> None:
    if not _REQUIRED or not report.skipped or hasattr(report, "wasxfail"):
        return
    _path, _line, message = report.longrepr
    reason = message.removeprefix("Skipped: ")
    if not reason.startswith(_NOT_APPLICABLE):
        report.outcome = "failed"
        report.longrepr = f"Missing prerequisite: {reason}"
