"""Test a running cluster's first screen: its status, the common actions, and presentation mode."""

import asyncio
import re
from collections.abc import Iterator
from contextlib import ExitStack

import pytest
from playwright.async_api import expect

from raftsim.cli.page.demo_page import serve_simulated_page
from raftsim.scenario.language.read_scenario import scenario_from_head
from tests.docs.pages import DOCS
from tests.scenario.interactive.serving import remembered
from tests.web.browser.labels import label_problems
from tests.web.browser.look import assert_accessible, assert_fits, open_panels
from tests.web.browser.visit import Visit

SCREENS = {  # the parts that fit on the screen
    (1280, 720): ("#headline", "#bar", ".tabs", "#ring", "#verbs button", "#request", "#told"),
    (1024, 576): ("#headline", "#bar", "#ring", "#verbs button", "#request", "#told"),
    (390, 844): ("#headline", "#ring", "#verbs button", "#request", "#told"),
}
TOP_EVENT_IS_WHOLE = """() => {
  const list = document.querySelector("#told");
  const {top} = list.getBoundingClientRect();
  return list.scrollTop > 0 && [...list.children].some((row) => Math.abs(row.getBoundingClientRect().top - top) <= 1);
}"""
HEADER_GROWTH = """(text) => {
  const [header, headline] = [document.querySelector(".top"), document.querySelector("#headline")];
  const [height, children] = [header.offsetHeight, [...headline.childNodes]];
  headline.replaceChildren(text);
  const growth = header.offsetHeight - height;
  headline.replaceChildren(...children);
  return growth;
}"""


@pytest.fixture(scope="module")
def address() -> Iterator[str]:
    with remembered() as (history, _), serve_simulated_page(history) as url:
        yield url


async def test_status_actions_and_events_fit_without_scrolling(visit: Visit, address: str) -> None:
    page = await visit(address)
    await expect(page.locator("#headline")).to_have_text(re.compile("Healthy: leader n[123], 3/3 servers up"))
    for (width, height), parts in SCREENS.items():
        await page.set_viewport_size({"width": width, "height": height})
        for part in parts:
            await expect(page.locator(part).first).to_be_in_viewport(ratio=1)
        await assert_fits(page)
        await assert_accessible(page)


@pytest.mark.parametrize("servers", [3, 5])
async def test_main_panels_still_fit_after_writes_and_faults(visit: Visit, servers: int) -> None:
    scenario = scenario_from_head({"name": "busy", "cluster": {"nodes": servers}}, "")
    # The cluster has its own event loop, so it can't start or stop in this test's thread.
    stack = ExitStack()
    history, _ = await asyncio.to_thread(stack.enter_context, remembered(scenario))
    try:
        with serve_simulated_page(history) as url:
            page = await visit(url)
            await expect(page.locator(".server.leader")).to_be_visible()
            await asyncio.wrap_future(history.do({"put": 40}))
            await page.get_by_label("Value").fill("a value that's far too long for a log cell or for the diagram")
            await page.get_by_role("button", name="Write", exact=True).click()
            await expect(page.locator("#done")).to_contain_text("a majority committed it")
            await page.get_by_role("button", name="Kill the leader").click()
            await expect(page.locator("#result")).to_contain_text("no leader for")
            await open_panels(page, "Logs", "Messages", "Why")
            await page.keyboard.press("2")
            await expect(page.locator("#whom")).to_be_visible()
            for part in ("#cluster", "#logs", "#timeline", "#actions", "#further", "#story", "#rows tr:last-child td"):
                await expect(page.locator(part).last).to_be_in_viewport(ratio=1)
            await page.wait_for_function(TOP_EVENT_IS_WHOLE)
            assert await label_problems(page) == []
            await visit.leave()
    finally:
        await asyncio.to_thread(stack.close)


async def test_other_panels_are_a_click_away_and_stay_in_the_link(visit: Visit, address: str) -> None:
    page = await visit(address)
    await expect(page.locator("#told")).to_be_visible()
    panels = {"Logs": "#rows", "Why": "#why", "Messages": "#diagram", "Checks": "#verdict"}
    for name, part in panels.items():
        await expect(page.locator(part)).to_be_hidden()
        await open_panels(page, name)
        await expect(page.locator(part)).to_be_in_viewport()
    await page.get_by_role("navigation").get_by_role("button", name="Logs").click()
    await page.reload()
    await expect(page.locator("#diagram")).to_be_visible()
    await expect(page.locator("#rows")).to_be_hidden()
    assert await page.get_by_label("Speed").locator("option").count() <= 7


async def test_long_headline_does_not_move_the_buttons(visit: Visit, address: str) -> None:
    page = await visit(address, width=1280)
    await expect(page.locator("#headline")).to_contain_text("Healthy")
    headline = "(!) No new leader yet: n3 (term 1) is isolated but doesn't know it (replay)"
    assert await page.evaluate(HEADER_GROWTH, headline) == 0


async def test_zoomed_window_shows_the_result_of_an_action(visit: Visit, address: str) -> None:
    page = await visit(address)
    await page.set_viewport_size({"width": 720, "height": 450})  # 1440x900 at 200%
    await page.get_by_role("button", name="Heal and restart all").click()
    await expect(page.locator("#done")).to_have_text("Nothing to heal or restart.")
    await expect(page.locator("#done")).to_be_in_viewport(ratio=1)


async def test_read_only_view_explains_how_to_get_control(visit: Visit, address: str) -> None:
    page = await visit(address.partition("#")[0])
    notice = page.get_by_role("region", name="This view is read-only")
    await expect(notice).to_contain_text("open the full web UI link")
    await expect(notice).to_be_in_viewport(ratio=1)
    await expect(page.locator("#title")).to_have_text("Simulation")
    await assert_accessible(page)
    await page.evaluate("url => { location.href = url }", address)  # only the fragment changes
    await expect(page.get_by_role("button", name="Kill the leader")).to_be_visible()
    await expect(notice).to_be_hidden()


@pytest.fixture
def address_with_acls() -> Iterator[str]:
    scenario = scenario_from_head({"name": "acl", "cluster": {"nodes": 3, "acl": True}}, "")
    with remembered(scenario) as (history, _), serve_simulated_page(history) as url:
        yield url


async def test_cluster_with_acls_asks_for_the_full_link(visit: Visit, address_with_acls: str) -> None:
    page = await visit(address_with_acls.partition("#")[0])
    await expect(page.get_by_role("heading", name="This cluster has ACLs")).to_be_visible()
    await page.evaluate("url => { location.href = url }", address_with_acls)
    await expect(page.get_by_role("button", name="Kill the leader")).to_be_visible()
    await visit.leave()
    visit.complaints[:] = [complaint for complaint in visit.complaints if "403" not in complaint]


async def test_default_key_is_not_used_by_the_manual(visit: Visit, address: str) -> None:
    key = await (await visit(address)).locator("#variable").input_value()
    for page in (DOCS / "tutorial.md", DOCS.parent / "README.md"):
        assert key not in page.read_text()


async def test_common_actions_work_without_a_selection(visit: Visit, address: str) -> None:
    page = await visit(address)
    headline, done = page.locator("#headline"), page.locator("#done")
    act = page.get_by_role("region", name="Actions")
    await expect(headline).to_have_text(re.compile("Healthy: leader n[123], 3/3 servers up"))
    await act.get_by_role("button", name="Write").click()
    await expect(done).to_have_text(re.compile("Wrote web/x = 1 through n[123], and a majority committed it."))
    await expect(act.get_by_label("Value")).to_have_value("2")
    await act.get_by_role("button", name="Kill the leader").click()
    await expect(done).to_have_text(re.compile("Killed n[123]."))
    await expect(headline).to_have_text(re.compile("Degraded: leader n[123], 2/3 servers up"))
    await expect(page.locator("#result")).to_have_text(
        re.compile(r"n[123] stopped committing at [\d.]+ s: no leader for [\d.]+ m?s, until n[123] could commit")
    )
    await act.get_by_role("button", name="Split the vote").click()
    await expect(done).to_have_text("A split vote needs at least two running servers besides the leader.")
    await act.get_by_role("button", name="Heal and restart all").click()
    await expect(done).to_have_text(re.compile("Restarted n[123]."))
    await expect(headline).to_have_text(re.compile("Healthy: leader n[123], 3/3 servers up"))
    await act.get_by_role("button", name="Split the vote").click()
    await expect(done).to_have_text(re.compile("n[123] and n[123] request votes at the same time"))
    # Each candidate gets only its own vote, so the next term has no leader.
    await expect(page.locator("#told")).to_contain_text(
        re.compile("starts an election in term (\\d+).*starts an election in term \\1")
    )
    await expect(headline).to_have_text(re.compile("Degraded: leader n[123], 2/3 servers reachable"))
    await page.keyboard.press("Shift+H")
    await expect(headline).to_have_text(re.compile("Healthy: leader n[123], 3/3 servers up"))


async def test_presentation_mode(visit: Visit, address: str) -> None:
    page = await visit(address, width=1280)
    await expect(page.locator("#headline")).to_have_text(re.compile("Healthy: leader n[123], 3/3 servers up"))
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
