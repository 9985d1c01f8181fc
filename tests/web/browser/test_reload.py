"""The web UI's server keeps a running cluster's history, so it survives a reload and reaches other browsers."""

import re

import pytest
from playwright.async_api import Page, expect

from raftsim.local_cluster.cluster import LocalCluster
from tests.web.browser import live
from tests.web.browser.visit import Visit

pytestmark = pytest.mark.live


async def story(page: Page, killed: str) -> list[str]:
    """The interesting events up to the kill, which is in the story."""
    await expect(page.locator("#told li", has_text=f"{killed} is down")).to_be_visible()
    await expect(page.get_by_role("button", name=f"{killed}, down")).to_be_visible()
    told = await page.locator("#told li span").all_inner_texts()
    return told[: 1 + next(place for place, text in enumerate(told) if text.startswith(f"{killed} is down"))]


async def test_event_history_survives_reload(visit: Visit, cluster: LocalCluster) -> None:
    with live.page(cluster) as address:
        page = await visit(address)
        leader = page.get_by_role("button", name=re.compile("n[123], leader"))
        await expect(leader).to_be_visible()
        cluster.isolate("n1")
        await expect(page.locator("#standing")).to_contain_text("n1")
        cluster.heal()
        await expect(page.locator("#standing")).not_to_contain_text("n1")
        await leader.click()
        await page.keyboard.press("x")
        done = page.locator("#done")
        await expect(done).to_have_text(re.compile("Killed n[123]"))
        killed = (await done.inner_text()).removeprefix("Killed ")[:2]
        before = await story(page, killed)
        assert len(before) > 4
        await page.reload()
        assert await story(page, killed) == before
        await expect(page.locator("#script")).to_contain_text("crash")  # the recorded actions
        second = await visit(address)
        assert await story(second, killed) == before
        await expect(second.locator("#script")).to_contain_text("crash")
        await visit.leave()
