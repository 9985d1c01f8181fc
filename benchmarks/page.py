"""Measure the web UI in a browser: python -m benchmarks.page -help

This measures the time to open a trace, the playback frame rate, the time until the live view shows that a leader was
killed, and the download size and startup time of the static site. Other programs on the machine can slow all of these
down, so the web UI's CPU time is also measured. That's the total that the renderer processes have used since they
started.

Load times are measured from the start of navigation. Each frame advances the clock by 1/60 of a second, so every run
draws the same frames.
"""

import shutil
import sys
import tempfile
import time
from argparse import Namespace
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from importlib.util import find_spec
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING, Final

from benchmarks.options import count, counts, parser, run, some_of
from benchmarks.pagesite import measure_startup, write_site
from benchmarks.pagetraces import CROWDED, crowded, long
from benchmarks.raftsim_system import DEFAULTS
from benchmarks.report import Cells, Row, progress, publish
from benchmarks.systems import BenchmarkError
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.merged_events import MergedEvents
from raftsim.trace.trace_parts import parts_file
from raftsim.web.page_server import PageServer

if TYPE_CHECKING:
    from playwright.sync_api import Browser, CDPSession, Page

PYODIDE: Final = Path("tests/web/node_modules/pyodide")  # the tests' copy, if npm has installed it
SITE_LABELS: Final = {"tour": "time to first click", "live": "time to first display"}
PARTS: Final = ("open", "frames", "kill", "site")
FLAGS: Final = ("--disable-background-networking", "--disable-component-update", "--disable-gpu")
TIMEOUT_MS: Final = 600_000
FRAMES_DRAWN: Final = 120
SCRIPT_METRICS: Final = ("ScriptDuration", "RecalcStyleDuration", "LayoutDuration")

# Scripts that run in the browser. The web UI shows a verdict once it has loaded the whole trace.
SHOWN: Final = "() => document.querySelector('#player[data-event]') && performance.now()"
READ: Final = "() => document.querySelector('#facts .verdict') && performance.now()"
# Move the slider for a long run, and return the number of milliseconds until that event is shown.
SEEK: Final = """async (event) => {
    const [player, slider] = ["#player", "#long input"].map((place) => document.querySelector(place));
    const started = performance.now();
    slider.value = event;
    slider.dispatchEvent(new Event("change"));
    while (Number(player.dataset.event) !== event) await new Promise(requestAnimationFrame);
    return performance.now() - started;
}"""
SLOW_PLAYBACK: Final = """() => {
    const speed = document.querySelector("#speed");
    speed.value = "0.005";
    speed.dispatchEvent(new Event("change"));
}"""
FRAMES: Final = """(frames) => new Promise((done) => {
    const started = Date.now();
    const next = () => (frames-- ? requestAnimationFrame(next) : done((Date.now() - started) / 1000));
    next();
})"""
# Advance the browser's clock by 1/60 s per frame, so that every run draws the same frames.
CLOCK: Final = """
const ask = requestAnimationFrame.bind(window);
let now = 0;
performance.now = () => now;
window.requestAnimationFrame = (draw) => ask(() => draw(now));
ask(function next() {
    now += 1000 / 60;
    ask(next);
});
"""
SHOWN_AS_DOWN: Final = "(name) => document.querySelector(`.server.down[data-name='${name}']`) && Date.now()"


def measure_seek(browser: Browser, trace: Path, events: int) -> Iterator[Row]:
    """Measure the time to jump to a distant point in a long run."""
    with PageServer(0, trace) as server, _open_page(browser, server.url) as page:
        page.wait_for_function(READ)
        for tenth in (9, 1, 5, 2, 8):
            yield {"events": events, "moment_s": page.evaluate(SEEK, events // 10 * tenth) / 1000}


def measure_open(browser: Browser, trace: Path, events: int) -> Row:
    """Measure the time from the start of navigation until the run is shown, and until the trace is fully loaded."""
    before_s = _cpu_s(browser)
    with PageServer(0, trace) as server, _open_page(browser, server.url) as page:
        shown_ms = page.wait_for_function(SHOWN).json_value()
        shown_cpu_s = _cpu_s(browser) - before_s
        read_ms = page.wait_for_function(READ, polling=100).json_value()  # Polling on every frame would use CPU time.
        return {
            "events": events,
            "shown_s": shown_ms / 1000,
            "shown_cpu_s": shown_cpu_s,
            "read_s": read_ms / 1000,
            "cpu_s": _cpu_s(browser) - before_s,
        }


def measure_playback(browser: Browser, trace: Path, messages: int) -> Row:
    """Measure the frame rate with hundreds of messages in flight.

    Playback is slowed down so that the cost of drawing dominates the cost of reading events.
    """
    with PageServer(0, trace) as server, _open_page(browser, f"{server.url}#event={CROWDED}", CLOCK) as page:
        page.wait_for_function(READ)
        page.evaluate(SLOW_PLAYBACK)
        page.keyboard.press("Space")
        page.evaluate(FRAMES, FRAMES_DRAWN // 4)  # Let the browser compile the drawing code.
        session = page.context.new_cdp_session(page)
        session.send("Performance.enable", {"timeDomain": "threadTicks"})
        before_s, script_before_s = _cpu_s(browser), _script_cpu_s(session)
        elapsed_s = page.evaluate(FRAMES, FRAMES_DRAWN)
        return {
            "messages": messages,
            "frames_per_s": FRAMES_DRAWN / elapsed_s,
            "cpu_ms_a_frame": 1000 * (_cpu_s(browser) - before_s) / FRAMES_DRAWN,
            "ours_ms_a_frame": 1000 * (_script_cpu_s(session) - script_before_s) / FRAMES_DRAWN,
        }


def measure_kill(browser: Browser, trials: int) -> Iterator[Row]:
    """Measure the time from `kill -9` of the leader until the live view shows that it's down."""
    with tempfile.TemporaryDirectory(prefix="raftsim-benchmark-") as directory:
        cluster = LocalCluster.create(Path(directory) / "cluster", DEFAULTS, tied=True)
        try:
            cluster.start()
            with (
                MergedEvents(cluster) as events,
                PageServer(0, feed=events.follow) as server,
                _open_page(browser, server.url) as page,
            ):
                for _ in range(trials):
                    leader = cluster.await_leader(TIMEOUT_MS / 1000)
                    if leader is None:
                        raise BenchmarkError("no leader was elected")
                    page.wait_for_selector(f".server.leader[data-name='{leader.name}']")
                    page.keyboard.press("l")  # The web UI may still be showing the last election in slow motion.
                    killed_at = time.time()
                    cluster.kill(leader.name)
                    yield {
                        "seen_s": page.wait_for_function(SHOWN_AS_DOWN, arg=leader.name).json_value() / 1000 - killed_at
                    }
                    cluster.restart(leader.name)
        finally:
            cluster.destroy()


@contextmanager
def _open_page(browser: Browser, address: str, script: str = "") -> Iterator[Page]:
    page = browser.new_page(viewport={"width": 1440, "height": 900})
    page.set_default_timeout(TIMEOUT_MS)
    page.add_init_script(script)
    page.goto(address)
    yield page
    page.close()


def _cpu_s(browser: Browser) -> float:
    """Return the total CPU time used by the browser's renderer processes."""
    session = browser.new_browser_cdp_session()
    processes = session.send("SystemInfo.getProcessInfo")["processInfo"]
    session.detach()
    return sum(float(process["cpuTime"]) for process in processes if process["type"] == "renderer")


def _script_cpu_s(session: CDPSession) -> float:
    """Return the total CPU time used for scripts, styles, and layout, excluding painting."""
    metrics = session.send("Performance.getMetrics")["metrics"]
    return sum(float(metric["value"]) for metric in metrics if metric["name"] in SCRIPT_METRICS)


def main(args: Sequence[str]) -> None:
    options = parser("page", "Measure the web UI in Chromium.", ())
    options.add_argument(
        "-parts",
        type=some_of(PARTS),
        default=list(PARTS),
        help=f"measurements to run: {', '.join(PARTS)} (default: all)",
    )
    options.add_argument("-events", type=counts, default=[100_000], help="trace sizes, in events (default: 100000)")
    options.add_argument("-trials", type=count, default=10, help="number of times to kill the leader (default: 10)")
    options.add_argument(
        "-pyodide",
        type=Path,
        metavar="DIR",
        help=f"Pyodide package for the site's simulated cluster (default: {PYODIDE})",
    )
    options.add_argument(
        "-rounds",
        type=count,
        default=3,
        help="repetitions of the other measurements; the median is reported (default: 3)",
    )
    arguments = options.parse_args(args)
    path = shutil.which("chromium")
    if path is None or find_spec("playwright") is None:
        raise BenchmarkError("this benchmark requires chromium on the PATH and playwright from PyPI")
    from playwright.sync_api import sync_playwright

    rows: list[Row] = []
    with sync_playwright() as playwright, tempfile.TemporaryDirectory(prefix="raftsim-benchmark-") as directory:
        browser = playwright.chromium.launch(executable_path=path, args=FLAGS)
        for row in _run_measurements(browser, Path(directory), arguments):
            progress(
                "  ".join(
                    f"{key} {value:,.2f}" if isinstance(value, float | int) else str(value)
                    for key, value in row.items()
                )
            )
            rows.append(row)
        browser.close()
    publish(arguments, "page", args, rows, [_cells(rows)])


def _run_measurements(browser: Browser, directory: Path, arguments: Namespace) -> Iterator[Row]:
    trace = directory / "run.jsonl.gz"
    for events in arguments.events if "open" in arguments.parts else ():
        progress(f"generating a trace with {events:,} events")
        long(trace, events)
        if parts_file(trace).exists():
            yield from measure_seek(browser, trace, events)
            parts_file(trace).unlink()  # Force the web UI to load the whole trace.
        for _ in range(arguments.rounds):
            yield measure_open(browser, trace, events)
    if "frames" in arguments.parts:
        messages = crowded(trace)
        for _ in range(arguments.rounds):
            yield measure_playback(browser, trace, messages)
    if "kill" in arguments.parts:
        yield from measure_kill(browser, arguments.trials)
    if "site" in arguments.parts:
        pyodide = arguments.pyodide or (PYODIDE if PYODIDE.is_dir() else None)
        write_site(directory / "site", pyodide)
        for _ in range(arguments.rounds):
            yield measure_startup(browser, directory / "site", "tour")
            if pyodide:
                yield measure_startup(browser, directory / "site", "live")


def _cells(rows: Sequence[Row]) -> Cells:
    def median_of(key: str, **filters: int | str) -> float:
        return float(median(row[key] for row in rows if key in row and filters.items() <= row.items()))

    cells = [["web UI", "median"]]
    for events in dict.fromkeys(row["events"] for row in rows if "events" in row):
        cells += [
            [f"{events:,} events: time to first display", f"{median_of('shown_s', events=events):.2f} s"],
            ["CPU time to first display", f"{median_of('shown_cpu_s', events=events):.2f} s"],
            ["time to load all events", f"{median_of('read_s', events=events):.2f} s"],
            ["CPU time to load all events", f"{median_of('cpu_s', events=events):.2f} s"],
        ]
        if any("moment_s" in row and row["events"] == events for row in rows):
            cells.append(["time to seek, with the .parts file", f"{median_of('moment_s', events=events):.2f} s"])
    if any("messages" in row for row in rows):
        cells += [
            [f"9 servers, {median_of('messages'):.0f} messages: frame rate", f"{median_of('frames_per_s'):.0f}/s"],
            ["CPU time per frame", f"{median_of('cpu_ms_a_frame'):.1f} ms"],
            ["script, style, and layout time per frame", f"{median_of('ours_ms_a_frame'):.1f} ms"],
        ]
    if any("seen_s" in row for row in rows):
        cells.append(["time to show a killed leader", f"{1000 * median_of('seen_s'):.0f} ms"])
    for site in dict.fromkeys(row["site"] for row in rows if "site" in row):
        cells += [
            [f"static site, {site}: {SITE_LABELS[site]}", f"{median_of('cold_s', site=site):.2f} s"],
            ["with a warm cache", f"{median_of('warm_s', site=site):.2f} s"],
            ["frame rate", f"{median_of('site_frames_per_s', site=site):.0f}/s"],
        ]
        if site == "live":  # The tour loads the simulator in the background, so its size depends on timing.
            cells.append(["compressed size", f"{median_of('megabytes', site=site):.1f} MB"])
    return cells


if __name__ == "__main__":
    run(lambda: main(sys.argv[1:]))
