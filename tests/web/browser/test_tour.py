"""Test the guided tour from start to finish."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.async_api import Page, expect

from raftsim.cli.page.background_commands import BackgroundCommands
from raftsim.cli.page.tour_traces import tour_trace
from raftsim.scenario.language.load import parse
from raftsim.scenario.record_replay import run_traced
from raftsim.web.page_server import PageServer
from tests.web.browser.labels import RECORD_CANVAS_TEXT
from tests.web.browser.look import assert_accessible, assert_fits
from tests.web.browser.visit import Visit

SCREENS = ((390, 844), (844, 390), (720, 450), (1440, 900))  # a phone, also on its side; a zoom of 200 %
# The parts of a lesson that leave the screen or cover each other.
MISPLACED = """() => {
  const parts = [...document.querySelectorAll("#ring, #rows, #tour-lessons, #tour-text, #tour .ways button, #headline")]
    .filter(part => part.checkVisibility()).map(part => [part.id || part.textContent, part.getBoundingClientRect()]);
  const covers = (a, b) => a.left < b.right - 1 && b.left < a.right - 1 && a.top < b.bottom - 1 && b.top < a.bottom - 1;
  return parts.filter(([, a]) => a.left < 0 || a.top < 0 || a.right > innerWidth || a.bottom > innerHeight
    || a.height < 15 || parts.some(([, b]) => a !== b && covers(a, b))).map(([name]) => name);
}"""
CUT_CELLS = """() => [...document.querySelectorAll("#rows :is(th, small)")]
  .filter(cell => cell.scrollWidth > cell.clientWidth + 1).map(cell => cell.textContent)"""
# Finds visible text that is smaller than 16 pixels on the screen or overflows its panel.
UNREADABLE = """() => {
  const found = [];
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const {parentElement: element, data} = texts.currentNode;
    const {width, height, left, right} = element.getBoundingClientRect();
    const isSeen = data.trim() && element.checkVisibility() && width > 1 && height > 1;
    if (!isSeen || element.closest(".sr, .twin, #title")) continue;
    const scale = element.getScreenCTM ? element.getScreenCTM().a : 1;
    const size = parseFloat(getComputedStyle(element).fontSize) * scale;
    if (size < 16) found.push(`${data}: ${size}`);
    const panel = element.closest(".panel, #tour, .top").getBoundingClientRect();
    if (left < panel.left || right > panel.right) found.push(`${data}: cut`);
  }
  return found;
}"""

# Returns each message's label, with the servers, names, and other messages that cover it.
MESSAGE_LABELS = """async () => {
  for (let frame = 0; frame < 2; frame++) await new Promise(requestAnimationFrame);
  const canvas = document.querySelector("#ring canvas");
  const {x: left, y: top} = canvas.getBoundingClientRect();
  const messages = canvas.texts.filter(({isMessage}) => isMessage)
    .map(({text, x, y, width, height}) => ({text, box: new DOMRect(left + x, top + y, width, height)}));
  const servers = [...document.querySelectorAll(".server")].flatMap(server =>
    [...server.querySelectorAll(".shape, .name, .role")].map(part => {
      const [{x, y, width, height}, {a, d, e, f}] = [part.getBBox(), part.getScreenCTM()];
      return {text: server.dataset.name, box: new DOMRect(a * x + e, d * y + f, a * width, d * height)};
    }));
  const meet = (a, b) => a.left < b.right - 1 && b.left < a.right - 1 && a.top < b.bottom - 1 && b.top < a.bottom - 1;
  const covering = one => [...servers, ...messages].filter(other => other !== one && meet(one.box, other.box));
  return messages.map(one => [one, ...covering(one)].map(({text}) => text));
}"""


@pytest.fixture(scope="module")
def address() -> Iterator[str]:
    with PageServer(0, tour=tour_trace, search=BackgroundCommands()) as server:
        yield server.url


async def click_server(page: Page, name: str) -> None:
    await page.locator(f'.server[data-touchable][data-name="{name}"]').click(force=True)  # its mark pulses


async def test_clicking_through_the_opening_lessons(visit: Visit, address: str) -> None:
    page = await visit(address, width=390)
    caption = page.locator("#tour-text")
    await expect(page.locator("#ring")).to_contain_text("x = 5")
    await expect(page.locator("#logs")).to_be_hidden()
    await assert_accessible(page)
    await click_server(page, "n1")
    await expect(caption).to_contain_text("The server is gone, and so is x")
    await expect(page.locator("#ring")).not_to_contain_text("x = 5")
    await page.get_by_role("button", name="Try three servers").click()
    await click_server(page, "n2")
    await expect(caption).to_contain_text("Not quite. n3 had the shortest timer, so it asked first.")
    await expect(page.get_by_role("button", name="n3, leader")).to_be_visible()  # the text has waited for the run
    await visit.reduce_motion(page)
    await page.get_by_role("button", name="Back").click()
    await expect(caption).to_contain_text("Click the server you think will ask first.")
    await page.keyboard.press("3")
    await expect(caption).to_contain_text("Correct! n3 had")
    await page.get_by_role("button", name="Write x = 5").click()
    await expect(caption).to_contain_text("click n3")
    await click_server(page, "n3")
    await expect(caption).to_contain_text(re.compile(r"n[12] took over after \d\.\d seconds, and x is still 5"))
    await page.reload()
    await page.get_by_role("button", name="Now you try").click()
    await click_server(page, "n2")
    await expect(caption).to_contain_text("Solved! n2 is down.")
    await expect(page.locator(".server.down")).to_have_count(2)
    await assert_accessible(page)
    await page.get_by_role("button", name="Start over").click()
    await expect(page.locator(".server.down")).to_have_count(1)
    await page.get_by_role("button", name="Menu").click()
    await page.get_by_role("link", name="Give a lecture").click()
    await expect(page.get_by_role("complementary", name="An election")).to_be_visible()
    assert "token=" in page.url


async def test_lesson_fits_on_small_screens(visit: Visit, address: str) -> None:
    page = await visit(address, dark=True)
    await visit.reduce_motion(page)
    caption = page.locator("#tour-text")
    await page.get_by_role("button", name="A write").click()
    await expect(caption).to_contain_text("A client wants to store a value.")
    await expect(page.locator("#logs")).to_be_hidden()  # until a text names the log
    await page.get_by_role("button", name="Conflict and repair").click()
    await expect(caption).to_contain_text("is the leader of five servers")
    while not (before := await caption.inner_text()).startswith("The one from the newer term"):
        await page.keyboard.press("PageDown")
        await expect(caption).not_to_have_text(before)
    await expect(page.locator("#rows del .write")).to_have_text("x=6")
    after = "term => getComputedStyle(term, '::before').content"
    assert "now term" in await page.locator("#rows del ~ small").evaluate(after)  # it is not the term of x=6
    for width, height in SCREENS:
        await page.set_viewport_size({"width": width, "height": height})
        await expect(page.locator("#rows td").last).to_be_in_viewport()
        assert await page.evaluate(MISPLACED) == [], width
        assert await page.evaluate(CUT_CELLS) == [], width
        await assert_fits(page)
    await assert_accessible(page)


@pytest.mark.parametrize("lesson", ["election", "split-vote", "conflict", "figure-8", "membership", "remove-dead-peer"])
async def test_paused_messages_are_not_covered(visit: Visit, address: str, lesson: str) -> None:
    """Step backward, which has no animation. Reduced motion would move every message to the middle of its link."""
    page = await visit(address.replace("#", f"?tour={lesson}#") + "&stop=0.99")
    progress = page.locator("#tour-progress")
    await expect(progress).to_contain_text(" of ")
    await page.evaluate(RECORD_CANVAS_TEXT)
    labels = []
    for stop in range(int((await progress.inner_text()).split()[0]) - 1, 0, -1):
        await page.keyboard.press("PageUp")
        await expect(progress).to_have_text(re.compile(f"^{stop} of"))
        labels += [(stop, *label) for label in await page.evaluate(MESSAGE_LABELS)]
    assert labels
    assert [label for label in labels if len(label) > 2] == []


async def test_question_offers_answers(visit: Visit, address: str) -> None:
    page = await visit(f"{address}&stop=2.1")
    await visit.reduce_motion(page)
    caption = page.locator("#tour-text")
    await expect(page.locator("#tour-next")).to_be_hidden()
    await page.get_by_role("button", name="Longest arc").click()
    await expect(caption).to_contain_text("Not quite. The one whose timer ran out first.")
    await page.get_by_role("button", name="Back").click()
    await page.get_by_role("button", name="Shortest arc").click()
    await expect(caption).to_contain_text("Correct! The one")


async def test_exiting_and_finishing_the_tour(visit: Visit, address: str) -> None:
    page = await visit(f"{address}&stop=5.1")
    await expect(page.locator("#what")).not_to_have_text("")
    await page.get_by_role("button", name="Exit the tour").click()
    await expect(page.get_by_role("complementary")).to_be_hidden()
    moment = await page.locator("#what").inner_text()
    await page.reload()
    await expect(page.locator("#what")).to_have_text(moment)  # the run stays
    await page.goto(f"{address}&stop=9.99")
    await page.get_by_role("button", name="Finish the tour").click()
    await expect(page.get_by_role("link", name="Play the part of a server")).to_be_visible()
    await assert_accessible(page)
    await page.goto(address.replace("#", "?tour=elections#"))
    await expect(page.get_by_role("heading", name="Unknown lesson “elections”")).to_be_visible()


async def test_lecture_works_with_presenter_keys(visit: Visit, address: str) -> None:
    """At 1280x720, even at 125% zoom, nothing is clipped and no text is smaller than 16 pixels."""
    page = await visit(address.replace("#", "?lecture=conflict#"))
    await visit.reduce_motion(page)
    caption = page.locator("#tour-text")
    await expect(caption).to_contain_text("is the leader of five servers")
    for key in ("PageDown", "ArrowRight", "Space", "ArrowDown") * 2:
        for width, height in ((1280, 720), (1024, 576)):
            await page.set_viewport_size({"width": width, "height": height})
            assert await page.evaluate(UNREADABLE) == []
        assert await page.evaluate(MISPLACED) == []
        before = await caption.inner_text()
        await page.keyboard.press(key)
        await expect(caption).not_to_have_text(before)
    await page.keyboard.press("b")
    await expect(page.locator("#ring")).to_be_hidden()
    await page.keyboard.press("Escape")
    await expect(page.locator("#bar")).to_be_visible()
    await page.keyboard.press("PageUp")  # the lecture continues
    await expect(caption).to_have_text(before)


async def test_presentation_mode_does_not_clip_index_ranges(visit: Visit, tmp_path: Path) -> None:
    path = tmp_path / "run.jsonl"
    scenario = parse("name: long\ncluster: {nodes: 5}\nsteps:\n  - until: {leader: one}\n  - put: 44\n", "long.yaml")
    run_traced(scenario, 1, lambda _: None, str(path))
    with PageServer(0, path) as server:
        page = await visit(server.url)
        await expect(page.locator("#facts .verdict")).to_be_visible()
        await page.keyboard.press("End")
        await page.keyboard.press("Shift+P")
        await expect(page.locator("#bar")).to_be_hidden()
        await expect(page.locator("#rows .many th").last).to_have_text(re.compile(r"\d … 3\d"))
        assert await page.evaluate(CUT_CELLS) == []
        await visit.leave()


async def test_wrong_decision_leads_to_data_loss(visit: Visit, address: str) -> None:
    page = await visit(address.replace("#", "?decide#"))
    await visit.reduce_motion(page)
    caption = page.locator("#tour-text")
    await expect(caption).to_contain_text("You are n2")
    await page.keyboard.press("PageDown")  # a decision is not skipped
    await page.get_by_role("button", name="Vote", exact=True).click()
    await expect(page.locator("#headline")).to_contain_text("Invariant violated: up-to-date votes")
    while "The value 5 is gone" not in (before := await caption.inner_text()):
        await page.keyboard.press("PageDown")
        await expect(caption).not_to_have_text(before)
    await assert_accessible(page)
    await page.get_by_role("button", name="Try again").click()
    await page.get_by_role("button", name="Reject").click()
    await expect(caption).to_contain_text("Correct! Your log is more up to date")
