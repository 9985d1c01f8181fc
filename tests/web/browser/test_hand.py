"""Test web UI actions on live servers, and replay the recorded scenario in virtual time."""

import asyncio
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.async_api import Page, Route, expect

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.scenario.language.load import load
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_context import Line
from tests.web.browser import live
from tests.web.browser.look import assert_accessible, assert_fits, open_panels
from tests.web.browser.visit import Visit

pytestmark = pytest.mark.live
LEADER = re.compile("n[123], leader")
# Presses a button and then the key that cancels the action. Returns the pending actions before and after.
CLICK_AND_UNDO = """button => {
  const due = document.querySelector("#due");
  button.click();
  const asked = due.textContent;
  button.dispatchEvent(new KeyboardEvent("keydown", {key: "u", bubbles: true}));
  return [asked, due.textContent];
}"""


@pytest.fixture(scope="module")
def address(cluster: LocalCluster) -> Iterator[str]:
    with live.page(cluster) as address:
        yield address


async def leader(page: Page, name: re.Pattern[str]) -> str:
    """Wait until one of the matching servers is the leader, and return its name."""
    return (await page.get_by_role("button", name=name).get_attribute("aria-label") or "")[:2]


async def click_action(page: Page, button: str, told: str | re.Pattern[str]) -> None:
    await page.get_by_role("region", name="Actions").get_by_role("button", name=button, exact=True).click()
    await expect(page.locator("#done")).to_have_text(told)


async def test_ui_actions_can_be_replayed(visit: Visit, cluster: LocalCluster, address: str, tmp_path: Path) -> None:
    page = await visit(address)
    first = await leader(page, LEADER)
    second, third = (name for name in ("n1", "n2", "n3") if name != first)

    await page.get_by_role("button", name=f"{first}, leader").click(button="right")
    await expect(page.get_by_role("button", name="Kill")).to_be_focused()
    await page.keyboard.press("m")
    await page.get_by_label("Message type").select_option("entries")
    await page.locator("#to").select_option(third)
    await click_action(page, "Hold", f"Holding append messages to {third} as m1.")
    await page.get_by_label("Value").fill("alice")
    await click_action(page, "Write", f"Wrote web/x = alice through {first}, and a majority committed it.")
    await click_action(page, "Deliver m1", re.compile(r"Delivered [1-9]\d* messages? held as m1\."))
    await page.keyboard.press("i")
    await expect(page.locator("#done")).to_have_text(f"Isolated {first}.")
    await expect(page.locator("#ring .cut")).to_have_count(2)
    heir = await leader(page, re.compile(f"({second}|{third}), leader"))
    await page.keyboard.press("h")
    await expect(page.locator("#done")).to_have_text("Healed all links.")
    await expect(page.locator("#ring .cut")).to_have_count(0)
    await click_action(page, "Make leader", f"Transferred leadership to {first}.")
    cluster.kill(third)  # the web UI also shows faults from other sources
    await expect(page.get_by_role("button", name=f"{third}, down")).to_be_visible()
    await page.keyboard.press(third[1])
    await click_action(page, "Restart", f"Restarted {third}.")

    await page.keyboard.press(second[1])
    await page.keyboard.press(",")  # back in time
    await expect(page.get_by_text("You're viewing the past.")).to_be_visible()
    remove = page.get_by_role("region", name="Actions").get_by_role("button", name="Remove peer")
    assert await remove.evaluate(CLICK_AND_UNDO) == [f"3{second}: Remove peer Undo", ""]
    await expect(remove).to_be_enabled()
    release = asyncio.Event()

    async def hold(route: Route) -> None:
        await release.wait()
        await route.continue_()

    await page.route("**/ui/do", hold, times=1)
    await click_action(page, "Remove peer", "Remove peer…")  # after three seconds in which it can be canceled
    await expect(remove).to_be_disabled()
    release.set()
    await expect(page.locator("#done")).to_have_text(f"Removed {second}.")
    await expect(page.locator("#clock")).to_have_text("now")
    await page.keyboard.press(third[1])
    await click_action(page, "Read", f"Read web/x = alice through {third}.")
    await open_panels(page, "Checks")
    # A server's events can reach the web UI later than its response.
    await expect(page.get_by_text("Requests so far: 2 ok, 0 refused, 0 unknown, 0 pending.")).to_be_visible()
    await page.get_by_role("button", name="Check the client history").click()
    await expect(page.locator("#seen")).to_contain_text("the cluster behaved like a single server (2 operations).")
    await assert_accessible(page)

    await page.get_by_text("Your actions as a scenario").click()
    async with page.expect_download() as saving:
        await page.get_by_role("link", name="Save").click()
    file = tmp_path / "by-hand.yaml"
    await (await saving.value).save_as(file)
    told: list[Line] = []
    report = run_simulated(load(str(file)), 1, told.append)
    assert (report.verdict, report.reason) == ("pass", "")
    actions = ("isolate ", "heal ", "transfer ", "crash ", "remove ")
    assert [line.text for line in told if line.text.startswith(actions)] == [
        f"transfer {first} = {first}",
        f"isolate {first} = {first}",
        f"transfer {heir} = {heir}",
        f"heal all = {first}",
        f"transfer {first} = {first}",
        f"crash {third} = {third}",
        f"remove {second} = {second}",
    ]


async def test_servers_with_tls_and_acls(visit: Visit, tmp_path: Path) -> None:
    spec = ClusterSpec(2, 0, 0, faults=True, acl=True, tls=True)
    with live.running(tmp_path, spec) as cluster, live.page(cluster) as address:
        page = await visit(address)
        first = await leader(page, LEADER)
        other = "n2" if first == "n1" else "n1"
        await page.keyboard.press(first[1])
        await page.get_by_label("Value").fill("alice")
        await click_action(page, "Write", f"Wrote web/x = alice through {first}, and a majority committed it.")
        await page.locator("#actions").get_by_text("Link faults").click()
        await click_action(page, "Apply", f"Updated the link {first} -> {other}.")
        await page.keyboard.press(other[1])
        await click_action(page, "Make leader", f"Transferred leadership to {other}.")
        await page.keyboard.press(first[1])
        await page.locator("#actions summary", has_text="Disk and clock faults").click()
        await click_action(page, "Speed up clock", f"Adjusted the clock on {first}.")
        fast = re.compile(f"{first}, .*clock runs at 2x speed")
        await expect(page.get_by_role("button", name=fast)).to_be_visible()
        await expect(page.locator("#flaws")).to_have_text(
            f"The link from {first} to {other} delays messages by 300 ms."
        )
        await visit.leave()


async def test_actions_are_hidden_without_token(visit: Visit, address: str) -> None:
    page = await visit(address.partition("#")[0], width=360)
    await expect(page.get_by_role("button", name=LEADER)).to_be_visible()
    await expect(page.get_by_role("region", name="Actions")).to_be_hidden()
    await visit.leave()
    page = await visit(address, width=360, dark=True)
    await expect(page.get_by_role("region", name="Actions")).to_be_visible()
    await assert_accessible(page)
    await assert_fits(page)
