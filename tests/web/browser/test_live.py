"""Test the web UI with a live cluster: events appear immediately, and you can view history while it runs."""

import re
from collections.abc import Iterator

import pytest
from playwright.async_api import expect

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.merged_events import MergedEvents
from raftsim.trace.file import Header
from raftsim.web.page_server import PageServer
from tests.web.browser.look import assert_accessible, open_panels
from tests.web.browser.visit import Visit

pytestmark = pytest.mark.live
# Counts the tones that the web UI plays from now on.
COUNT_TONES = """() => {
  const make = AudioContext.prototype.createOscillator;
  AudioContext.prototype.createOscillator = function () {
    document.body.dataset.tones = Number(document.body.dataset.tones ?? 0) + 1;
    return make.call(this);
  };
}"""


@pytest.fixture(scope="module")
def address(cluster: LocalCluster) -> Iterator[str]:
    with MergedEvents(cluster) as events, PageServer(0, feed=events.follow) as server:
        yield server.url


async def test_leader_kill_and_restart(visit: Visit, cluster: LocalCluster, address: str) -> None:
    page = await visit(address)
    clock, live = page.locator("#clock"), page.get_by_role("button", name="Live")
    await expect(clock).to_have_text("now")
    await expect(page.get_by_role("button", name=re.compile("n[123], leader"))).to_be_visible()
    await page.evaluate(COUNT_TONES)
    await open_panels(page, "Checks")
    await page.get_by_label("sound").check()
    await expect(page.locator("body")).to_have_attribute("data-tones", "1")  # the checkbox plays an example
    killed = cluster.kill("leader")
    await expect(page.locator("body")).to_have_attribute("data-tones", "2")
    await expect(page.get_by_role("button", name=f"{killed}, down")).to_be_visible()
    await expect(page.get_by_role("button", name=re.compile("n[123], leader"))).to_be_visible()
    await assert_accessible(page)

    await page.locator("#told").get_by_role("button", name=f"{killed} is down").click()  # in the event list
    await expect(clock).to_have_text(re.compile("\u2212\\d+\\.\\d s"))
    await expect(page.locator("#what")).to_contain_text(f"{killed} is down")
    cluster.restart(killed)  # the cluster keeps running
    await expect(page.get_by_role("button", name=f"{killed} starts").nth(1)).to_be_visible()  # a second time
    await expect(page.get_by_role("button", name=f"{killed}, down")).to_be_visible()
    await page.keyboard.press("l")
    await expect(clock).to_have_text("now")
    await expect(live).to_have_attribute("aria-pressed", "true")
    await expect(page.get_by_role("button", name=f"{killed}, follower")).to_be_visible()


async def test_paused_server(visit: Visit, cluster: LocalCluster, address: str) -> None:
    page = await visit(address)
    await expect(page.get_by_role("button", name=re.compile("n[123], leader"))).to_be_visible()
    paused = cluster.pause("n2")
    await expect(page.get_by_role("button", name=re.compile(f"{paused}, .*paused"))).to_be_visible()
    cluster.resume("n2")
    await expect(page.get_by_role("button", name=re.compile(f"{paused}, .*paused"))).not_to_be_visible()


async def test_history_stays_visible_after_the_cluster_exits(visit: Visit) -> None:
    header = Header("", "", 0, {"n1": "a"}, "").line()
    event = '{"time":0.5,"seq":1,"node":"n1","kind":"pause","cause":null,"fields":null}'
    with PageServer(0, feed=lambda: (lines for lines in [[header, event]])) as server:
        page = await visit(server.url)
        await expect(page.locator("#headline")).to_contain_text(
            "Disconnected from the cluster; its history is still available"
        )
        await expect(page.locator("#what")).to_have_text("n1 is paused")
        await visit.leave()


async def test_lost_connection_is_reported(visit: Visit) -> None:
    feed = [['{"schema":"raftsim.trace/2","version":"","file":"","scenario":"","seed":0,"servers":{},"mutant":""}']]
    with PageServer(0, feed=lambda: (lines for lines in feed)) as server:
        page = await visit(server.url)
        await expect(page.get_by_role("heading", name="Lost connection to the cluster")).to_be_visible()
        await visit.leave()
