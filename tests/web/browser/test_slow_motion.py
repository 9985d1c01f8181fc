"""Elections are shown in slow motion: of simulated and real servers, and of a recorded run."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.async_api import Page, expect

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.merged_events import MergedEvents
from raftsim.scenario.language.load import load
from raftsim.scenario.record_replay import run_traced
from raftsim.web.page_server import PageServer
from tests.scenario.interactive.serving import remembered
from tests.web.browser.look import assert_accessible
from tests.web.browser.visit import Visit

SCENARIOS = Path(__file__).parents[3] / "scenarios"
LEADER = re.compile(r"^n\d, leader")
CANDIDATE = re.compile(r"^n\d, (pre-)?candidate")
# Whether the web UI has shown each sign of an election since the last one: all are gone within seconds.
ELECTION = """() => {
  const signs = {
    notice: document.body.innerText.includes("slow motion: election"),
    candidate: document.querySelector('#ring [aria-label*="candidate"]'),
    votes: [...document.querySelectorAll("#ring .role")].some((role) => /^\\d votes?, needs 2$/.test(role.textContent)),
  };
  const seen = (window.seenOfElection ??= {});
  for (const [sign, shows] of Object.entries(signs)) if (shows) seen[sign] = true;
  if (Object.keys(seen).length < Object.keys(signs).length) return false;
  delete window.seenOfElection;
  return true;
}"""


async def assert_slow_election(page: Page) -> None:
    """Wait until the web UI has shown a candidate, its votes, and the slow motion notice."""
    await page.wait_for_function(ELECTION, polling=50)


async def assert_live(page: Page) -> None:
    """Wait until the web UI returns to the live view."""
    await expect(page.locator("#now")).to_have_attribute("aria-pressed", "true")
    await expect(page.get_by_text("slow motion: election")).to_be_hidden()


@pytest.fixture
def simulated() -> Iterator[str]:
    with remembered() as (history, _), PageServer(0, None, history.follow, history, clock=history.pace) as server:
        yield server.url


async def test_simulated_cluster(visit: Visit, simulated: str) -> None:
    page = await visit(simulated)
    await expect(page.get_by_role("button", name=LEADER)).to_be_visible()
    await assert_live(page)
    await page.get_by_role("button", name=LEADER).click()
    await page.keyboard.press("x")
    await assert_slow_election(page)
    await assert_accessible(page)
    await expect(page.get_by_role("button", name=LEADER)).to_be_visible()
    await assert_live(page)  # automatically

    await page.keyboard.press("x")  # starts the server again
    await expect(page.get_by_role("button", name=re.compile(r"^n\d, down"))).to_be_hidden()
    await page.get_by_role("button", name=LEADER).click()
    await page.keyboard.press("x")
    await assert_slow_election(page)
    await page.keyboard.press("Escape")
    await assert_live(page)

    await page.get_by_role("button", name=LEADER).click()
    await page.keyboard.press("x")  # one server of three is left, which no election can make the leader
    await expect(page.get_by_role("button", name=re.compile(r"^n\d, down"))).to_have_count(2)
    await expect(page.get_by_role("button", name=CANDIDATE)).to_be_visible()
    await assert_live(page)


@pytest.mark.live
async def test_live_cluster(visit: Visit, cluster: LocalCluster) -> None:
    with MergedEvents(cluster) as events, PageServer(0, feed=events.follow) as server:
        page = await visit(server.url)
        await expect(page.get_by_role("button", name=LEADER)).to_be_visible()
        await assert_live(page)
        await expect(page.get_by_label("Speed").locator(":checked")).to_have_text("real time")
        cluster.kill("leader")
        await assert_slow_election(page)
        await page.get_by_role("button", name="Skip").click()
        await assert_live(page)
        await visit.leave()


@pytest.mark.parametrize("is_still", [False, True])
async def test_recorded_run(visit: Visit, tmp_path: Path, is_still: bool) -> None:
    """With reduced motion the election is shown step by step."""
    path = tmp_path / "run.jsonl"
    run_traced(load(str(SCENARIOS / "leader-crash.yaml")), 3, lambda _: None, str(path))
    with PageServer(0, path) as server:
        page = await visit(server.url)
        if is_still:
            await visit.reduce_motion(page)
        await expect(page.get_by_role("button", name=LEADER)).to_be_visible()
        await page.keyboard.press("Home")
        await page.get_by_label("Speed").select_option("real time")
        await page.keyboard.press("Space")
        await assert_slow_election(page)
        await visit.leave()
