"""Shows the progress of a search for faults in a program's requests, and what each passing one covered."""

import sys
from collections.abc import Generator, Sequence
from contextlib import nullcontext
from typing import Any, Final

import pytest

_SUMMARIES: Final = pytest.StashKey[list[list[str]]]()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None, object, object]:
    search_output = sys.modules.get("raftsim.testing.virtual.search_output")  # Only tests in virtual time import it.
    if search_output is None:
        return (yield)
    summaries = item.stash[_SUMMARIES] = []

    def show_progress(text: str) -> None:
        capture = item.config.pluginmanager.getplugin("capturemanager")
        with capture.global_and_fixture_disabled() if capture else nullcontext():
            sys.stderr.write(f"\n{item.nodeid}: {text} ")  # pytest-xdist discards a worker's standard output.
            sys.stderr.flush()

    def keep_summary(lines: Sequence[str]) -> None:
        summaries.append(list(lines))

    token = search_output.OUTPUT.set(search_output.Output(show_progress, keep_summary))
    try:
        return (yield)
    finally:
        search_output.OUTPUT.reset(token)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any, Any]:
    report = yield
    if call.when == "call" and (summaries := item.stash.get(_SUMMARIES, None)):
        report.raftsim_searches = summaries  # pytest-xdist passes a report's attributes on to the main process.
    return report


def pytest_terminal_summary(terminalreporter: Any) -> None:
    reports = [report for report in terminalreporter.stats.get("passed", ()) if hasattr(report, "raftsim_searches")]
    if not reports or terminalreporter.verbosity < -1:
        return
    terminalreporter.section("raftsim request faults")
    for report in reports:
        for totals, *details in report.raftsim_searches:
            terminalreporter.line(f"{report.nodeid}: {totals}")
            for detail in details:
                terminalreporter.line(f"  {detail}")
