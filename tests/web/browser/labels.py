"""Finds labels that are clipped or overlapped, in HTML, in SVG, and on a canvas."""

from playwright.async_api import Page

from tests.web.browser.look import open_panels

SIZES = ((390, 844), (1024, 768), (1440, 900), (1920, 1080))
# Records the box of each text that's drawn on a canvas, until the canvas is cleared.
RECORD_CANVAS_TEXT = """() => {
  const prototype = CanvasRenderingContext2D.prototype;
  if (prototype.isRecorded) return;
  const {fillText, clearRect} = prototype;
  prototype.isRecorded = true;
  prototype.clearRect = function (...area) {
    this.canvas.texts = [];
    clearRect.apply(this, area);
  };
  prototype.fillText = function (text, x, y) {
    const [size, matrix] = [this.measureText(text), this.getTransform()];
    const from = matrix.transformPoint({x: x - size.actualBoundingBoxLeft, y: y - size.actualBoundingBoxAscent});
    const to = matrix.transformPoint({x: x + size.actualBoundingBoxRight, y: y + size.actualBoundingBoxDescent});
    const isMessage = this.canvas.id !== "diagram" && this.font.includes(" 10px");
    this.canvas.texts?.push({text, isMessage, x: from.x, y: from.y, width: to.x - from.x, height: to.y - from.y});
    fillText.call(this, text, x, y);
  };
}"""
_PROBLEMS = """async () => {
  for (let frame = 0; frame < 3; frame++) await new Promise(requestAnimationFrame);
  const found = [];
  const within = (a, b) =>
    a.left >= b.left - 1 && a.right <= b.right + 1 && a.top >= b.top - 1 && a.bottom <= b.bottom + 1;
  const meet = (a, b) => a.left < b.right - 1 && b.left < a.right - 1 && a.top < b.bottom - 1 && b.top < a.bottom - 1;
  const labels = [];
  const add = (text, box, frame) => within(box, frame) ? labels.push({text, box}) : found.push(`${text} is clipped`);

  for (const canvas of document.querySelectorAll("#ring canvas, #diagram")) {
    const frame = canvas.getBoundingClientRect();
    for (const {text, isMessage, x, y, width, height} of canvas.checkVisibility() ? canvas.texts : []) {
      if (!isMessage) add(text, new DOMRect(frame.x + x, frame.y + y, width, height), frame);  // messages may pass
    }
  }
  const ring = document.querySelector("#ring svg:last-of-type");
  for (const text of ring.querySelectorAll(".label text, .badge text")) {
    const [{x, y, width, height}, {a, d, e, f}] = [text.getBBox(), text.getScreenCTM()];
    const letters = new DOMRect(a * x + e, d * (y + 0.15 * height) + f, a * width, 0.7 * d * height);
    if (width) add(text.textContent, letters, ring.getBoundingClientRect());
  }
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const {parentElement: element, data} = texts.currentNode;
    const panel = element.closest(".panel, .top, #bar, .tabs, .alarm");
    if (!data.trim() || !panel || !element.checkVisibility() || element.closest("svg, .sr, .twin, option")) continue;
    if (element.scrollWidth > element.clientWidth + 1 && element.clientWidth) {
      const isMarked = getComputedStyle(element).textOverflow === "ellipsis" && element.title;
      if (!isMarked) found.push(`${data} doesn't fit`);
      continue;
    }
    if (element.closest(".scroll")) continue;
    const range = document.createRange();
    range.selectNode(texts.currentNode);
    for (const line of range.getClientRects()) add(data, line, panel.getBoundingClientRect());
  }
  for (const [index, one] of labels.entries())
    for (const other of labels.slice(index + 1))
      if (meet(one.box, other.box)) found.push(`${one.text} overlaps ${other.text}`);
  return found;
}"""


async def label_problems(page: Page) -> list[str]:
    """Resize the window to each common size, and return the labels that can't be read in full.

    Text with an ellipsis and a tooltip is treated as readable, and so is text that the user can scroll to.
    """
    await page.evaluate(RECORD_CANVAS_TEXT)
    problems = []
    for width, height in SIZES:
        await page.set_viewport_size({"width": width, "height": height})
        await page.evaluate("() => new Promise(requestAnimationFrame)")  # the tabs follow the new width
        for panel in ("Logs", "Messages"):
            await open_panels(page, panel)
            problems += [f"{width}x{height}: {problem}" for problem in await page.evaluate(_PROBLEMS)]
        if await page.evaluate("document.documentElement.scrollWidth") > width:
            problems.append(f"{width}x{height}: the page scrolls sideways")
    return problems
