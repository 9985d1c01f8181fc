"""The web UI draws a fault that struck one request."""

import pytest
from playwright.async_api import expect

from raftsim.testing import simulate
from raftsim.web.page_server import PageServer
from tests.scenario.steps.test_intercept import LOST_RESPONSE, PUT, lose_a_response
from tests.web.browser.look import open_panels
from tests.web.browser.visit import Visit

# Records which canvas each text is drawn on. The timeline uses one that isn't part of the page.
RECORD_TEXTS = """{
  const { fillText } = CanvasRenderingContext2D.prototype;
  window.drawn = new Set();
  CanvasRenderingContext2D.prototype.fillText = function (text, ...rest) {
    window.drawn.add(`${this.canvas.closest("#ring") ? "diagram" : "timeline"}: ${text}`);
    fillText.call(this, text, ...rest);
  };
}"""


@pytest.fixture(scope="module")
def address(tmp_path_factory):
    path = tmp_path_factory.mktemp("request-faults") / "run.jsonl"
    simulate(lose_a_response, trace=path)
    with PageServer(0, path) as server:
        yield server.url


async def test_lost_response_is_drawn(visit: Visit, address: str) -> None:
    page = await visit(address)
    await page.add_init_script(RECORD_TEXTS)
    await page.reload()
    event = page.locator("#story li", has_text=f"{PUT} to n2")
    await expect(event).to_contain_text(LOST_RESPONSE)
    await page.locator("#story li", has_text="no response to PUT").click()
    await open_panels(page, "Messages")
    for text in (f"diagram: {PUT}", "diagram: lose-response", "timeline: lose-response"):
        await page.wait_for_function("(text) => window.drawn.has(text)", arg=text)
