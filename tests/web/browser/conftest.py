"""One browser for all tests, and pages that must not report any error."""

import os
import shutil
from collections.abc import AsyncIterator, Iterator, Sequence
from pathlib import Path

import pytest
import pytest_asyncio
from playwright.async_api import Browser, async_playwright, expect

from benchmarks.static_host import served
from raftsim.cli.main import main
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.web import tour_runs
from tests.prerequisites import not_applicable
from tests.web.browser.live import running
from tests.web.browser.visit import Visit

BROWSERS = ("chromium", "chromium-browser", "google-chrome")
FLAGS = (  # no background activity, especially no requests to the vendor
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-gpu",
    "--disable-quic",
    "--disable-sync",
    "--no-first-run",
)
PREFERENCES = {  # Firefox can't resolve names, so it reaches only the addresses that a test specifies.
    "network.dns.disabled": True,
    "network.trr.mode": 5,  # no DNS over HTTPS
    "network.proxy.type": 0,
    "network.captive-portal-service.enabled": False,
    "security.fileuri.strict_origin_policy": True,  # as users have it; Playwright would switch it off
    "ui.useOverlayScrollbars": 1,  # as on a phone, and in Playwright's Chromium, where they take no space
}
IS_FIREFOX = os.environ.get("RAFTSIM_FIREFOX") == "1"
PYODIDE = Path(__file__).parents[1] / "node_modules" / "pyodide"  # the version that tests/web/package.json pins
ON_PYODIDE = (pytest.mark.timeout(900),)  # Building the site is slow.
PATIENCE_MS = 180_000  # the machine may be busy with other tests

expect.set_options(timeout=PATIENCE_MS)


def pytest_collection_modifyitems(items: Sequence[pytest.Item]) -> None:
    """The tests share a browser, so they need the same event loop."""
    for item in items:
        if item.path.parent == Path(__file__).parent:
            item.add_marker(pytest.mark.browser)
            item.add_marker(pytest.mark.asyncio(loop_scope="session"), append=False)


def executable() -> str | None:
    """The path of Chromium, if there is one."""
    return next(filter(None, map(shutil.which, BROWSERS)), None)


def chromium_only(reason: str) -> pytest.MarkDecorator:
    return pytest.mark.skipif(IS_FIREFOX, reason=not_applicable(f"only in Chromium: {reason}"))


@pytest_asyncio.fixture(scope="session", loop_scope="session")
async def browser() -> AsyncIterator[Browser]:
    path = shutil.which("firefox") if IS_FIREFOX else executable()
    if path is None:
        pytest.skip(f"no browser on PATH ({'firefox' if IS_FIREFOX else ', '.join(BROWSERS)})")
    async with async_playwright() as playwright:
        if IS_FIREFOX:  # this channel drives Mozilla's own builds, over WebDriver BiDi
            browser = await playwright.firefox.launch(
                channel="moz-firefox", executable_path=path, firefox_user_prefs=PREFERENCES, timeout=PATIENCE_MS
            )
        else:
            browser = await playwright.chromium.launch(executable_path=path, args=FLAGS, timeout=PATIENCE_MS)
        yield browser
        await browser.close()


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    """Three real servers with a leader, for all tests of a file."""
    with running(tmp_path_factory.mktemp("live"), ClusterSpec(3, 0, 0, faults=True)) as cluster:
        yield cluster


@pytest.fixture(scope="session")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """The URL of the web UI as static files, with raftsim in the browser."""
    if not PYODIDE.is_dir():
        pytest.skip("Pyodide isn't installed: run 'npm --prefix tests/web ci'")
    directory = tmp_path_factory.mktemp("site")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(tour_runs, "run_names", lambda: ["leader-crash"])  # the first run that the web UI shows
        assert main(["site", str(directory), f"-pyodide={PYODIDE}"]) == 0
    with served(directory) as url:
        yield url


@pytest.fixture(scope="session")
def visitor(browser: Browser) -> Visit:
    return Visit(browser, PATIENCE_MS)


@pytest_asyncio.fixture(loop_scope="session")
async def visit(visitor: Visit) -> AsyncIterator[Visit]:
    yield visitor
    await visitor.leave()
    found, visitor.complaints = visitor.complaints, []
    assert found == []
