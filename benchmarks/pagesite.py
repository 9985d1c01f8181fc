"""Measure the static site's download size and its time to first display."""

import gzip
import subprocess
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Final

from benchmarks.report import Row
from benchmarks.static_host import Quiet, served
from benchmarks.systems import BenchmarkError

if TYPE_CHECKING:
    from playwright.sync_api import Browser, Page

FRAMES_DRAWN: Final = 300
TIMEOUT_MS: Final = 600_000
# The site shows a recorded run until the simulated cluster has started.
SHOWN: Final = {
    "tour": "() => document.querySelector('.server[data-touchable]') && performance.now()",
    "live": "() => document.querySelector('#title').textContent === 'Simulation' && performance.now()",
}
FRAMES: Final = """(frames) => new Promise((done) => {
    const started = performance.now();
    const next = () => (frames-- ? requestAnimationFrame(next) : done((performance.now() - started) / 1000));
    next();
})"""


def write_site(directory: Path, pyodide: Path | None) -> None:
    """Build the static site. `pyodide` is the npm package, which a simulated cluster needs. Raises BenchmarkError."""
    live = [f"-pyodide={pyodide}"] if pyodide else []
    result = subprocess.run([sys.executable, "-m", "raftsim", "site", str(directory), *live], check=False)
    if result.returncode:
        raise BenchmarkError("failed to build the site")


def measure_startup(browser: Browser, site: Path, name: str) -> Row:
    """Load a page of the site twice, first with a cold cache and then with a warm one."""
    with served(site) as address:
        context = browser.new_context(viewport={"width": 1440, "height": 900})
        context.set_default_timeout(TIMEOUT_MS)
        page = context.new_page()
        Quiet.asked.clear()
        cold_s, warm_s = (_visit(page, f"{address}/?{name}", SHOWN[name]) for _ in range(2))
        files = {path.partition("?")[0].strip("/") or "index.html" for path in Quiet.asked}
        row = {
            "site": name,
            "megabytes": sum(len(gzip.compress((site / file).read_bytes(), 9)) for file in files) / 1e6,
            "cold_s": cold_s,
            "warm_s": warm_s,
            "site_frames_per_s": FRAMES_DRAWN / page.evaluate(FRAMES, FRAMES_DRAWN),
        }
        context.close()
        return row


def _visit(page: Page, address: str, shown: str) -> float:
    """Return the number of seconds from the start of navigation until the content is shown."""
    page.goto("about:blank")
    page.goto(address)
    return float(page.wait_for_function(shown).json_value()) / 1000
