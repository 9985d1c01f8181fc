"""The page of a server at /ui/ shows the cluster, live, as text only."""

import json
import re
from urllib.request import Request, urlopen

import pytest
from playwright.async_api import expect

from raftsim.local_cluster.attachment import Attachment
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from tests.web.browser.live import controls, running
from tests.web.browser.look import assert_accessible
from tests.web.browser.visit import Visit

pytestmark = pytest.mark.live


def put(address: str, path: str, body: dict[str, object]) -> None:
    """Write, and wait until this server has applied the write."""
    with urlopen(Request(f"{address}{path}", json.dumps(body).encode(), method="PUT")) as response:
        index = json.load(response)["ModifyIndex"]
    urlopen(f"{address}{path}?stale&wait=60s&index={index - 1}").close()


async def test_cluster_is_shown_live(visit: Visit, cluster: LocalCluster) -> None:
    address = f"http://{cluster.plan.nodes[0].http_address}"
    page = await visit(f"{address}/ui/servers")
    await expect(page.get_by_role("status")).to_have_text(re.compile(r"Healthy: leader n[123], "), timeout=60_000)
    await expect(page.locator("#servers .leader, #servers .follower")).to_have_count(3)
    put(address, "/v1/var/new", {"Items": {"a": "b"}})
    await expect(page.get_by_role("cell", name="new", exact=True)).to_be_visible()
    await assert_accessible(page)
    await expect(page.locator("#problem")).to_be_empty()
    for number in range(200):
        put(address, f"/v1/var/many/{number}", {"Items": {"a": "b"}})
    await expect(page.locator("#problem")).to_have_text("Showing only the first 200 variables.")
    await expect(page.locator("#variables tr")).to_have_count(200)


async def test_page_links_to_the_read_only_live_view(visit: Visit, cluster: LocalCluster) -> None:
    page = await visit(f"http://{cluster.plan.nodes[1].http_address}/")
    await expect(page.get_by_text("raftsim ui -attach")).to_be_visible()
    await expect(page.get_by_role("link", name="Open the live view")).to_be_hidden()
    with (
        controls(cluster) as (address, _),
        Attachment(cluster, address),
    ):
        token = address.partition("#token=")[2]
        await page.reload()
        assert token not in await page.content()
        await assert_accessible(page)
        await page.get_by_role("link", name="Open the live view").click()
        await expect(page.get_by_role("heading", name="This view is read-only")).to_be_visible()
        await expect(page.locator("#title")).to_have_text("Live cluster")
        await visit.leave()


async def test_isolated_server_is_not_shown_as_a_follower(visit: Visit, cluster: LocalCluster) -> None:
    cluster.isolate("n3")
    try:
        page = await visit(f"http://{cluster.plan.nodes[2].http_address}/ui/")
        await expect(page.locator("#source")).to_contain_text("As seen by n3.global: no leader")
        await expect(page.get_by_role("row", name="n3.global")).to_contain_text("pre-candidate")
        await expect(page.locator("#servers .unreachable")).to_have_count(2)
        await page.goto(f"http://{cluster.plan.nodes[0].http_address}/ui/")
        await expect(page.get_by_role("row", name="n3.global")).to_contain_text("unreachable")
    finally:
        cluster.heal()


async def test_paused_server_is_not_shown_with_its_old_status(visit: Visit, cluster: LocalCluster) -> None:
    page = await visit(f"http://{cluster.plan.nodes[0].http_address}/ui/")
    await expect(page.locator("#servers .leader")).to_be_visible()
    cluster.pause("n1")
    try:
        await expect(page.get_by_role("status")).to_have_text("This server isn't responding.")
        await expect(page.locator("#servers")).to_be_hidden()
    finally:
        cluster.resume("n1")
    await expect(page.locator("#servers .leader")).to_be_visible()


async def test_leaderless_server_shows_local_state(visit: Visit, tmp_path) -> None:
    # The shared cluster may still be changing leaders after an earlier test's fault, which would fail the write.
    with running(tmp_path, ClusterSpec(3, 0, 0)) as cluster:
        address = f"http://{cluster.plan.nodes[0].http_address}"
        put(address, "/v1/var/kept", {"Items": {"a": "b"}})
        cluster.kill("n2")
        cluster.kill("n3")
        page = await visit(f"{address}/ui/")
        await expect(page.get_by_role("status")).to_contain_text("No leader: quorum lost", timeout=60_000)
        await expect(page.get_by_role("cell", name="kept", exact=True)).to_be_visible()
        await visit.leave()


async def test_variables_are_filtered_by_token(visit: Visit, tmp_path) -> None:
    def ask(path, body, token=""):
        request = Request(f"{address}{path}", json.dumps(body).encode(), {"X-Nomad-Token": token}, method="PUT")
        with urlopen(request) as response:
            return json.loads(response.read() or "null")

    with running(tmp_path, ClusterSpec(1, 0, 0, acl=True)) as cluster:
        address = f"http://{cluster.plan.nodes[0].http_address}"
        root = ask("/v1/acl/bootstrap", {})["SecretID"]
        rules = 'namespace "default" { variables { path "open" { capabilities = ["list"] } } }'
        ask("/v1/acl/policy/some", {"Name": "some", "Rules": rules}, root)
        token = ask("/v1/acl/token", {"Type": "client", "Policies": ["some"]}, root)["SecretID"]
        for name in ("open", "closed"):
            ask(f"/v1/var/{name}", {"Items": {"a": "b"}}, root)
        page = await visit(f"{address}/ui/")
        await page.get_by_label("Token").fill(token)
        await expect(page.get_by_role("cell", name="open", exact=True)).to_be_visible()
        await expect(page.locator("#variables tr")).to_have_count(1)
        await page.goto("about:blank")  # before the server ends
