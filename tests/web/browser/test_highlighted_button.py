"""Pressing only the highlighted button brings a broken local cluster back to health.

Set BROKEN_CLUSTERS to a range of seeds, such as 1000..1029, to try other clusters. Set WEB_UI_SCREENSHOTS to a
directory to save pictures of a broken and a healthy cluster.
"""

import asyncio
import os
import re
import signal
from contextlib import contextmanager
from pathlib import Path

import pytest
from playwright.async_api import expect

from raftsim.agent.peers_json import BACKUP_PREFIX
from raftsim.agent.process import DEAD
from raftsim.local_cluster.cluster_spec import ClusterSpec
from tests.agent.processes import running
from tests.ops.why.following.broken_clusters import broken_cluster
from tests.web.browser import live
from tests.web.browser.look import assert_accessible, assert_fits
from tests.web.local_clusters import fork_history

pytestmark = pytest.mark.live
FIRST, LAST = map(int, os.environ.get("BROKEN_CLUSTERS", "0..2").split(".."))


@contextmanager
def attached(site):
    with running("ui", "-attach", env={**os.environ, **site.variables}) as ui:
        yield ui.wait_for("Web UI").split()[-1]
        assert ui.end(signal.SIGINT) == 0


@pytest.mark.timeout(600)
@pytest.mark.parametrize("seed", range(FIRST, LAST + 1))
async def test_broken_cluster_returns_to_health(visit, tmp_path, seed):
    with broken_cluster(seed, tmp_path) as site:
        down = [name for name in site.removed if site.cluster.nodes[name].state() == DEAD]
        for presses in (1, live.MAX_PRESSES):  # The second session knows nothing of the first one's work.
            with attached(site) as address:
                page = await visit(address)
                await live.follow_to_health(page, presses)
                headline = await page.locator("#headline").inner_text()
                await visit.leave()
        assert "Healthy" in headline, "\n".join(site.transcript)
        assert site.write_succeeds()
        assert [name for name in down if site.cluster.nodes[name].state() != DEAD] == []


async def photograph(browser, address, name, headline):
    if not (directory := os.environ.get("WEB_UI_SCREENSHOTS")):
        return
    for width, height in ((1366, 768), (390, 844)):
        async with await browser.new_context(viewport={"width": width, "height": height}, has_touch=width < 400) as it:
            page = await it.new_page()
            await page.goto(address)
            await expect(page.locator("#headline")).to_contain_text(headline)
            await expect(page.locator("#actions .next")).to_be_visible()
            for scheme in ("light", "dark"):
                await page.emulate_media(color_scheme=scheme)
                await page.evaluate("new Promise((done) => setTimeout(done, 300))")
                await page.screenshot(path=Path(directory) / f"{name}-{width}x{height}-{scheme}.png")


async def test_recovery_with_acls_and_tls_asks_first(visit, browser, tmp_path):
    spec = ClusterSpec(3, 0, 0, faults=True, acl=True, tls=True)
    with live.running(tmp_path, spec) as cluster, live.page(cluster) as address:
        page, other = await visit(address, width=390), await visit(address)
        await page.bring_to_front()
        await expect(page.locator("#headline")).to_contain_text("Healthy")
        await page.get_by_role("button", name="Write").click()
        await expect(page.locator("#done")).to_contain_text("a majority committed it")
        survivor = cluster.await_leader(60).name
        for name in cluster.nodes.keys() - {survivor}:
            cluster.wipe(name)
        highlighted, dialog = page.locator("#actions .next"), page.locator("#confirmation")
        await expect(highlighted).to_contain_text("Recover")
        await photograph(browser, address, "broken", "quorum lost")

        await highlighted.click()
        await expect(dialog).to_contain_text(re.compile(f"most up to date.*Recover from {survivor}"))
        await assert_accessible(page)
        await assert_fits(page)
        if directory := os.environ.get("WEB_UI_SCREENSHOTS"):
            await page.screenshot(path=Path(directory) / "confirmation.png")
        await dialog.get_by_role("button", name="Cancel").click()
        await expect(page.locator("#done")).to_have_text("Canceled before discarding any data.")
        assert not list(cluster.directory.rglob(f"{BACKUP_PREFIX}*"))

        assert await live.follow_to_health(page) == 1
        await expect(other.locator("#headline")).to_contain_text("Healthy")
        await page.get_by_role("button", name="Read", exact=True).click()
        await expect(page.locator("#done")).to_contain_text("Read web/x")
        await photograph(browser, address, "healthy", "Healthy")
        await visit.leave()


async def test_user_picks_the_history_to_keep(visit, tmp_path):
    with live.running(tmp_path, ClusterSpec(3, 0, 0, faults=True)) as cluster, live.page(cluster) as address:
        fork_history(cluster)
        page = await visit(address, width=390)
        highlighted, dialog = page.locator("#actions .next"), page.locator("#confirmation")
        await expect(highlighted).to_have_text("Choose a history")
        await highlighted.click()
        await expect(dialog.get_by_role("button")).to_have_count(3)
        await assert_accessible(page)
        await assert_fits(page)
        if directory := os.environ.get("WEB_UI_SCREENSHOTS"):
            await page.screenshot(path=Path(directory) / "choice.png")
        await dialog.get_by_role("button", name="Keep the history on n1 and n2").click()
        await expect(dialog).to_contain_text("Delete n3's data")
        await dialog.get_by_role("button", name="Continue").click()
        await expect(page.locator("#done")).to_contain_text("The backup is in")
        await expect(page.locator("#headline")).to_contain_text("Healthy")
        await visit.leave()


async def test_page_that_is_first_opened_after_a_minute(visit, tmp_path):
    with live.running(tmp_path, ClusterSpec(3, 0, 0, faults=True)) as cluster, live.page(cluster) as address:
        term = cluster.await_leader(60).term
        await asyncio.sleep(60)
        page = await visit(address)
        await expect(page.locator("#headline")).to_contain_text("Healthy")
        await expect(page.locator("#top-tolerance")).to_have_text("1 failure")
        outage = await page.locator("#result").text_content()
        # A busy machine can cause a real election, but not one that takes a minute.
        assert not (outage if cluster.await_leader(60).term == term else re.search(r"[56]\d[.\d]* s,", outage))
        await visit.leave()
