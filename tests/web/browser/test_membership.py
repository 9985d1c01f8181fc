"""Test how the web UI shows a peer removal that commits, is refused, or rolls back, on live and simulated servers.

Set WEB_UI_SCREENSHOTS to a directory to save a picture of each result.
"""

import asyncio
import os
import re
from collections.abc import AsyncIterator, Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import aiohttp
import pytest
import pytest_asyncio
from playwright.async_api import Page, expect

from raftsim.cli.page.demo_page import serve_simulated_page
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.web.cluster_control import StepRunner
from tests.scenario.interactive.serving import remembered
from tests.web.browser.labels import label_problems
from tests.web.browser.live import controls, running
from tests.web.browser.look import assert_accessible, open_panels
from tests.web.browser.visit import Visit

# Records what's on the screen during slow motion, which may be over before the test looks.
WATCH_SLOW_MOTION = """() => new MutationObserver(() => {
  if (document.querySelector("#pace").textContent.includes("slow motion: membership change"))
    document.body.dataset.slowed ??= document.querySelector("#membership").textContent;
}).observe(document.querySelector("#player"), {subtree: true, childList: true, characterData: true})"""


@dataclass
class Servers:
    """Three servers, and the web UI that shows them."""

    kind: str
    page_url: str
    runner: StepRunner
    address: Callable[[str], str]

    async def do(self, **step: Any) -> None:
        await asyncio.wrap_future(self.runner.do(step))

    async def get(self, name: str, path: str) -> Any:
        async with aiohttp.request("GET", f"http://{self.address(name)}{path}", raise_for_status=True) as response:
            return await response.json()

    async def remove(self, name: str, *, via: str) -> tuple[str, int]:
        """Remove a peer with the operator API, and return the request's path and the response's status."""
        path = f"/v1/operator/raft/peer?id={(await self.get(name, '/v1/raftsim/status'))['id']}"
        async with aiohttp.request("DELETE", f"http://{self.address(via)}{path}") as response:
            return path, response.status

    async def photograph(self, page: Page, result: str) -> None:
        if directory := os.environ.get("WEB_UI_SCREENSHOTS"):
            await expect(page.locator("#now")).to_have_attribute("aria-pressed", "true")
            await page.screenshot(path=Path(directory) / f"{self.kind}-{result}.png")


@pytest.fixture(params=["simulated", pytest.param("live", marks=pytest.mark.live)])
def servers(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Servers]:
    if request.param == "simulated":
        with remembered() as (history, ports), serve_simulated_page(history) as url:
            yield Servers(request.param, url, history, ports.address)
        return
    with (
        running(tmp_path, ClusterSpec(3, 0, 0, faults=True)) as cluster,
        controls(cluster) as (url, runner),
    ):
        yield Servers(request.param, url, runner, lambda name: cluster.nodes[name].plan.http_address)


@pytest_asyncio.fixture(loop_scope="session")
async def page(visit: Visit, servers: Servers) -> AsyncIterator[Page]:
    """The web UI, once n2 is the leader and every server has applied a write."""
    page = await visit(servers.page_url)
    await expect(page.get_by_role("button", name=re.compile(r"^n\d, leader"))).to_be_visible()
    await servers.do(transfer="n2")
    await page.get_by_role("button", name="Write").click()
    await open_panels(page, "Logs")
    await expect(page.locator("#rows .applied .command")).to_have_count(3)
    await expect(page.locator("#now")).to_have_attribute("aria-pressed", "true")
    await page.evaluate(WATCH_SLOW_MOTION)
    yield page
    await visit.leave()


async def select_and_compare_with_api(page: Page, servers: Servers, name: str) -> None:
    await page.keyboard.press(name[1])
    view = page.locator("#configuration")
    configuration = await servers.get(name, "/v1/operator/raft/configuration?stale")
    commit = (await servers.get(name, "/v1/raftsim/status"))["commit_index"]
    await expect(view).to_contain_text(
        f"{name}'s view: configuration index {configuration['Index']}, commit index {commit}"
    )
    addresses = await view.locator("li").evaluate_all("peers => peers.map((peer) => peer.title)")
    assert addresses == [peer["Address"] for peer in configuration["Servers"]]


async def test_removal_commits(page: Page, servers: Servers) -> None:
    await servers.do(isolate="n1")
    await page.keyboard.press("1")
    await expect(page.get_by_role("button", name="Heal all links")).to_be_visible()  # This moves the other buttons.
    await page.get_by_role("button", name="Remove peer").click()
    await expect(page.locator("#change-response")).to_contain_text("200 OK")
    await expect(page.locator("body")).to_have_attribute("data-slowed", re.compile("Who has entry"))
    await expect(page.locator("#change-request")).to_contain_text("DELETE /v1/operator/raft/peer?id=")
    await expect(page.locator(".copies li")).to_contain_text(["n1 didn't have it", "n2 had it", "n3 had it"])
    await expect(page.locator("#change-result")).to_contain_text("Quorum is now 2 of 2 (was 2 of 3)")
    await expect(page.locator("#rows .committed .change")).to_have_text(["remove n1"] * 2)
    await expect(page.locator("#told")).to_contain_text("n2 commits “remove n1”")
    await expect(page.locator('[data-name="n1"] .role')).to_have_text("removed")

    await select_and_compare_with_api(page, servers, "n3")
    await expect(page.locator("#configuration .warning")).to_be_empty()
    await select_and_compare_with_api(page, servers, "n1")
    await expect(page.locator("#configuration .warning")).to_contain_text("n1 is missing “remove n1”")
    await servers.photograph(page, "commit")

    await page.get_by_role("button", name="2. Replication").click()
    await expect(page.locator("#change-result")).to_contain_text("Not yet")
    await expect(page.locator(".copies .saved")).to_have_count(0)
    await expect(page.locator("#configuration .warning")).to_be_empty()
    await page.locator("#change-replay").click()
    await expect(page.locator("#now")).to_have_attribute("aria-pressed", "true")
    await page.get_by_role("button", name="Close the membership change").click()
    await expect(page.locator("#membership")).to_be_hidden()


async def test_suggested_actions_lead_through_a_removal(page: Page) -> None:
    await page.get_by_role("navigation").get_by_role("button", name="Logs").click()  # back to the first screen
    await page.set_viewport_size({"width": 1366, "height": 768})
    highlighted = page.locator("#actions .next")
    await expect(highlighted).to_have_text(["Kill the leader"])
    await highlighted.click()
    await expect(highlighted).to_have_text(["Start n2"])
    await page.get_by_role("button", name="Remove n2").click()
    await expect(page.locator("#change-response")).to_contain_text("200 OK")
    await expect(highlighted).to_have_text(["Add a voter"])  # killing one of two voters would end the quorum
    await expect(page.locator("#now")).to_have_attribute("aria-pressed", "true")
    await expect(page.locator("#membership")).to_be_in_viewport(ratio=1)
    events = page.locator("#told .in-change")
    await expect(events).to_contain_text(["request to remove n2", "proposes", "commits", "responds"])
    for width, height in ((1366, 768), (390, 844)):
        await page.set_viewport_size({"width": width, "height": height})
        for event in await events.all():
            await expect(event).to_be_in_viewport(ratio=0.95)
        await expect(highlighted).to_be_in_viewport(ratio=1)
    await highlighted.click()
    await expect(highlighted).to_have_text(["Kill the leader"])


async def test_removal_is_refused(page: Page, servers: Servers) -> None:
    await servers.do(crash="n3")
    path, status = await servers.remove("n1", via="n2")
    await expect(page.locator("#change-response")).to_contain_text(f"{status} error")
    await expect(page.locator("#change-response")).to_contain_text("no response from n3")
    await expect(page.locator("#change-request")).to_contain_text(f"DELETE {path}")
    await expect(page.locator("#change-result .status")).to_have_text("Refused")
    await expect(page.locator("#rows .change, .copies, #ring .removed")).to_have_count(0)
    await servers.photograph(page, "refusal")


async def test_removal_rolls_back(page: Page, servers: Servers) -> None:
    """n3 confirms the new quorum, but then can't save the entry."""
    await servers.do(disk={"node": "n3", "stall": "forever"})
    _, status = await servers.remove("n1", via="n1")
    await expect(page.locator("#change-response")).to_contain_text(f"{status} error")
    await expect(page.locator("#change-response")).to_contain_text("had no quorum without n3")
    await expect(page.locator("#change-request")).to_contain_text("forwarded it to the leader, n2")
    await expect(page.locator("#change-result .status")).to_have_text("Rolled back")
    await expect(page.locator("#change-copies .total")).to_contain_text(["1 of 2 voters", "2 of 3 voters"])
    await expect(page.locator("#rows td:nth-of-type(2) .change")).to_have_text(["remove n1", "roll back"])
    await expect(page.locator("#told")).not_to_contain_text("commits “remove n1”")
    await expect(page.locator("#ring .removed")).to_have_count(0)
    await servers.photograph(page, "rollback")


@pytest.mark.parametrize("servers", ["simulated"], indirect=True)
async def test_change_is_accessible_and_fits_every_window(page: Page, servers: Servers) -> None:
    await servers.do(crash="n1")
    await servers.do(remove="n1")
    await expect(page.locator("#change-response")).to_contain_text("200 OK")
    await expect(page.locator("#now")).to_have_attribute("aria-pressed", "true")
    await page.get_by_role("button", name="4. Response").click()
    await page.keyboard.press("1")
    await expect(page.locator("#configuration")).to_contain_text("down")
    await expect(page.locator("#membership")).to_be_in_viewport(ratio=1)
    await assert_accessible(page)
    assert await label_problems(page) == []


@pytest.mark.parametrize("servers", ["simulated"], indirect=True)
async def test_space_bar_pauses_after_a_click_and_activates_a_keyboard_focus(page: Page) -> None:
    play = page.locator("#play")
    await open_panels(page, "Messages")
    await page.keyboard.press("1")
    kill = page.get_by_role("button", name="Kill", exact=True)
    for control in (kill, page.get_by_text("More actions"), page.get_by_text("Heartbeats", exact=True)):
        await control.click()
        for is_playing in ("false", "true"):
            await page.keyboard.press("Space")
            await expect(play).to_have_attribute("aria-pressed", is_playing)
    await expect(page.locator("#done")).to_have_text("Killed n1.")
    await page.get_by_role("button", name="Restart", exact=True).press("Space")
    await expect(page.locator("#done")).to_have_text("Restarted n1.")
    await expect(kill).to_be_focused()


@pytest.mark.parametrize("servers", ["simulated"], indirect=True)
async def test_click_on_a_label_focuses_its_server(page):
    await page.locator('[data-name="n2"] .name').click()
    server = page.get_by_role("group", name="Cluster diagram").get_by_role("button", name="n2, ")
    await expect(server).to_have_attribute("aria-pressed", "true")
    await expect(server).to_be_focused()


@pytest.mark.parametrize("servers", ["simulated"], indirect=True)
async def test_remove_button_reports_a_rollback(page: Page, servers: Servers) -> None:
    await servers.do(disk={"node": "n3", "stall": "forever"})
    await page.keyboard.press("1")
    await page.get_by_role("button", name="Remove peer").click()
    await expect(page.locator("#done")).to_contain_text("rolled back")
