"""Test the static site, served under a subpath by a plain web server."""

import gzip
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.async_api import expect

from benchmarks.static_host import Quiet, served
from raftsim.trace.file import TraceReader
from raftsim.web.static_site.site_page import site_page
from tests.web.browser.conftest import chromium_only
from tests.web.browser.look import assert_accessible, assert_fits
from tests.web.browser.visit import Visit

PATH = "courses/raft"
MOST_BYTES = 500_000  # of all files, with the runs of earlier tours, if the host uses compression
FIRST_BYTES = 200_000  # until the first picture
PAGE = ("index.html", "page.js", "page.css", "icon.svg")
STAND_IN = Path(__file__).with_name("stand_in_worker.mjs")
CALLS_WORKER = chromium_only("Playwright runs no script in a worker of Firefox")


@pytest.fixture(scope="module")
def host(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a web host's root directory, with a site at PATH."""
    folder = tmp_path_factory.mktemp("host")
    subprocess.run([sys.executable, "-m", "raftsim", "site", str(folder / PATH)], check=True, capture_output=True)
    return folder


@pytest.fixture(scope="module")
def address(host: Path) -> Iterator[str]:
    with served(host) as url:
        yield f"{url}/{PATH}/"


async def test_tour_lecture_and_decision(visit: Visit, address: str) -> None:
    Quiet.asked.clear()
    page = await visit(address)  # the first visit starts the tour
    await visit.reduce_motion(page)
    told = page.locator("#tour-text")
    await expect(told).to_contain_text("Click the server to see what happens.")
    await page.get_by_role("button", name="n1, leader").click(force=True)
    await expect(told).to_contain_text("The server is gone, and so is x")
    before = await told.inner_text()
    await page.reload()
    await expect(told).to_have_text(before)
    await page.get_by_role("button", name="Exit the tour").click()
    await page.reload()
    await expect(page.locator("#title")).to_have_text("one-server")
    await page.get_by_role("button", name="Menu").click()
    await page.get_by_role("link", name="Give a lecture").click()
    await expect(page.locator("#tour-title")).to_have_text("An election")
    await page.goto(f"{address}?lecture=reads")
    await expect(page.locator("#tour-title")).to_have_text("A read")
    await page.goto(f"{address}?decide")
    await page.get_by_role("button", name="Vote", exact=True).click()
    await expect(told).to_contain_text("An invariant was violated")
    assert [path for path in Quiet.asked if not path.startswith(f"/{PATH}/")] == []


async def test_features_requiring_server_are_hidden(visit: Visit, address: str) -> None:
    page = await visit(f"{address}#stop=9.99", width=360, dark=True)
    await expect(page.locator("#tour-text")).to_contain_text("Remove dead peers before")  # and no task follows
    await page.get_by_role("button", name="Finish the tour").click()
    await expect(page.get_by_role("heading", name="What's next?")).to_be_visible()
    await expect(page.get_by_text("raftsim run figure-8")).to_be_hidden()
    await expect(page.locator(".live-link").first).to_be_hidden()
    await expect(page.locator("#not-started")).to_have_count(0)
    await assert_accessible(page)
    await assert_fits(page)
    await page.goto(f"{address}?live")
    await expect(page.get_by_role("heading", name="This site has no live cluster")).to_be_visible()


async def test_file_url_shows_web_server_hint(visit: Visit, host: Path) -> None:
    page = await visit(host / PATH / "index.html")
    await expect(page.get_by_text("must be served by a web server")).to_be_visible()
    assert all("page.js" in complaint or "ERR_FAILED" in complaint for complaint in visit.complaints)
    visit.complaints.clear()


async def test_site_size_limits(host: Path) -> None:
    site = host / PATH
    sizes = {
        name: len(data if name.endswith(".gz") else gzip.compress(data, compresslevel=9))
        for path in site.rglob("*")
        if path.is_file()
        for name, data in [(str(path.relative_to(site)), path.read_bytes())]
    }
    assert sum(sizes.values()) < MOST_BYTES
    assert sum(sizes[name] for name in (*PAGE, "tour/one-server.jsonl.gz")) < FIRST_BYTES


@pytest.fixture(scope="module")
def live(host: Path) -> Iterator[str]:
    """Serve the same site with a live cluster that's faked by a script, and yield its URL."""
    site = host / "live"
    site.mkdir()
    for name, body in {**site_page(live=True), "worker.mjs": STAND_IN.read_bytes()}.items():
        (site / name).write_bytes(body)
    (site / "tour").symlink_to(host / PATH / "tour")
    with served(site) as url:
        yield url


async def test_first_click_does_not_wait_for_the_simulator(visit: Visit, live: str) -> None:
    page = await visit(live)  # its worker never starts Python
    await page.get_by_role("button", name="n1, leader").click(force=True)
    await expect(page.locator("#tour-text")).to_contain_text("The server is gone, and so is x")

    def is_simulator(worker) -> bool:  # in Firefox, the list can include another page's worker
        return worker.url.endswith("/worker.mjs?search")

    assert any(map(is_simulator, page.workers)) or await page.wait_for_event("worker", is_simulator)


@CALLS_WORKER
async def test_recorded_run_plays_while_the_cluster_is_loaded(visit: Visit, live: str) -> None:
    page = await visit(f"{live}?live&seed=7&other=1", width=360, dark=True)
    await expect(page.get_by_role("status").filter(has_text="here's a recorded run")).to_be_visible()
    await expect(page.get_by_role("progressbar", name="Loading the cluster")).to_have_attribute("value", "0.25")
    await expect(page.locator("#title")).to_have_text("leader-crash")
    await expect(page.locator("#play")).to_have_attribute("aria-pressed", "true")
    await assert_accessible(page)
    await assert_fits(page)
    (worker,) = page.workers
    assert worker.url.endswith("/worker.mjs?seed=7")
    await worker.evaluate("start()")
    await expect(page.locator("#title")).to_have_text("Simulation")
    await expect(page.locator("#loading")).to_have_count(0)
    await page.get_by_role("button", name="Kill the leader").click()
    await expect(page.locator("#done")).to_have_text('Do {"crash":"leader"}.')
    await page.keyboard.press("ArrowLeft")
    async with page.expect_download() as saving:
        await page.get_by_role("button", name="Save the run").click()
    with TraceReader(str(await (await saving.value).path())) as trace:
        assert trace.header.file == "leader-crash.yaml"
    await page.get_by_text("Your actions as a scenario").click()
    async with page.expect_popup() as opening:
        await page.get_by_role("link", name="Replay from the start").click()
    played = await opening.value
    await expect(played.get_by_role("heading", name="leader-crash")).to_be_visible()
    (worker,) = played.workers
    assert worker.url.endswith("/worker.mjs?search")
    assert await worker.evaluate("played") == ["name: by-hand\n", "5", ""]


@CALLS_WORKER
async def test_cluster_load_failure(visit: Visit, live: str) -> None:
    page = await visit(f"{live}?live")
    await expect(page.locator("#title")).to_have_text("leader-crash")
    await page.workers[0].evaluate("fail()")
    await expect(page.get_by_role("status").filter(has_text="This browser has no WebAssembly.")).to_be_visible()
    await expect(page.locator("#title")).to_have_text("leader-crash")  # the recorded run stays
