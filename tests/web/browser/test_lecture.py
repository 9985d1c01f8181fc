"""All lectures in one file, which plays from the disk, with the keys of a presenter alone."""

import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest
from playwright.async_api import expect

from raftsim.scenario.library import groups
from tests.web.browser.look import assert_accessible
from tests.web.browser.visit import Visit

MAX_BYTES = 2_000_000
# The centers of the servers, and whether the logs and the text fit.
SEEN = """async () => {
  await new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)));  // the page is drawn
  const middles = [...document.querySelectorAll(".server .shape")].map(shape => {
    const {x, y, width, height} = shape.getBoundingClientRect();
    return [Math.round(x + width / 2), Math.round(y + height / 2)];
  });
  const rows = document.getElementById("rows");
  const card = document.getElementById("tour").getBoundingClientRect();
  const digits = parseFloat(getComputedStyle(rows.querySelector("table")).fontSize);
  return {middles, fits: rows.scrollHeight <= rows.clientHeight + 1 && card.bottom <= innerHeight, digits};
}"""


@pytest.fixture(scope="module")
def file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("lecture") / "raft.html"
    command = [sys.executable, "-m", "raftsim", "run", "lectures", f"-report={path}"]
    output = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    assert output.count("(seed 5, ") == len(groups()["lectures"])  # each showing has the same arcs
    assert path.stat().st_size < MAX_BYTES
    return path


@pytest.mark.parametrize(("width", "height"), [(1920, 1080), (1024, 768)])
async def test_every_slide_is_readable(visit: Visit, file: Path, width: int, height: int) -> None:
    """The digits of the logs are readable at a third of the size, and no caption moves the servers."""
    page = await visit(file, width=width)
    await visit.reduce_motion(page)
    await page.set_viewport_size({"width": width, "height": height})
    title, text = page.locator("#tour-title"), page.locator("#tour-text")
    await expect(text).not_to_be_empty()
    places: dict[tuple[str, int], list[list[int]]] = {}
    scenes: set[str] = set()
    while True:
        scene, stop = await title.inner_text(), await text.inner_text()
        seen = await page.evaluate(SEEN)
        assert seen["fits"], stop
        assert seen["digits"] >= 24, stop  # 8 pixels at a third of the size
        assert places.setdefault((scene, len(seen["middles"])), seen["middles"]) == seen["middles"], stop
        if scene not in scenes:
            scenes.add(scene)
            await assert_accessible(page)
        if await page.locator("#tour-next").is_hidden():
            break
        await page.keyboard.press("PageDown")
        await expect(text).not_to_have_text(stop)
    await page.keyboard.press("PageDown")  # the last stop stays
    assert len(scenes) == len(groups()["lectures"])
    await page.keyboard.press(".")
    await expect(page.locator("#ring")).to_be_hidden()
    await page.keyboard.press(".")
    await expect(page.locator("#ring")).to_be_visible()
    await expect(text).to_have_text(stop)
    await page.keyboard.press("PageUp")
    await expect(text).not_to_have_text(stop)
    before = await text.inner_text()
    await page.reload()
    await expect(text).to_have_text(before)


async def test_notes_and_slides(visit: Visit, file: Path, tmp_path: Path) -> None:
    page = await visit(file)
    await expect(page.locator("#tour-text")).to_contain_text("Three servers have just started")
    async with page.expect_popup() as opened:
        await page.get_by_role("button", name="Notes").click()
    notes = await opened.value
    await expect(notes.get_by_role("timer")).to_contain_text("0:0")
    await expect(notes.locator("body")).to_contain_text("Next: Which server will ask for votes first?")
    await page.get_by_role("button", name="Notes").click()  # only shows the same window again
    await notes.keyboard.press("PageDown")
    await expect(page.locator("#tour-text")).to_have_text("Which server will ask for votes first?")
    await expect(notes.locator("body")).to_contain_text("The shortest one wins.")
    async with page.expect_download() as saved:
        await page.keyboard.press("s")
    await (await saved.value).save_as(tmp_path / "slide.svg")
    picture = ET.parse(tmp_path / "slide.svg")
    assert "n1" in [element.text for element in picture.iter("{http://www.w3.org/2000/svg}text")]
