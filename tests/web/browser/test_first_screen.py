"""Test a running cluster's first screen: its status, the common actions, and presentation mode."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest
from playwright.async_api import expect

from raftsim.web.page_server import PageServer
from tests.scenario.interactive.serving import remembered
from tests.web.browser.look import assert_accessible, assert_fits
from tests.web.browser.visit import Visit

pytestmark = pytest.mark.slow
SCREENS = {  # the parts that fit on the screen
    (1280, 720): ("#headline", "#bar", "#ring", "#rows", "#verbs button", "#request", "#told"),
    (1024, 576): ("#headline", "#bar", "#ring", "#verbs button", "#request", "#told"),
    (390, 844): ("#headline", "#ring", "#verbs button", "#request", "#bar"),
}


@pytest.fixture(scope="module")
def address() -> Iterator[str]:
    with remembered() as (history, _), PageServer(0, None, history.follow, history, clock=history.pace) as server:
        yield server.url


async def test_status_actions_and_events_fit_without_scrolling(visit: Visit, address: str) -> None:
    page = await visit(address)
    await expect(page.locator("#headline")).to_have_text(re.compile(r"Leader: n[123] \(3/3 servers up\)"))
    for (width, height), parts in SCREENS.items():
        await page.set_viewport_size({"width": width, "height": height})
        for part in parts:
            await expect(page.locator(part).first).to_be_in_viewport(ratio=1)
        await assert_fits(page)
        await assert_accessible(page)


async def test_common_actions_work_without_a_selection(visit: Visit, address: str) -> None:
    page = await visit(address)
    headline, done = page.locator("#headline"), page.locator("#done")
    act = page.get_by_role("region", name="Actions")
    await expect(headline).to_have_text(re.compile(r"Leader: n[123] \(3/3 servers up\)"))
    await act.get_by_role("button", name="Write").click()
    await expect(done).to_have_text(re.compile("n[123] responded: value=1 was written and committed by a majority."))
    await expect(act.get_by_label("Value")).to_have_value("2")
    await act.get_by_role("button", name="Kill the leader").click()
    await expect(done).to_have_text(re.compile("killed n[123]."))
    await expect(headline).to_have_text(re.compile(r"Leader: n[123] \(2/3 servers up\)"))
    await expect(page.locator("#result")).to_have_text(
        re.compile(r"n[123] lost leadership at [\d.]+ s: no leader for [\d.]+ m?s, writes unavailable for [\d.]+ m?s")
    )
    await act.get_by_role("button", name="Split the vote").click()
    await expect(done).to_have_text("A split vote needs at least two running servers besides the leader.")
    await act.get_by_role("button", name="Repair everything").click()
    await expect(done).to_have_text(re.compile("restarted n[123]."))
    await expect(headline).to_have_text(re.compile(r"Leader: n[123] \(3/3 servers up\)"))
    await act.get_by_role("button", name="Split the vote").click()
    await expect(done).to_have_text(re.compile("n[123] and n[123] request votes at the same time"))
    # Each candidate gets only its own vote, so the next term has no leader.
    await expect(page.locator("#told")).to_contain_text(
        re.compile("starts an election in term (\\d+).*starts an election in term \\1")
    )
    await expect(headline).to_have_text(re.compile(r"Leader: n[123] \(2/3 servers reachable\)"))
    await page.keyboard.press("Shift+H")
    await expect(headline).to_have_text(re.compile(r"Leader: n[123] \(3/3 servers up\)"))


async def test_presentation_mode(visit: Visit, address: str) -> None:
    page = await visit(address, width=1280)
    await expect(page.locator("#headline")).to_have_text(re.compile(r"Leader: n[123] \(3/3 servers up\)"))
    await page.keyboard.press("Shift+P")
    for part in ("#headline", "#ring", "#rows", "#what"):
        await expect(page.locator(part)).to_be_in_viewport(ratio=1)
    await expect(page.locator("#bar")).to_be_hidden()
    await assert_accessible(page)
    live, player = page.locator("#now"), page.locator("#player")
    await page.keyboard.press("PageUp")
    await expect(live).to_have_attribute("aria-pressed", "false")
    before = await player.get_attribute("data-event") or ""
    await page.keyboard.press("PageUp")
    await expect(player).not_to_have_attribute("data-event", before)
    await page.keyboard.press("PageDown")
    await expect(player).to_have_attribute("data-event", before)
    await page.keyboard.press("Escape")
    await expect(page.locator("#bar")).to_be_visible()
