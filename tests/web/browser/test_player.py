"""Test `raftsim ui` in a browser, using the paper's Figure 8 with its bug injected, and malicious files."""

import re
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urljoin

import pytest
from playwright.async_api import Page, expect

from raftsim.bughunt.mutants.run_with_mutant import mutant_runner
from raftsim.cli.page.background_commands import BackgroundCommands
from raftsim.scenario.language.load import load
from raftsim.scenario.record_replay import run_traced
from raftsim.web.page_server import PageServer
from tests.trace import runs
from tests.web.browser.evil import EVIL, with_markup
from tests.web.browser.look import COLOR_RULES, assert_accessible, assert_fits, open_panels
from tests.web.browser.visit import Visit

FIGURE_8 = Path(__file__).parents[3] / "scenarios" / "figure-8.yaml"
REPRODUCERS = Path(__file__).parents[3] / "raftsim" / "bughunt" / "mutants" / "reproducers"
MUTANT = "commit-prior-term"
PANELS = ("Messages", "Logs", "Why", "Events", "Checks")


def served(trace: Path) -> PageServer:
    """Return the server that `raftsim ui` would start for this trace."""
    return PageServer(0, trace, search=BackgroundCommands())


@pytest.fixture(scope="module")
def figure_8(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("player") / "figure-8.jsonl"
    run_traced(load(str(FIGURE_8)), 1, lambda _: None, str(path), mutant_runner(MUTANT), MUTANT)
    return path


@pytest.fixture(scope="module")
def url_with_token(figure_8: Path) -> Iterator[str]:
    """The URL with the token for searches."""
    with served(figure_8) as server:
        yield server.url


@pytest.fixture(scope="module")
def address(url_with_token: str) -> str:
    return url_with_token.partition("#")[0]


def lines_of(trace: Path) -> list[str]:
    return trace.read_text().splitlines()


async def at_event(page: Page, number: int | str) -> None:
    await expect(page.locator("#player")).to_have_attribute("data-event", str(number))


async def test_figure_8_shows_violation_and_causes(visit: Visit, address: str) -> None:
    page = await visit(address)
    await expect(page.get_by_role("alert")).to_contain_text(
        "commit quorum was violated at 302 ms: n1, the leader in term 3, committed index 3, whose entry is from term 1"
    )
    what = page.locator("#what")
    await expect(what).to_have_text("n1 commits up to entry 3 as leader in term 3")
    third = page.locator('#rows tr[data-index="3"]')
    await expect(third.locator("small")).to_have_text(["1", "1", "1", "1", "2"])  # the terms
    await expect(third.locator(".sr")).to_have_text(["committed", *["not committed"] * 4])
    steps = await page.locator("#why button").count()
    assert steps > 10
    for _ in range(steps - 1):  # w goes from cause to cause, back to the timer at the start
        before = await what.text_content()
        await page.keyboard.press("w")
        await expect(what).not_to_have_text(before or "")
    await expect(what).to_have_text("n1 sends n3 a heartbeat in term 3 (previous entry 3, term 1; commit index 0)")
    await expect(page.locator("#why .root")).to_have_text("a timer expired, or a connection opened or closed")


async def test_finding_the_point_of_no_return(visit: Visit, url_with_token: str) -> None:
    """Once n5 crashes, n1 always wins the next election, and the bug makes it commit the entry."""
    page = await visit(url_with_token)
    await page.get_by_role("button", name="Find the point of no return").click()
    found = page.locator(".found")
    await expect(found.get_by_role("listitem")).to_have_text(
        [
            "88 msn5 has synced its disk up to write 4",
            "From here, the run can still pass if the remaining steps are skipped.",
            "90 msn5 is killed",
            "90 msn5 is down",
            "From here on, every variation failed.",
        ]
    )
    await assert_accessible(page)
    await found.get_by_role("button", name="n5 is killed").click()
    await at_event(page, 192)


async def test_shrunk_scenario_can_be_run(visit: Visit, figure_8: Path) -> None:
    run = BackgroundCommands()
    shrunk = {"scenario": FIGURE_8.read_text(), "steps": 3, "runs": 9}  # a real search takes many runs
    with PageServer(0, figure_8, search=lambda wish: shrunk if wish["search"] == "shrink" else run(wish)) as server:
        page = await visit(server.url)
        await page.get_by_role("button", name="Shrink").click()
        await page.goto(urljoin(server.url, await page.get_by_role("link", name="Run it").get_attribute("href")))
        await expect(page.locator("#headline")).to_contain_text("Invariant violated: commit quorum")
        await visit.leave()


async def test_page_without_a_server_offers_the_scenario_and_a_command(
    visit: Visit, address: str, tmp_path: Path
) -> None:
    """The reader of a report may not have the scenario file, or may have another version of it."""
    page = await visit(address)
    await page.get_by_role("button", name="Shrink").click()
    async with page.expect_download() as saving:
        await page.locator(".found").get_by_role("link", name="figure-8.yaml").click()
    await (await saving.value).save_as(tmp_path / (await saving.value).suggested_filename)
    command = page.locator(".found code")
    await expect(command).to_have_text(f"raftsim shrink figure-8.yaml -seed=1 -mutant={MUTANT}")
    assert (tmp_path / "figure-8.yaml").read_text() == FIGURE_8.read_text()


async def test_rerun_with_a_mutant(visit: Visit, url_with_token: str) -> None:
    """Remove the bug from the run, then inject other bugs into the fixed run."""
    page = await visit(url_with_token, width=360, dark=True)
    await page.get_by_role("navigation").get_by_role("button", name="Checks").click()
    rule, compared = page.get_by_label("What if Raft had a bug?"), page.locator("#pair-text")
    again = page.get_by_role("button", name="Rerun")
    await page.get_by_role("button", name="What if Raft had a bug?").click()
    await expect(rule).to_be_focused()
    await expect(rule.locator(":checked")).to_have_text("no bug")
    await again.click()
    await expect(compared).to_contain_text(f"mutant {MUTANT}. B: figure-8, seed 1. ")
    await expect(page.locator("#facts")).to_contain_text("pass")
    await page.get_by_role("button", name="Stop comparing").click()
    await page.get_by_role("button", name="Menu").click()
    await page.get_by_role("button", name="Compare").click()
    await rule.select_option("chunks from two snapshots are mixed")
    await again.click()
    await expect(compared).to_contain_text("events match. The mutant made no difference in this run.")
    await rule.select_option("an entry from an older term is committed by counting replicas")
    treated = re.compile("^A leader treats an entry from an earlier term as committed")
    await expect(rule).to_have_accessible_description(treated)
    await again.click()
    await expect(page.locator("#pair-events .B").first).to_contain_text("n1 commits up to entry 3")  # due to the bug
    await expect(page.locator("#what")).to_have_text("n1 commits up to entry 3 as leader in term 3")
    await expect(page.get_by_role("alert")).to_contain_text("commit quorum was violated at 302 ms")
    await expect(page).to_have_title(f"figure-8, mutant {MUTANT} · raftsim")
    await assert_accessible(page)
    await assert_fits(page)


async def test_all_playback_controls(visit: Visit, address: str) -> None:
    page = await visit(f"{address}#event=20&server=n2")
    await at_event(page, 20)
    await expect(page.get_by_role("button", name="n2, follower")).to_have_attribute("aria-pressed", "true")
    await page.keyboard.press("ArrowRight")
    await at_event(page, 21)
    await page.get_by_role("button", name="Previous event").click()
    await at_event(page, 20)
    await page.keyboard.press("e")
    await expect(page.locator("#what")).to_have_text("n1 is the leader in term 1")
    await page.keyboard.press("e")
    await expect(page.locator("#what")).to_have_text("n5 is the leader in term 2")
    await page.keyboard.press("Shift+E")
    await expect(page.locator("#what")).to_have_text("n1 is the leader in term 1")
    await page.get_by_role("button", name="Jump to").click()
    await page.get_by_role("button", name="Next fault").click()
    await expect(page.locator("#what")).to_contain_text("messages (append) from n1 to n3, n4, n5 are held")
    await page.get_by_role("button", name="n1 is down").first.click()
    await expect(page.get_by_role("button", name="n1, down")).to_be_visible()
    await page.keyboard.press("Home")
    await expect(page.locator("#what")).to_have_text("Nothing has happened yet.")
    await page.keyboard.press("v")
    await expect(page.locator("#what")).to_have_text("n1 commits up to entry 3 as leader in term 3")
    await page.get_by_role("slider", name="Playback position").fill("0")
    await at_event(page, 10)  # all events at the start of the run
    await page.get_by_label("Speed").select_option("100")
    await page.keyboard.press("Space")
    await at_event(page, 304)
    await expect(page).to_have_url(f"{address}#event=304&server=n2")


async def test_next_fault_shows_description(visit: Visit, tmp_path: Path) -> None:
    path = tmp_path / "isolated.jsonl"
    run_traced(load(str(FIGURE_8.with_name("leader-isolated.yaml"))), 3, lambda _: None, str(path))
    with served(path) as server:
        page = await visit(server.url)
        await expect(page.locator("#what")).to_have_text("n4 is the leader in term 1")
        await page.keyboard.press("Home")
        await page.keyboard.press("f")
        await expect(page.locator("#what")).to_have_text("n4 is isolated from the other servers")
        await page.keyboard.press("f")
        await expect(page.locator("#what")).to_have_text("all cut links are healed")
        await visit.leave()


async def test_no_animation_with_reduced_motion(visit: Visit, address: str) -> None:
    page = await visit(address)
    await visit.reduce_motion(page)
    await at_event(page, 300)
    await page.keyboard.press("Home")
    await at_event(page, 0)
    await page.get_by_label("Speed").select_option("10")
    await page.keyboard.press("Space")
    await at_event(page, 304)


async def assert_table_matches_diagram(page: Page) -> None:
    await expect(page.get_by_role("table", name="Server status")).to_be_in_viewport()
    rows = [await row.locator("th, td").all_inner_texts() for row in await page.locator("#servers tr:has(td)").all()]
    pictures = [await found.get_attribute("aria-label") for found in await page.locator(".server .shape").all()]
    assert [", ".join(row[:2]) for row in rows] == pictures
    assert [row[2] for row in rows] == await page.locator(".server .term").all_text_contents()


async def test_table_matches_the_diagram(visit: Visit, address: str, tmp_path: Path) -> None:
    page = await visit(f"{address}#event=150")
    await at_event(page, 150)
    await page.keyboard.press("Shift+T")
    await assert_table_matches_diagram(page)
    troubled = tmp_path / "troubled.jsonl"
    runs.troubled(troubled)
    with served(troubled) as server:
        await page.goto(f"{server.url.partition('#')[0]}#event=150")
        await at_event(page, 150)
        await page.keyboard.press("Shift+T")
        await expect(page.locator(".badge:visible")).to_have_text(["2\N{MULTIPLICATION SIGN}", "+500 ms"])
        await expect(page.locator("#ring .flaw")).to_have_text(["300 ms", "10%, 200 kbit/s", "❚❚", "✕"])
        await expect(page.get_by_text("The link between n1 and n2 delays messages by 300 ms.")).to_be_visible()
        await assert_table_matches_diagram(page)
        await page.keyboard.press("End")
        await expect(
            page.get_by_role("button", name="n3, pre-candidate, disk fails every sync with EIO")
        ).to_be_visible()
        await assert_table_matches_diagram(page)
        await assert_accessible(page)
        await visit.leave()


async def assert_accessible_in_both_schemes(page: Page) -> None:
    await assert_accessible(page)
    await page.emulate_media(color_scheme="dark")
    await assert_accessible(page, COLOR_RULES)
    await page.emulate_media(color_scheme="light")


@pytest.mark.parametrize("width", [360, 1440])
async def test_every_view_is_accessible(visit: Visit, address: str, width: int) -> None:
    """Check both the light and dark color schemes."""
    page = await visit(address, width=width)
    await expect(page.get_by_role("alert")).to_be_visible()
    if width > 1000:
        await open_panels(page, "Messages", "Checks")
    for panel in PANELS if width < 1000 else ("",):
        if panel:
            await page.get_by_role("navigation").get_by_role("button", name=panel).click()
            await expect(page.get_by_role("region", name="What happened" if panel == "Why" else panel)).to_be_visible()
        await assert_accessible_in_both_schemes(page)
        await assert_fits(page)
    await page.keyboard.press("Shift+T")
    await expect(page.get_by_role("table", name="Server status")).to_be_in_viewport()
    await assert_accessible_in_both_schemes(page)
    await assert_fits(page)
    await page.keyboard.press("?")
    await expect(page.get_by_role("dialog")).to_be_visible()
    await assert_accessible_in_both_schemes(page)


async def test_client_history_is_checked(visit: Visit, tmp_path: Path) -> None:
    """A client misses its own write. Each operation links to its request, and the illegal one to its response."""
    path, bug = tmp_path / "stale.jsonl", "read-before-own-commit"
    run_traced(load(str(REPRODUCERS / f"{bug}.yaml")), 1, lambda _: None, str(path), mutant_runner(bug), bug)
    with served(path) as server:
        page = await visit(server.url)
        await open_panels(page, "Checks")
        await page.get_by_role("button", name="Check the client history").click()
        seen = page.locator("#seen")
        await expect(seen.locator("p")).to_have_text("✖ Not linearizable. No ordering explains these 2 operations:")
        wrote, read = await seen.get_by_role("button").all()
        await expect(read).to_have_text(re.compile("✖ client 1 reads default/scenario/put-1/key-0: nothing$"))
        await assert_accessible(page)
        await wrote.click()
        await expect(page.locator("#what")).to_have_text(re.compile("^n1 receives a request"))
        await read.click()
        await expect(page.locator("#what")).to_have_text(re.compile("^n2 responds"))
        await visit.leave()


async def test_trace_contents_are_escaped(visit: Visit, figure_8: Path, tmp_path: Path) -> None:
    path = tmp_path / "evil.jsonl"
    path.write_text(with_markup(lines_of(figure_8)))
    with served(path) as server:
        page = await visit(server.url)
        await expect(page.locator("#what")).to_contain_text(EVIL)
        for key in ("f", "e", "c", "End", "Home", "Space"):
            await page.keyboard.press(key)
        assert await page.locator("img:not([src='icon.svg']), main script").count() == 0
        await visit.leave()


async def test_incomplete_trace_shows_error(visit: Visit, figure_8: Path, tmp_path: Path) -> None:
    short = tmp_path / "short.jsonl"
    short.write_text("\n".join(lines_of(figure_8)[:100]) + "\n")
    with served(short) as server:
        page = await visit(server.url)
        await expect(page.get_by_role("heading", name="Can't open this file")).to_be_visible()
        await expect(page.locator("#welcome-text")).to_have_text(
            "The trace is incomplete: the file ends after 99 events."
        )
        await assert_accessible(page)
        await page.locator("#file").set_input_files(figure_8)  # another file can be opened instead
        await expect(page.get_by_role("heading", level=1)).to_have_text("figure-8")
        await visit.leave()
