"""The web UI lists the faults in effect, and shares them with the command line."""

import pytest
from playwright.async_api import expect

from raftsim.local_cluster.cluster_spec import ClusterSpec
from tests.cli.terminal import run
from tests.web.browser.live import controls, running
from tests.web.browser.look import assert_accessible

pytestmark = pytest.mark.live


async def test_faults_from_the_command_line_are_listed_and_kept(visit, tmp_path):
    def cluster_command(*words):
        assert run("cluster", *words, RAFTSIM_HOME=str(tmp_path)).code == 0

    with (
        running(tmp_path / "clusters", ClusterSpec(http_port=0, rpc_port=0, faults=True)) as cluster,
        controls(cluster) as (address, steps),
    ):
        page = await visit(address)
        faults = page.get_by_role("list", name="Faults in effect").get_by_role("listitem")
        cluster_command("link", "n1", "n2", "-delay=5ms")
        cluster_command("node", "disk", "n3", "-slow=2")
        steps.do({"link": {"from": "n1", "to": "n2", "loss": "1%"}}).result()
        await expect(faults).to_have_text(["link n1 -> n2: delay 5ms, loss 1%", "disk n3: slow 2"])
        await assert_accessible(page)
        cluster_command("heal", "-all")
        steps.do({"link": {"from": "n2", "to": "n3", "cut": True}}).result()
        await expect(faults).to_have_text(["link n2 -> n3: cut"])
        await page.goto("about:blank")
