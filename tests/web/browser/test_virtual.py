"""Test the web UI with a simulated cluster: pausing, single-stepping, slow motion, and actions."""

import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Any
from urllib.parse import quote

import pytest
from playwright.async_api import Locator, Page, TimeoutError, expect

from raftsim.check.violation import Violation
from raftsim.cli.page.demo_page import serve_simulated_page
from raftsim.scenario.interactive.time_travel import RewindableCluster
from raftsim.trace.file import TraceReader
from tests.scenario.interactive.serving import remembered
from tests.web.browser.conftest import ON_PYODIDE
from tests.web.browser.live import follow_to_health
from tests.web.browser.look import assert_accessible, assert_fits, open_panels
from tests.web.browser.visit import Visit

STEPS = 50  # events after which there must have been a heartbeat
# The position of the chosen message's mark, and the opacity of the drawn message there. The web UI follows the cluster
# until the last event in one or two frames, and both move with it.
DOT = """async () => {
  for (let frame = 0; frame < 3; frame++) await new Promise(requestAnimationFrame);
  const mark = document.querySelector(".held .chosen").getBoundingClientRect();
  const [x, y] = [mark.x + mark.width / 2, mark.y + mark.height / 2];
  const canvas = document.querySelector("#ring canvas");
  const { left, top, width } = canvas.getBoundingClientRect();
  const scale = canvas.width / width;
  return [x, y, canvas.getContext("2d").getImageData((x - left) * scale, (y - top) * scale, 1, 1).data[3]];
}"""
# While time passes: selects each server by its number and notes the server of the actions one frame later.
WHOM = """async () => {
  const found = [];
  for (const key of "123123") {
    document.body.dispatchEvent(new KeyboardEvent("keydown", {key, bubbles: true}));
    await new Promise(requestAnimationFrame);
    found.push(document.querySelector("#whom").textContent.slice(0, 2));
  }
  return found;
}"""


@pytest.fixture(scope="module")
def history() -> Iterator[RewindableCluster]:
    with remembered() as (history, _):
        yield history


@pytest.fixture(scope="module")
def server(history: RewindableCluster) -> Iterator[str]:
    with serve_simulated_page(history) as url:
        yield url


@pytest.fixture(scope="module")
def folder(site: str) -> str:
    """Return the URL of the static site, which simulates its cluster in the browser."""
    return f"{site}/?live&nodes=3"


@pytest.fixture(scope="module", params=["server", pytest.param("folder", marks=ON_PYODIDE)])
def address(request: pytest.FixtureRequest) -> str:
    return request.getfixturevalue(request.param)


async def opened(visit: Visit, address: str, **window: Any) -> Page:
    """Open the web UI and wait for the cluster. The static site shows a recorded run first."""
    page = await visit(address, **window)
    await expect(page.get_by_role("heading", name="Simulation")).to_be_visible()
    return page


async def test_clock_pauses_and_resumes(visit: Visit, address: str) -> None:
    page = await opened(visit, address)
    clock, play, live = page.locator("#clock"), page.locator("#play"), page.locator("#now")
    leader = page.get_by_role("button", name=re.compile("n[123], leader"))
    await expect(leader).to_be_visible()
    await page.keyboard.press("u")
    await expect(page.locator("#done")).to_have_text("Nothing to undo.")
    await page.keyboard.press(" ")
    await expect(play).to_have_attribute("aria-pressed", "false")
    await leader.click()
    await page.keyboard.press("x")
    await expect(page.locator("#done")).to_have_text(re.compile("Killed n[123]."))
    await expect(page.get_by_role("button", name=re.compile("n[123], down"))).to_be_visible()
    held = await clock.inner_text()
    await page.keyboard.press("ArrowRight")
    await expect(clock).not_to_have_text(held)
    await expect(leader).not_to_be_visible()
    await page.keyboard.press("Shift+A")
    await expect(page.locator("#done")).to_have_text(re.compile("n[123] timed out, and is asking for votes."))
    await page.locator("#speed").select_option("1")
    await expect(play).to_have_attribute("aria-pressed", "true")
    await expect(leader).to_be_visible()  # perhaps the third server: it may refuse a vote so soon after the crash
    await expect(live).to_have_attribute("aria-pressed", "true")
    await page.get_by_text("Your actions as a scenario").click()
    async with page.expect_popup() as opening:
        await page.get_by_role("link", name="Replay from the start").click()
    played = await opening.value
    await expect(played.get_by_role("heading", name="by-hand")).to_be_visible()
    await open_panels(played, "Checks")
    await expect(played.get_by_role("button", name="What if Raft had a bug?")).to_be_visible()


async def test_highlighted_button_follows_the_verdict(visit: Visit, address: str) -> None:
    page = await opened(visit, address)
    await follow_to_health(page)
    await page.get_by_role("button", name="Kill the leader").click()
    await expect(page.locator("#headline")).to_contain_text(re.compile("Degraded: leader n[123], 2/3 servers up"))
    await follow_to_health(page)
    await expect(page.locator("#top-tolerance")).to_have_text("1 failure")


@pytest.mark.timeout(900)
async def test_operator_steps_run_in_the_browser(visit: Visit, site: str) -> None:
    script = quote("name: handed-over\ncluster: {nodes: 3}\nsteps: [{until: {leader: one}}, {transfer: follower}]\n")
    page = await visit(f"{site}/?by-hand=1#script={script}")
    await expect(page.locator("#facts .verdict")).to_have_text("pass")


async def test_clock_pauses_in_presentation_mode(visit: Visit, address: str) -> None:
    page = await opened(visit, address)
    clock, play = page.locator("#clock"), page.locator("#play")
    await expect(page.get_by_role("button", name=re.compile("n[123], leader"))).to_be_visible()
    await page.keyboard.press("P")
    await expect(clock).to_be_hidden()
    await page.keyboard.press(" ")
    await expect(play).to_have_attribute("aria-pressed", "false")
    held = await clock.text_content() or ""
    await page.keyboard.press("ArrowRight")
    await expect(clock).not_to_have_text(held)
    await page.keyboard.press("PageUp")
    await expect(page.locator("#headline")).to_contain_text(re.compile("s in the past"))
    await page.keyboard.press("l")
    await expect(page.locator("#headline")).not_to_contain_text("the past")
    await page.keyboard.press(" ")
    await expect(play).to_have_attribute("aria-pressed", "true")


async def test_undo_and_rewind(visit: Visit, address: str) -> None:
    page = await opened(visit, address, width=360, dark=True)
    done, down = page.locator("#done"), page.get_by_role("button", name=re.compile("n[123], down"))
    leader = page.get_by_role("button", name=re.compile("n[123], leader"))
    await expect(leader).to_be_visible()
    before = await down.count()
    await leader.click()
    await page.keyboard.press("x")
    await expect(down).to_have_count(before + 1)
    await page.keyboard.press("ArrowLeft")
    await expect(page.get_by_role("button", name="Continue from here")).to_have_accessible_description(
        re.compile("discards the last")
    )
    await assert_accessible(page)
    await assert_fits(page)
    async with page.expect_download() as saving:
        await page.get_by_role("button", name="Save the run").click()
    with TraceReader(str(await (await saving.value).path())) as trace:
        assert "crash" in {record.kind for record in trace}
    await page.keyboard.press("u")
    await expect(done).to_have_text(re.compile("Rewound to .* and paused, undoing .* and 1 action."))
    await expect(down).to_have_count(before)
    await expect(leader).to_have_attribute("aria-pressed", "true")
    await page.keyboard.press("Home")
    await page.keyboard.press("e")
    await page.keyboard.press("b")
    await expect(done).to_have_text(re.compile("Rewound to 0.* and paused"))
    await expect(page.locator("#now")).to_have_attribute("aria-pressed", "true")
    await play(page)


async def play(page: Page) -> None:
    """Resume the clock. On a busy machine, the first key press can arrive before the UI has caught up."""
    pressed = page.locator('#play[aria-pressed="true"]')
    for _ in range(3):
        await page.keyboard.press(" ")
        with suppress(TimeoutError):
            await pressed.wait_for(timeout=20_000)
            return
    await expect(pressed).to_be_visible()


async def wait_for_event(page: Page, text: str) -> None:
    await expect(page.locator("#scrub")).to_have_attribute("aria-valuetext", re.compile(text))


async def pause_for_intercepting(page: Page) -> None:
    """Pause the clock, open the message controls, and wait until the UI shows the latest event.

    The trace arrives separately from an action's response, so this adds a harmless hold, m1, and waits for its event.
    """
    await page.keyboard.press(" ")
    await expect(page.locator("#play")).to_have_attribute("aria-pressed", "false")
    await page.keyboard.press("m")
    await page.get_by_label("Message type").select_option("timeout-now")
    await page.locator("#hold").click()
    await wait_for_event(page, "are held")


async def to_a_message(page: Page) -> Locator:
    """Advance time until a message can be intercepted, and return its controls. The UI must show the latest event."""
    act, player = page.get_by_role("region", name="Actions"), page.locator("#player")
    letters = act.get_by_role("group", name="Intercept a message")
    await act.get_by_role("heading", name="Actions", exact=True).click()
    for _ in range(STEPS):
        if await letters.is_visible():
            return letters
        seen = await player.get_attribute("data-event") or ""
        await page.keyboard.press("ArrowRight")
        await expect(player).not_to_have_attribute("data-event", seen)
    pytest.fail(f"no message was in flight after {STEPS} steps")


@pytest.fixture
def new_server() -> Iterator[str]:
    with remembered() as (history, _), serve_simulated_page(history) as url:
        yield url


async def test_message_is_not_offered_again_after_its_release(new_server: str, visit: Visit) -> None:
    page = await opened(visit, new_server)
    await expect(page.get_by_role("button", name=re.compile("n[123], leader"))).to_be_visible()
    await pause_for_intercepting(page)
    controls = await to_a_message(page)
    message = await controls.get_by_label("Message in flight").input_value()
    await controls.get_by_role("button", name="Hold").click()
    deliver = page.get_by_role("button", name="Deliver m2")
    await deliver.click()
    await expect(deliver).to_have_count(0)
    assert await page.locator(f'#letter option[value="{message}"]').count() == 0


async def test_intercepting_messages_and_partitioning_servers(visit: Visit, address: str) -> None:
    page = await opened(visit, address)
    act, done = page.get_by_role("region", name="Actions"), page.locator("#done")
    await expect(page.get_by_role("button", name=re.compile("n[123], leader"))).to_be_visible()
    assert await page.evaluate(WHOM) == ["n1", "n2", "n3"] * 2
    await pause_for_intercepting(page)
    letters = await to_a_message(page)
    x, y, opaque = await page.evaluate(DOT)
    assert opaque == 255
    await page.mouse.click(x, y)
    await expect(letters.get_by_label("Message in flight")).to_be_focused()
    await letters.get_by_role("button", name="Hold").click()
    await expect(done).to_have_text(re.compile(r"The [\w-]+ from n[123] to n[123] is held as m2\."))
    await act.get_by_role("button", name="Drop m2").click()
    await expect(done).to_have_text("Dropped 1 message held as m2.")
    await wait_for_event(page, "dropped manually")
    letters = await to_a_message(page)
    await letters.get_by_label("Delay length").select_option("50 ms")
    await letters.get_by_role("button", name="Delay").click()
    await expect(done).to_have_text(re.compile(r"is delayed \(held as m3\)\."))
    late = act.get_by_role("button", name="Drop m3")
    await expect(late).to_be_visible()
    await act.get_by_role("heading", name="Actions", exact=True).click()
    await page.keyboard.press(" ")
    await expect(late).to_have_count(0)  # delivered by the clock of the cluster

    await page.keyboard.press("1")
    await act.get_by_text("Link faults", exact=True).click()
    await act.get_by_label("Link to").select_option("n3")
    await act.get_by_label("both ways").check()
    for flaw in ("delay 50ms", "loss 50%", "bandwidth 100kbit"):
        await act.get_by_label("Link fault", exact=True).select_option(flaw)
        await act.get_by_role("button", name="Apply").click()
        name, value = flaw.split()
        await expect(page.locator("#script")).to_contain_text(
            f"link: {{from: [n1, n3], to: [n1, n3], {name}: {value}}}"
        )
    await expect(done).to_have_text("Updated the link n1 <-> n3.")

    stage = await page.locator("#ring svg").last.bounding_box()
    assert stage is not None
    middle = stage["y"] + stage["height"] / 2
    await page.mouse.move(stage["x"] + 5, middle)
    await page.mouse.down()
    await page.mouse.move(stage["x"] + stage["width"] - 5, middle)
    await page.mouse.up()
    await expect(done).to_have_text("Partitioned the network into n1 | n2 n3.")
    await expect(page.locator("#ring .group")).to_have_count(2)
    await expect(page.locator("#standing")).to_have_text("Partitioned: n1 | n2, n3.")
    await page.keyboard.press("g")
    await expect(act.get_by_role("checkbox", name="n1")).to_be_focused()
    await assert_accessible(page)


async def test_violation_stops_the_clock(visit: Visit, server: str, history: RewindableCluster) -> None:
    page = await visit(server)
    player, act = page.locator("#player"), page.get_by_role("region", name="Actions")
    await expect(page.locator("#now")).to_have_attribute("aria-pressed", "true")
    world = history.present.target.world
    world.violations.append(Violation("commit quorum", world.now, "n1", "n1 committed what n2 has not"))
    await expect(page.get_by_role("alert")).to_contain_text("commit quorum was violated")
    await expect(page.locator("#now")).to_be_hidden()
    assert history.pace.speed == 0
    broken = await player.get_attribute("data-event") or ""
    await assert_accessible(page)
    await page.keyboard.press("ArrowLeft")
    await expect(player).not_to_have_attribute("data-event", broken)
    await act.get_by_role("button", name="Continue from here").click()
    await expect(page.get_by_role("alert")).to_be_hidden()
    await expect(page.locator("#now")).to_have_attribute("aria-pressed", "true")
