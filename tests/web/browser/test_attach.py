"""The web UI of `raftsim ui -attach` controls a cluster that outlives it."""

import re
import signal

import pytest
from playwright.async_api import expect

from tests.agent.processes import running
from tests.cli.attaching import ATTACH, assert_has_its_data, cluster, servers, started
from tests.local_cluster import conftest
from tests.web.browser.visit import Visit

pytestmark = pytest.mark.live
home = conftest.home  # every test gets its own state directory


async def test_partition_and_removal_leave_the_cluster_running(visit: Visit) -> None:
    with started("-tls", "-acl"), running(*ATTACH, real=True) as ui:
        page = await visit(ui.wait_for("Web UI").split()[-1])
        await expect(page.get_by_role("button", name=re.compile(r"^n\d, leader"))).to_be_visible()
        await expect(page.get_by_role("region", name="Actions")).to_be_visible()
        await expect(page.locator("#told time").first).to_have_text("before")
        old = next(name for name, server in servers().items() if server["role"] == "leader")
        others = sorted({"n1", "n2", "n3"} - {old})

        await page.keyboard.press("g")  # opens the partition controls
        await page.locator("#sides").get_by_label(old).check()
        await page.locator("#part").get_by_role("button").click()
        await expect(page.get_by_role("button", name=re.compile(f"^({'|'.join(others)}), leader"))).to_be_visible()
        assert servers()[old]["faults"]

        cluster("node kill", old)
        await page.get_by_role("button", name=f"{old}, down").click()
        await page.get_by_role("button", name="Remove peer").click()
        await expect(page.locator("#done")).to_contain_text(re.compile(f"removed {old}", re.IGNORECASE))
        await visit.leave()
        assert ui.end(signal.SIGINT) == 0
        assert servers()[old]["membership"] == "removed"
        assert_has_its_data(*others)


async def test_servers_that_were_down_or_are_added_later(visit: Visit) -> None:
    with started():
        cluster("node kill", "n3")
        with running(*ATTACH, real=True) as ui:
            page = await visit(ui.wait_for("Web UI").split()[-1])
            await expect(page.get_by_role("button", name=re.compile(r"^n\d, leader"))).to_be_visible()

            cluster("node add")
            await expect(page.locator("#facts")).to_contain_text("4 servers")
            await page.get_by_role("button", name=re.compile("^n4, ")).click()
            await page.get_by_role("button", name="Add as non-voter").click()
            await expect(page.get_by_role("button", name="Promote to voter")).to_be_visible()
            await expect(page.locator('.server.down[data-name="n3"] .term')).to_have_text("?")
            await visit.leave()
