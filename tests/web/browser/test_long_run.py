"""Test long runs: loading one part at a time, seeking with the slider, and loading the full run on request."""

import re
from pathlib import Path

import pytest
from playwright.async_api import expect

from raftsim.scenario.language.load import load
from raftsim.scenario.record_replay import run_traced
from raftsim.trace import trace_parts
from raftsim.web.page_server import PageServer
from tests.web.browser.look import assert_accessible, assert_fits
from tests.web.browser.visit import Visit

SCENARIO = Path(__file__).parents[3] / "scenarios" / "leader-isolated.yaml"
# Presses Home and reports whether the web UI is at the start, which requires the full run to be loaded.
HOME = """() => {
  document.body.dispatchEvent(new KeyboardEvent("keydown", {key: "Home", bubbles: true}));
  return document.querySelector("#player").dataset.event === "0";
}"""


@pytest.fixture
def trace(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A trace of more than 2,000 events, in parts of 1,000."""
    monkeypatch.setattr(trace_parts, "LONG_EVENTS", 100)
    monkeypatch.setattr(trace_parts, "PART_EVENTS", 1000)
    path = tmp_path / "run.jsonl.gz"
    run_traced(load(str(SCENARIO)), 7, lambda _: None, str(path))
    return path


async def test_seeking_in_a_long_run(visit: Visit, trace: Path) -> None:
    with PageServer(0, trace) as server:
        page = await visit(server.url)
        player, slider = page.locator("#player"), page.get_by_label("Position in the full run")
        await expect(page.get_by_role("button", name="n1, leader")).to_be_visible()  # the first election
        await slider.fill("2000")
        await expect(player).to_have_attribute("data-event", "2000")
        await expect(page.get_by_role("button", name="n4, leader")).to_be_visible()  # elected in an earlier part
        await expect(page).to_have_url(re.compile("event=2000"))
        await assert_accessible(page)
        await page.get_by_role("button", name="Menu").click()
        await page.get_by_role("button", name="Compare").click()
        await expect(page.locator("#pair-text")).to_contain_text("Load the full run to compare it.")
        await page.reload()
        await expect(player).to_have_attribute("data-event", "2000")
        await page.set_viewport_size({"width": 360, "height": 800})
        await assert_fits(page)
        await page.get_by_role("button", name="Load the full run").click()
        await expect(slider).to_have_count(0)
        await expect(player).to_have_attribute("data-event", "2000")
        await page.wait_for_function(HOME)
        await visit.leave()


async def test_playback_continues_with_the_next_part(visit: Visit, trace: Path) -> None:
    with PageServer(0, trace) as server:
        page = await visit(f"{server.url}#event=1")
        await expect(page.locator("#player")).to_have_attribute("data-event", "1")
        await page.keyboard.press("End")
        await expect(page.locator("#player")).to_have_attribute("data-event", "2000")
        await page.keyboard.press("ArrowLeft")
        await page.keyboard.press(" ")
        await expect(page.locator("#player")).to_have_attribute("data-event", re.compile("^2[0-9]*[1-9]$"))
        await visit.leave()
