"""Measures the page as static files: the size of the download, and the time until something is seen."""

from __future__ import annotations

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
PATIENCE_MS: Final = 600_000
# The page shows a recorded run until the simulated cluster has started.
SHOWN: Final = {
    "tour": "() => document.querySelector('.server[data-touchable]') && performance.now()",
    "live": "() => document.querySelector('#title').textContent === 'Simulation' && performance.now()",
}
FRAMES: Final = """(frames) => new Promise((done) => {
    const began = performance.now();
    const next = () => (frames-- ? requestAnimationFrame(next) : done((performance.now() - began) / 1000));
    next();
})"""


def write_site(folder: Path, pyodide: Path | None) -> None:
    """`pyodide`: the npm package, for a live cluster. Raises BenchmarkError."""
    live = [f"-pyodide={pyodide}"] if pyodide else []
    written = subprocess.run([sys.executable, "-m", "raftsim", "site", str(folder), *live], check=False)
    if written.returncode:
        raise BenchmarkError("the site could not be written")


def starting(browser: Browser, site: Path, name: str) -> Row:
    """Visit a page of the site with an empty cache, then again."""
    with served(site) as address:
        context = browser.new_context(viewport={"width": 1440, "height": 900})
        context.set_default_timeout(PATIENCE_MS)
        page = context.new_page()
        Quiet.asked.clear()
        cold_s, warm_s = (_visit(page, f"{address}/?{name}", SHOWN[name]) for _ in range(2))
        files = {path.partition("?")[0].strip("/") or "index.html" for path in Quiet.asked}
        row = {
            "site": name,
            "megabytes": sum(len(gzip.compress((site / file).read_bytes())) for file in files) / 1e6,
            "cold_s": cold_s,
            "warm_s": warm_s,
            "site_frames_per_s": FRAMES_DRAWN / page.evaluate(FRAMES, FRAMES_DRAWN),
        }
        context.close()
        return row


def _visit(page: Page, address: str, shown: str) -> float:
    """Seconds from the start of the navigation until something is seen."""
    page.goto("about:blank")
    page.goto(address)
    return float(page.wait_for_function(shown).json_value()) / 1000
