"""Test a run's report in a browser, as its recipient would see it."""

import gzip
import re
from dataclasses import replace
from pathlib import Path

import pytest
from playwright.async_api import expect

from raftsim.bughunt.sweep.distribution import Distribution
from raftsim.bughunt.sweep.seed_result import Figure
from raftsim.report.report_model import Recording, Run
from raftsim.report.report_page import page
from raftsim.report.sweep_page import index
from raftsim.trace.timeline.figures import Outage
from tests.report.runs import broken, from_text, played, saying
from tests.report.runs import trace as trace_of
from tests.web.browser.evil import EVIL, with_markup
from tests.web.browser.look import assert_accessible, assert_fits
from tests.web.browser.visit import Visit

VACUOUS = "  - until: {leader: one}\n  - isolate: n1\n  - heal: all\n"


def runs(which: str) -> list[Run]:
    """Return the runs for one kind of report."""
    found = {
        "passed": lambda: [played("leader-isolated", 7)],
        "violated": lambda: [broken()],
        "vacuous": lambda: [from_text(VACUOUS)],
        "several": lambda: [from_text("  - until: {leader: one}\n"), from_text(VACUOUS)],
    }
    return found[which]()


@pytest.mark.parametrize(
    ("which", "width", "dark"),
    [
        ("passed", 1440, False),
        ("violated", 360, True),
        ("vacuous", 360, False),
        ("several", 1440, True),
    ],
)
async def test_report_is_accessible_and_fits(visit: Visit, tmp_path: Path, which: str, width: int, dark: bool) -> None:
    """Check narrow and wide windows in both color schemes, with all details expanded."""
    file = tmp_path / "report.html"
    file.write_text(page(runs(which)))
    found = await visit(file, width=width, dark=dark)
    await expect(found.get_by_role("heading", level=1)).to_have_count(1)
    await assert_fits(found)
    await found.evaluate("document.querySelectorAll('details').forEach(part => { part.open = true })")
    await assert_fits(found)
    await assert_accessible(found)


@pytest.mark.parametrize("width", [1366, 390])
async def test_failover_is_visible_without_scrolling_sideways(visit: Visit, tmp_path: Path, width: int) -> None:
    file = tmp_path / "report.html"
    file.write_text(page([from_text("  - put: 10\n  - crash: leader\n  - until: {leader: one}\n")]))
    found = await visit(file, width=width)
    band = await found.locator("rect.outage:visible").bounding_box()
    assert band is not None
    assert band["width"] > width / 10
    assert band["x"] + band["width"] <= width


async def test_player_opens_at_a_failed_condition(visit: Visit, tmp_path: Path) -> None:
    file = tmp_path / "report.html"
    file.write_text(page([from_text("  - put: 3\n  - remove: n1\n  - run: 1s\nexpect: {voters: 3, acked: present}\n")]))
    mismatch = "voters is 2 (n2, n3), expected 3"
    found = await visit(file)
    await expect(found.locator("section", has=found.get_by_role("heading", name="Checks"))).to_contain_text(mismatch)
    await found.get_by_role("link", name="Play this run").click()
    await expect(found.locator("#headline")).to_contain_text("A check failed")
    await expect(found.locator("#checks .broken")).to_be_visible()
    await expect(found.locator("#checks .broken")).to_contain_text(mismatch)
    await found.keyboard.press("Home")
    await expect(found.locator("#headline")).not_to_contain_text("A check failed")
    await found.get_by_role("button", name="Go to the event").click()
    await expect(found.locator("#headline")).to_contain_text("A check failed")


async def test_player_shows_the_outages_of_its_report(visit: Visit, tmp_path: Path) -> None:
    """A long run's recording omits heartbeats, so the player mustn't look for outages in it."""
    run = from_text("  - run: 2s\n")
    figures = replace(run.figures, outages=(Outage(1.0, 0.321, 0.0, None, "n1", "n1"),))
    file = tmp_path / "report.html"
    file.write_text(page([replace(run, trace=replace(trace_of(run), figures=figures))]))
    found = await visit(f"{file.as_uri()}#play=1&span=0-2")
    await expect(found.locator("#figures")).to_contain_text("No leader321 ms")


async def test_run_contents_are_escaped(visit: Visit, tmp_path: Path) -> None:
    """No injected script gets far enough to open a dialog, send a request, or violate the security policy."""
    hostile = "\"></style></title><script>alert(1)</script><img src=http://raftsim.invalid/x onerror='alert(2)'>"
    file = tmp_path / "report.html"
    run = played("figure-8", 17, "commit-prior-term")
    assert run.recording is not None
    trace = with_markup(gzip.decompress(run.recording.packed).decode().splitlines())
    recording = Recording(gzip.compress(trace.encode()), whole=False)
    file.write_text(page([replace(saying(broken(), hostile), recording=recording)]))
    found = await visit(file)
    await expect(found.get_by_role("heading", level=1)).to_contain_text(hostile)
    await expect(found.locator("img, script:not([type])")).to_have_count(0)
    await found.get_by_role("link", name="Play this run").click()
    await expect(found.locator("#what")).to_contain_text(EVIL)
    await expect(found.locator("#seen li").last).to_contain_text(hostile)
    await expect(found.locator("main script, main img")).to_have_count(0)


async def test_embedded_run_playback(visit: Visit, tmp_path: Path) -> None:
    """Playback works from a file, without a server. The URL keeps the position, and a link returns to the report."""
    file = tmp_path / "report.html"
    file.write_text(page([from_text(VACUOUS), played("figure-8", 17, "commit-prior-term")]))
    found = await visit(file)
    await found.get_by_role("link", name="Play this run").last.click()
    await expect(found.get_by_role("alert")).to_contain_text("commit quorum was violated at 301 ms")
    await expect(found).to_have_url(re.compile("#play=2&event=\\d+$"))
    await found.keyboard.press("d")
    await found.get_by_label("What if Raft had a bug?").select_option("half of the votes is enough to win")
    await expect(found.locator("#replayed code")).to_contain_text("-seed=17 -mutant=half-of-the-votes")
    await found.get_by_role("link", name="View report").click()
    await expect(found.get_by_role("heading", level=1)).to_have_text("2 scenarios: 1 VACUOUS, 1 FAIL")
    await found.go_back()
    await expect(found.get_by_role("heading", level=1)).to_have_text("figure-8")


async def test_sweep_index(visit: Visit, tmp_path: Path) -> None:
    failure = {
        "failed_check": EVIL,
        "text": f"{EVIL}\n{'x' * 200}",
        "count": 2,
        "replay": f"raftsim run {EVIL} -seed=7",
    }
    distribution = Distribution()
    for seed, seconds in enumerate((0, 0.012, 0.015, 0.7, 1500)):
        distribution.add(seed, Figure(seconds, ongoing=not seconds), passed=bool(seconds))
    found = {
        "subject": EVIL,
        "seeds": [0, 9],
        "done": 9,
        "passed": 5,
        "failed": 2,
        "vacuous": 2,
        "failures": [{"verdict": verdict, "first_seed": 7, **failure} for verdict in ("failed", "vacuous")],
        "figures": {"no_leader": distribution.summary(9, lambda _: EVIL), "write_stall": None},
        "seen": {"leader deposed": {"seeds": 3, "first_seed": 1}},
        "missed": ["disk wiped"],
    }
    file = tmp_path / "sweep.html"
    file.write_text(index(found, {7: "sweep-seed-7.html"}, {}))
    shown = await visit(file, width=360, dark=True)
    await expect(shown.get_by_role("link", name="View the report for seed 7")).to_have_count(2)
    await expect(shown.locator("script, img")).to_have_count(0)
    await assert_fits(shown)
    await assert_accessible(shown)
