"""Test a maintenance plan's report in a browser."""

from pathlib import Path

import pytest
from playwright.async_api import Page, expect

from raftsim.report.plan_section import PlanRun, PlanStep
from raftsim.report.report_page import page
from tests.report.runs import from_text
from tests.web.browser.evil import EVIL
from tests.web.browser.look import assert_accessible, assert_fits
from tests.web.browser.visit import Visit

STOPS = "  - until: {leader: one}\n  - run: 1s\n  - stop: n2\n  - run: 1s\n"
FAILS = f"{STOPS}  - stop: n1\n  - put: 1\n    within: 2s\n"


@pytest.fixture(scope="module")
def report() -> str:
    """A plan that is not safe, and its failure."""
    plan, failure = from_text(STOPS), from_text(FAILS)
    now, stopped = plan.facts.steps[1].time_s, plan.facts.steps[3].time_s
    steps = (
        PlanStep("Now", "1 may fail", safe=True, detail="3 of 3 voters are up.", time_s=now),
        PlanStep("1. stop n2", "0 may fail", safe=False, detail=f"2 of 3 voters are up. {EVIL}", time_s=stopped),
        PlanStep("2. start n2", "not reached", safe=False, detail="", time_s=None),
    )
    end = PlanStep("n1 dies", "writes stop", safe=False, detail="", time_s=failure.facts.steps[5].time_s)
    parts = [
        PlanRun("The plan", f"Not safe: {EVIL}", safe=False, steps=steps),
        PlanRun("The failure", "Not safe.", safe=False, steps=(end,)),
    ]
    return page([plan, failure], parts)


async def opened(visit: Visit, tmp_path: Path, report: str, *, width: int = 1440, dark: bool = False) -> Page:
    file = tmp_path / "plan.html"
    file.write_text(report)
    return await visit(file, width=width, dark=dark)


async def test_clicking_step_shows_resulting_state(visit: Visit, tmp_path: Path, report: str) -> None:
    found = await opened(visit, tmp_path, report)
    await expect(found.get_by_role("heading").first).to_have_text(f"✖ Not safe: {EVIL}")
    steps = found.get_by_role("list", name="The plan").get_by_role("button")
    await expect(steps).to_have_text(["Now✓ 1 may fail", "1. stop n2✖ 0 may fail", "2. start n2✖ not reached"])
    await expect(steps.nth(0)).to_have_attribute("aria-current", "step")
    await expect(found.locator("#headline")).to_contain_text("3/3 servers up")
    await steps.nth(1).focus()
    await found.keyboard.press("Enter")
    await expect(found.locator("#headline")).to_contain_text("2/3 servers up")
    await expect(steps.nth(1)).to_have_attribute("aria-current", "step")
    await expect(steps.nth(0)).not_to_have_attribute("aria-current", "step")
    await expect(found.locator("#plan-detail")).to_have_text(f"2 of 3 voters are up. {EVIL}")
    await expect(steps.nth(2)).to_be_disabled()
    await found.reload()
    await expect(steps.nth(1)).to_have_attribute("aria-current", "step")


async def test_plan_links_to_failing_run(visit: Visit, tmp_path: Path, report: str) -> None:
    found = await opened(visit, tmp_path, report)
    await found.get_by_role("link", name="The failure").click()
    await expect(found.locator("#headline")).to_contain_text("No leader")
    await expect(found.locator("#plan code")).to_have_text("raftsim run written.yaml -seed=7")
    await found.get_by_role("link", name="View report").click()
    await expect(found.get_by_role("heading", level=1)).to_have_text(f"Not safe: {EVIL}")
    await expect(found.get_by_role("table", name="The plan")).to_contain_text("0 may fail")


async def test_switching_runs_resets_position(visit: Visit, tmp_path: Path, report: str) -> None:
    """The web UI may still write the first run's position into the URL after the link is clicked."""
    found = await opened(visit, tmp_path, report)
    await expect(found.locator("#headline")).to_contain_text("3/3 servers up")
    await found.evaluate("location.hash = 'play=2'; history.replaceState(null, '', '#play=2&event=1')")
    await expect(found.locator("#headline")).to_contain_text("No leader", timeout=30_000)


@pytest.mark.parametrize(("width", "dark"), [(1440, False), (1024, True), (390, False)])
async def test_report_is_accessible_and_fits(visit: Visit, tmp_path: Path, report: str, width: int, dark: bool) -> None:
    found = await opened(visit, tmp_path, report, width=width, dark=dark)
    await expect(found.locator("#plan [aria-current=step]")).to_be_visible()
    await assert_fits(found)
    await assert_accessible(found)
    await found.get_by_role("link", name="The failure").click()
    await expect(found.locator("#plan code")).to_be_visible()
    await assert_fits(found)
    await assert_accessible(found)
