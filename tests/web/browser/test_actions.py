"""Actions say what they did or why they couldn't, and the page stays usable when its surroundings change."""

import asyncio
import re

import pytest
from playwright.async_api import expect

from raftsim.cli.page.demo_page import serve_simulated_page
from tests.scenario.interactive.serving import remembered
from tests.web.browser.conftest import chromium_only
from tests.web.browser.live import follow_to_health
from tests.web.browser.look import assert_accessible, assert_fits

HEALTHY = re.compile("Healthy: leader n[123], 3/3")
SMALL_TARGETS = """() => [...document.querySelectorAll("button, select, summary")]
  .filter((target) => target.checkVisibility() && target.getBoundingClientRect().height < 44)
  .map((target) => target.textContent)"""


@pytest.fixture
def history():
    with remembered() as (history, _):
        yield history


@pytest.fixture
def address(history):
    with serve_simulated_page(history) as address:
        yield address


async def healthy_page(visit, address, **window):
    page = await visit(address, **window)
    await expect(page.locator("#headline")).to_contain_text(HEALTHY)
    return page


async def test_button_is_disabled_while_it_works(address, history, visit):
    page = await healthy_page(visit, address)
    await page.keyboard.press(" ")  # A server can't finish joining until the clock runs again.
    await expect(page.locator("#paused")).to_be_visible()
    await page.get_by_text("More actions").click()
    add = page.get_by_role("button", name="Add a server")
    await add.dblclick()
    await expect(add).to_be_disabled()
    await add.click(force=True)
    await page.get_by_role("button", name="Unpause").click()
    await expect(page.locator("#done")).to_have_text("Added n4.")
    await expect(add).to_be_enabled()
    await page.get_by_role("button", name="Write").click()  # A second join would have been queued before this.
    await expect(page.locator("#done")).to_contain_text("a majority committed it")
    assert history.script.count("join") == 1


async def test_election_read_and_undo_explain_themselves(address, visit):
    page = await healthy_page(visit, address)
    done = page.locator("#done")
    await page.keyboard.press("Shift+A")
    await expect(done).to_have_text(re.compile(r"n\d asked (n\d) to start an election, and \1 won it\."))
    await page.get_by_label("Variable").fill("a b?x")
    await page.get_by_role("button", name="Read", exact=True).click()
    await expect(page.locator("#variable:invalid")).to_be_focused()
    await expect(done).to_contain_text("won it")
    await page.get_by_role("button", name="Undo").click()
    await expect(done).to_contain_text("Rewound")
    await page.get_by_role("button", name="Kill the leader").click()
    await expect(done).to_contain_text("Killed")
    await expect(page.locator("#paused")).to_be_visible()


async def test_two_tabs_show_each_other_s_actions(address, visit):
    first, second = await healthy_page(visit, address), await healthy_page(visit, address)
    await second.keyboard.press("m")
    await second.locator("#to").select_option("n2")
    await second.locator("#hold").click()
    await first.bring_to_front()
    await expect(first.locator("#held")).to_contain_text("m1")
    await expect(first.locator("#headline")).to_contain_text("Degraded")
    await first.get_by_role("button", name="Heal and restart all").click()
    for page in (first, second):
        await expect(page.locator("#headline")).to_contain_text(HEALTHY)
        await expect(page.locator("#held li")).to_have_count(0)


async def test_simulated_cluster_recovers_from_wiped_disks(address, history, visit):
    page = await healthy_page(visit, address)
    for name in ("n2", "n3"):
        await asyncio.wrap_future(history.do({"wipe": name}))
    await expect(page.locator("#top-tolerance")).to_have_text("No quorum")
    assert await follow_to_health(page) == 1


async def test_second_half_of_a_double_click_confirms_nothing(address, history, visit):
    page = await healthy_page(visit, address)
    for name in ("n2", "n3"):
        await asyncio.wrap_future(history.do({"wipe": name}))
    await page.get_by_role("button", name="Recover from n1").click()
    await page.get_by_role("button", name="Continue").hover()
    await page.mouse.down(click_count=2)
    await page.mouse.up(click_count=2)
    await page.locator("#confirmation").get_by_role("button", name="Cancel").click()
    await expect(page.locator("#done")).to_have_text("Canceled before discarding any data.")
    assert "peers_json" not in history.script


async def test_new_token_reloads_the_page(address, visit):
    page = await healthy_page(visit, address)
    async with page.expect_event("load"):
        await page.evaluate("location.hash = '#token=new'")
    await expect(page.get_by_text("This link's token isn't valid for this cluster.")).to_be_visible()
    visit.complaints[:] = [complaint for complaint in visit.complaints if "403" not in complaint]


async def test_bad_file_clears_the_previous_header(address, visit, tmp_path):
    page = await healthy_page(visit, address)
    (bad := tmp_path / "bad.jsonl").write_text("no trace")
    await page.locator("#file").set_input_files(bad)
    await expect(page.get_by_role("heading", name="Can't open this file")).to_be_visible()
    await expect(page.locator("#title")).to_have_text("raftsim")
    await expect(page.locator("#facts")).to_be_empty()
    await expect(page.locator("#headline")).to_be_hidden()


@chromium_only("Firefox can't emulate a touch screen")
async def test_phone_shows_the_figures_and_a_membership_change(address, browser):
    async with await browser.new_context(viewport={"width": 390, "height": 844}, has_touch=True) as phone:
        page = await phone.new_page()
        await page.goto(address)
        await expect(page.locator("#top-tolerance")).to_have_text("1 failure")
        await expect(page.locator("#key-figures")).to_be_in_viewport(ratio=1)
        assert await page.evaluate(SMALL_TARGETS) == []
        await assert_fits(page)
        await assert_accessible(page)
        await page.locator("#ring .follower").first.tap()
        await page.get_by_role("button", name="Remove peer").tap()
        await expect(page.locator("#membership-title")).to_be_in_viewport()
