"""Test search, interval statistics, and run comparison, using the keyboard."""

import asyncio
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.async_api import expect

from raftsim.scenario.language.load import load
from raftsim.scenario.record_replay import run_traced
from raftsim.web.page_server import PageServer
from tests.web.browser.look import assert_accessible, assert_fits, open_panels
from tests.web.browser.visit import Visit

FIGURE_8 = Path(__file__).parents[3] / "scenarios" / "figure-8.yaml"
# Sends the trace in small parts, and its end only after `ends` is set.
TRICKLE = """
const whole = window.fetch;
window.fetch = async (...asked) => {
  const answer = await whole(...asked);
  if (asked[0] !== "trace") return answer;
  const lines = (await answer.text()).split(/(?<=\\n)/);
  const body = new ReadableStream({
    async pull(stream) {
      do await new Promise((resume) => setTimeout(resume, 40));
      while (lines.length < 400 && !window.ends);
      stream.enqueue(new TextEncoder().encode(lines.splice(0, window.ends ? lines.length : 50).join("")));
      if (!lines.length) stream.close();
    },
  });
  return new Response(body);
};
"""


@pytest.fixture(scope="module")
def address(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    folder = tmp_path_factory.mktemp("finding")
    for seed in (1, 2):
        run_traced(load(str(FIGURE_8)), seed, lambda _: None, str(folder / f"{seed}.jsonl"))
    with PageServer(0, folder / "1.jsonl", other=folder / "2.jsonl") as server:
        yield server.url


@pytest.fixture
def alone(address: str) -> str:
    """Return the same URL without the second run."""
    return address.removesuffix("&other")


async def test_events_panel_lists_search_results(visit: Visit, alone: str) -> None:
    page = await visit(f"{alone}#event=1", width=360, dark=True)
    await expect(page.locator("#player")).to_have_attribute("data-event", "1")
    await page.keyboard.press("/")
    field, found, what = page.get_by_role("searchbox"), page.locator("#found"), page.locator("#what")
    await expect(field).to_be_focused()
    await page.keyboard.type("kind:nonsense")
    await expect(found).to_contain_text("Unknown kind “nonsense”. Choose from write, synced, role,")
    await assert_accessible(page)
    await field.fill('kind:role "is the leader"')
    await expect(found).to_have_text("4 events")
    await assert_accessible(page)
    await assert_fits(page)
    for key, sentence in (
        ("Enter", "n1 is the leader in term 1"),
        ("Enter", "n5 is the leader in term 2"),
        ("Shift+Enter", "n1 is the leader in term 1"),
        ("Shift+Enter", "n5 is the leader in term 4"),
    ):
        await page.keyboard.press(key)
        await expect(what).to_have_text(sentence)
    await page.reload()  # the URL keeps it
    await expect(found).to_have_text("4 events")
    await page.keyboard.press("n")
    await expect(what).to_have_text("n1 is the leader in term 1")
    await expect(page.locator("#told button")).to_have_count(4)
    await page.keyboard.press("/")
    await page.keyboard.press("Escape")
    await expect(page.locator("#told button")).not_to_have_count(4)


async def test_url_keeps_the_visible_width(visit: Visit, alone: str) -> None:
    page = await visit(f"{alone}#event=400")
    await expect(page.locator("#player")).to_have_attribute("data-event", "400")
    await page.keyboard.press("-")
    assert "width=56.0" in page.url
    await page.reload()
    await expect(page.locator("#player")).to_have_attribute("data-event", "400")
    await page.keyboard.press("-")
    assert "width=78.4" in page.url


async def test_time_without_a_leader_and_lost_messages(visit: Visit, alone: str) -> None:
    page = await visit(f"{alone}#event=400")
    judges = page.locator("#verdict")
    await expect(judges).to_contain_text("No leader for 574 ms.")
    await expect(judges).to_contain_text("Lost: 18 messages (dropped manually), 14 messages (the receiver is down")
    await page.keyboard.press("Shift+ArrowLeft")
    await expect(judges).to_contain_text("No leader for 474 ms.")
    await page.keyboard.press("Shift+ArrowRight")
    await expect(judges).to_contain_text("No leader for 574 ms.")


async def test_invariant_holds_once_there_is_something_to_check(visit: Visit, alone: str) -> None:
    page = await visit(f"{alone}#event=1")
    judges = page.locator("#invariants li")
    elections, snapshots = judges.filter(has_text="election safety"), judges.filter(has_text="equal snapshots")
    for key, said in (
        ("Home", re.compile("^○election safety not applicable until [0-9.]+ ms")),
        ("End", re.compile("^●holds: election safety at most")),
        ("Home", re.compile("^○election safety not applicable until")),
    ):
        await page.keyboard.press(key)
        await expect(elections).to_have_text(said)
        await expect(snapshots).to_have_text(re.compile("^○equal snapshots not applicablesnapshots"))


async def test_clicking_an_entry_finds_its_events(visit: Visit, alone: str) -> None:
    page = await visit(f"{alone}#event=400")
    await open_panels(page, "Logs")
    index, told = page.get_by_role("button", name="2", exact=True), page.locator("#told button")
    await index.press("Enter")
    await expect(index).to_be_focused()
    await expect(index).to_have_attribute("aria-pressed", "true")
    await expect(page.get_by_role("searchbox")).to_have_value("entry:2")
    await expect(told.first).to_contain_text("n1 writes to disk: entry 2 (term 1): a new leader's empty entry")
    for what in ("n1 sends n2 entry 2", "n2 receives entry 2", "applies entry 2"):
        await expect(told.filter(has_text=what).first).to_be_attached()
    await assert_accessible(page)
    await page.locator("#rows tr", has=index).locator("td").first.click()
    await expect(page.get_by_role("searchbox")).to_have_value("")


async def test_interval_statistics(visit: Visit, alone: str) -> None:
    page = await visit(f"{alone}#event=20")
    await expect(page.locator("#player")).to_have_attribute("data-event", "20")
    await page.keyboard.press("s")
    await expect(page.get_by_role("heading", name="Statistics")).to_be_focused()
    await assert_accessible(page)
    figures = page.locator("#figures")
    for label, seconds in (("From", "0"), ("To", "8.05")):  # 8.05 * 1000 is above 8050
        await page.get_by_label(f"{label}, in seconds").press("ControlOrMeta+a")  # in Firefox, `fill` appends
        await page.keyboard.type(seconds)
    await page.keyboard.press("Enter")
    await expect(page).to_have_url(re.compile(r"span=0-8\.05$"))
    await expect(figures).to_contain_text("Elections4No leader")
    await page.locator("#diagram").scroll_into_view_if_needed()
    diagram = await page.locator("#diagram").bounding_box()
    assert diagram is not None
    await page.keyboard.down("Shift")
    await page.mouse.move(diagram["x"] + 100, diagram["y"] + 50)
    await page.mouse.down()
    await page.mouse.move(diagram["x"] + 110, diagram["y"] + 50)
    await page.mouse.up()
    await page.keyboard.up("Shift")
    await expect(figures).to_contain_text("Elections0No leader")
    await page.reload()  # the URL keeps it
    await expect(figures).to_contain_text("Elections0No leader")
    await page.keyboard.press("s")
    await expect(figures).to_be_hidden()


async def test_bookmarks(visit: Visit, alone: str) -> None:
    page = await visit(f"{alone}#event=20", width=360, dark=True)
    player, notes = page.locator("#player"), page.locator("#notes")
    await expect(player).to_have_attribute("data-event", "20")
    await expect(page.locator("#facts .verdict")).to_be_attached()  # the trace is read completely
    await page.keyboard.press("k")
    await page.keyboard.type("why, n1?")
    await assert_accessible(page)
    submit = "form => { form.requestSubmit(); return document.activeElement.id; }"
    assert await page.locator("#noting").evaluate(submit) != "word"  # it would take the next key
    await page.keyboard.press("End")
    await page.keyboard.press("k")
    await page.keyboard.press("Enter")
    await expect(notes.get_by_role("button")).to_have_count(2)
    await assert_accessible(page)
    await assert_fits(page)
    await page.reload()  # the URL keeps them
    await expect(notes.get_by_role("button")).to_have_count(2)
    await page.keyboard.press("Shift+J")
    await expect(player).to_have_attribute("data-event", "20")
    await page.keyboard.press("j")
    await expect(player).not_to_have_attribute("data-event", "20")
    await page.keyboard.press("k")
    await expect(notes).to_have_text("⚑ why, n1?")


async def test_bookmarking_while_the_trace_loads(visit: Visit, alone: str) -> None:
    page = await visit(f"{alone}#event=20")
    await page.add_init_script(TRICKLE)
    await page.reload()
    await expect(page.locator("#player")).to_have_attribute("data-event", "20")
    await page.keyboard.press("k")
    await page.evaluate("ends = true")
    await expect(page.locator("#facts .verdict")).to_have_text("pass")
    await page.keyboard.press("Enter")
    await expect(page.locator("#notes").get_by_role("button")).to_have_text("⚑ 51 ms")
    await page.close()  # with its script


async def test_comparing_two_runs(visit: Visit, address: str) -> None:
    page = await visit(address, width=360)
    said, clock = page.locator("#pair-text"), page.locator("#clock")
    await expect(said).to_contain_text("A: figure-8, seed 1. B: figure-8, seed 2.")
    event, what = page.locator("#pair-events li").first, page.locator("#what")
    async with asyncio.timeout(180):  # the web UI may still be seeking to its initial position
        while await what.inner_text() not in await event.inner_text():  # noqa: ASYNC110 - there is no event to wait for
            await asyncio.sleep(0.05)
    await assert_accessible(page)
    await assert_fits(page)
    time = await clock.inner_text()
    await page.keyboard.press("d")
    await expect(page.locator("#facts")).to_contain_text("seed 2")
    assert await clock.inner_text() == time
    await page.get_by_role("button", name="Show A").click()
    await expect(page.locator("#facts")).to_contain_text("seed 1")
    await page.get_by_role("button", name="Stop comparing").click()
    await page.keyboard.press("d")
    await expect(said).to_contain_text("To compare this run with another,")
    await assert_accessible(page)
