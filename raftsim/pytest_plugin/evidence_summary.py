"""Shows what each passing property test did, in pytest's summary."""

import sys
from collections.abc import Generator
from typing import Any, Final

import pytest

from raftsim.base.tiers import AGENT_TIER_ONLY, PROTOCOL

_SUMMARIES: Final = pytest.StashKey[list[tuple[str, ...]]]()
_TIERS: Final = pytest.StashKey[set[str]]()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None, object, object]:
    evidence_totals = sys.modules.get("raftsim.testing.evidence_totals")  # Only property tests import it.
    if evidence_totals is None:
        return (yield)
    path, line, _ = item.reportinfo()
    with evidence_totals.collecting((str(path), (line or 0) + 1)) as totals:
        item.stash[_SUMMARIES] = totals.summaries
        item.stash[_TIERS] = totals.tiers
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any, Any]:
    report = yield
    if call.when == "call" and (summaries := item.stash.get(_SUMMARIES, None)):
        # pytest-xdist passes a report's attributes on to the main process, and ends the run if a string isn't UTF-8.
        report.raftsim_evidence = [
            [line.encode(errors="backslashreplace").decode() for line in summary] for summary in summaries
        ]
        report.raftsim_tiers = sorted(item.stash[_TIERS])
    return report


def pytest_terminal_summary(terminalreporter: Any) -> None:
    reports = [report for report in terminalreporter.stats.get("passed", ()) if hasattr(report, "raftsim_evidence")]
    if not reports or terminalreporter.verbosity < -1:
        return
    terminalreporter.section("raftsim property tests")
    if {tier for report in reports for tier in report.raftsim_tiers} == {PROTOCOL}:
        terminalreporter.line(f"These tests omit {AGENT_TIER_ONLY}. For those, run 'raftsim sweep swarm -tier=agent'.")
    for report in reports:
        for requests, *details in report.raftsim_evidence:
            terminalreporter.line(f"{report.nodeid.removesuffix('::runTest')}: {requests}")
            for detail in details:
                terminalreporter.line(f"  {detail}")
