"""Take the documentation's screenshots: `python -m tests.web.browser.pictures [NAME...]`."""

import re
import shutil
import subprocess
import sys
from base64 import b64encode
from pathlib import Path
from tempfile import TemporaryDirectory

from playwright.sync_api import Page, expect, sync_playwright

from benchmarks.isolation import isolate
from raftsim.cli.page.background_commands import BackgroundCommands
from raftsim.cli.page.tour_traces import tour_trace
from raftsim.web.page_server import PageServer
from tests.docs.pages import DOCS
from tests.web.browser.conftest import BROWSERS, FLAGS, PATIENCE_MS

FOLDER = DOCS / "images"
RAFTSIM = (sys.executable, "-m", "raftsim")


def open_run(page: Page, *args: str) -> None:
    with TemporaryDirectory() as directory:
        trace = Path(directory) / "run.jsonl.gz"
        subprocess.run([*RAFTSIM, "run", *args, f"-trace={trace}"], stdout=subprocess.DEVNULL, check=False)
        page.locator("#file").set_input_files(trace)
        expect(page.get_by_role("heading", level=1)).to_have_text(args[0])
        expect(page.locator("#facts .verdict")).to_be_visible()  # the trace has fully loaded
        page.keyboard.press("Home")


def figure_8(page: Page) -> None:
    open_run(page, "figure-8", "-seed=1", "-mutant=commit-prior-term")
    page.keyboard.press("v")
    expect(page.locator("#what")).to_have_text("n1 commits up to entry 3 as leader in term 3")
    page.screenshot(path=FOLDER / "figure-8.png")


def rule(page: Page) -> None:
    """Capture Figure 8 next to the same run with a mutant injected."""
    open_run(page, "figure-8", "-seed=5")
    page.keyboard.press("d")
    page.get_by_label("What if Raft had a bug?").select_option("commit-prior-term")
    page.get_by_role("button", name="Rerun").click()
    expect(page.locator("#what")).to_have_text("n1 commits up to entry 3 as leader in term 3")
    page.screenshot(path=FOLDER / "rule.png")


def peer_removal(page: Page) -> None:
    """Capture a demo cluster after killing its leader from the web UI, and again after removing that peer."""
    page.set_viewport_size({"width": 1366, "height": 768})
    with subprocess.Popen([*RAFTSIM, "demo", "-http-port=0", "-rpc-port=0"], stdout=subprocess.PIPE, text=True) as demo:
        try:
            assert demo.stdout is not None
            page.goto(next(line.split()[-1] for line in demo.stdout if "Web UI:" in line))
            expect(page.locator("#headline")).to_contain_text("3/3")
            page.get_by_role("button", name="Write").click()
            expect(page.locator("#rows .applied .command")).to_have_count(3)
            for button, part, text, name in (
                ("Kill the leader", "#headline", re.compile(r"leader n\d, 2/3"), "live"),
                ("Remove", "#change-response", "200 OK", "peer-removal"),
            ):
                page.get_by_role("button", name=button).click()
                expect(page.locator(part)).to_contain_text(text)
                expect(page.locator("#now")).to_have_attribute("aria-pressed", "true")  # slow motion is over
                page.mouse.move(0, 0)
                page.screenshot(path=FOLDER / f"{name}.png")
        finally:
            demo.terminate()


SCENES = {  # the caption of the stop to capture in each lecture
    "election": "Which server will ask",
    "split-vote": "Each has two of the four votes",
    "replication": "and the client gets its response",
    "conflict": "now differ at the same index",
    "figure-8": "n5 overwrites the entry that the majority had",
    "membership": "All the new members have the entry",
    "reads": "It asks a majority whether it's still the leader",
}


def lecture(page: Page) -> None:
    """Capture one stop from each lecture at projector size."""
    page.emulate_media(reduced_motion="reduce")
    page.set_viewport_size({"width": 1280, "height": 720})
    address = re.split("[?#]", page.url)[0]
    told = page.locator("#tour-text")
    for name, text in SCENES.items():
        page.goto(f"{address}?lecture={name}")
        expect(told).not_to_be_empty(timeout=30_000)
        while text not in (before := told.inner_text()):
            page.keyboard.press("PageDown")
            expect(told).not_to_have_text(before)
        page.evaluate("() => new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))")  # is drawn
        page.screenshot(path=FOLDER / f"lecture-{name}.png")


FIRST_MINUTE = (  # the caption to wait for, and the server to click ("" clicks the button instead)
    ("Click the server to see", "n1"),
    ("The server is gone, and so is x", ""),
    ("will ask first", "n3"),
    ("had the shortest timer", ""),
    ("kill the leader", "n3"),
    ("x is still 5", ""),
)


def tour(page: Page) -> None:
    """Capture the tour's first six stops at phone size, side by side."""
    page.emulate_media(reduced_motion="reduce")
    page.set_viewport_size({"width": 390, "height": 640})
    pictures = []
    for text, server in FIRST_MINUTE:
        expect(page.locator("#tour-text")).to_contain_text(text)
        page.evaluate("() => new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))")  # is drawn
        pictures.append(f'<img src="data:image/png;base64,{b64encode(page.screenshot()).decode()}">')
        page.locator(f'[data-name="{server}"]' if server else "#tour-next").click(force=True)
    page.goto("about:blank")
    page.set_viewport_size({"width": 1186, "height": 1292})
    page.set_content(
        f'<body style="margin: 4px; display: flex; flex-wrap: wrap; gap: 4px; background: #888">{"".join(pictures)}'
    )
    page.screenshot(path=FOLDER / "tour.png")


def report(page: Page) -> None:
    with TemporaryDirectory() as directory:
        file = Path(directory) / "run.html"
        run = [*RAFTSIM, "run", "leader-isolated", "-seed=7", f"-report={file}"]
        subprocess.run(run, stdout=subprocess.DEVNULL, check=True)
        page.goto(file.as_uri())
        page.screenshot(path=FOLDER / "report-servers.png", clip={"x": 150, "y": 0, "width": 1140, "height": 574})


PICTURES = {
    "figure-8": figure_8,
    "rule": rule,
    "peer-removal": peer_removal,
    "lecture": lecture,
    "tour": tour,
    "report": report,
}


def take(names: list[str]) -> None:
    expect.set_options(timeout=PATIENCE_MS)
    with PageServer(0, tour=tour_trace, search=BackgroundCommands()) as server, sync_playwright() as playwright:
        path = next(filter(None, map(shutil.which, BROWSERS)))
        browser = playwright.chromium.launch(executable_path=path, args=FLAGS)
        for name in names:
            page = browser.new_page(viewport={"width": 1440, "height": 900}, color_scheme="light")
            page.goto(server.url)
            PICTURES[name](page)
        browser.close()


if __name__ == "__main__":
    isolate()
    take(sys.argv[1:] or list(PICTURES))
