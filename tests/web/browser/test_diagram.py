"""The cluster diagram: no text is covered by a message, a server or another text, or cut off at the edge."""

from pathlib import Path

import pytest
from playwright.async_api import expect

from raftsim import __version__
from raftsim.sim.world import World
from raftsim.trace.file import Header, TraceWriter
from raftsim.web.page_server import PageServer
from tests.web.browser.visit import Visit

# Writes the longest text into the label of each server. Returns what covers it, or cuts it off.
COVERED = """longest => {
  const ring = document.querySelector("#ring svg:last-of-type").getBoundingClientRect();
  const servers = [...document.querySelectorAll(".server")].map(server => {
    const label = server.querySelector(".label");
    label.querySelector(".role").textContent = longest;
    const box = server.querySelector(".shape").getBoundingClientRect();
    const middle = {x: box.x + box.width / 2, y: box.y + box.height / 2};
    // Firefox adds a wide margin for the outline of the letters to getBoundingClientRect().
    const [{x, y, width, height}, {a, d, e, f}] = [label.getBBox(), label.getScreenCTM()];
    const letters = new DOMRect(a * x + e, d * y + f, a * width, d * height);
    return {name: label.firstChild.textContent, label: letters, box, middle};
  });
  const meet = (one, other) =>
    one.left < other.right && other.left < one.right && one.top < other.bottom && other.top < one.bottom;
  const isOnLine = (box, from, to) => Array.from({length: 101}, (_, part) => part / 100).some(part => {
    const [x, y] = [from.x + part * (to.x - from.x), from.y + part * (to.y - from.y)];
    return x > box.left && x < box.right && y > box.top && y < box.bottom;
  });
  const found = [];
  for (const {name, label} of servers) {
    if (label.left < ring.left || label.right > ring.right || label.top < ring.top || label.bottom > ring.bottom)
      found.push(`${name} is cut off`);
    for (const other of servers) {
      if (meet(label, other.box)) found.push(`${name} is under the server ${other.name}`);
      if (name !== other.name && meet(label, other.label)) found.push(`${name} meets ${other.name}`);
      for (const third of servers)
        if (isOnLine(label, other.middle, third.middle)) found.push(`${name} is on ${other.name} - ${third.name}`);
    }
  }
  return found;
}"""


@pytest.mark.parametrize(
    ("count", "longest"),
    [(3, "2 pre-votes, needs 2"), (5, "2 pre-votes, needs 3"), (7, "3 pre-votes, needs 4"), (15, "14 votes")],
)
async def test_labels_do_not_overlap(visit: Visit, tmp_path: Path, count: int, longest: str) -> None:
    path = tmp_path / "run.jsonl"
    with TraceWriter(str(path), Header("none.yaml", "", 1, {}, __version__)) as trace:
        World(count, seed=1, observers=[trace]).run(2)
        trace.end("pass", "")
    with PageServer(0, path) as server:
        for width in (390, 1440):
            page = await visit(server.url, width=width)
            await expect(page.get_by_role("button", name="n1, ")).to_be_visible()
            assert await page.evaluate(COVERED, longest) == []
        await visit.leave()
