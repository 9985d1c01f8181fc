"""Test the editor where users write their own Raft, which raftsim then tests in the browser."""

from pathlib import Path

from playwright.async_api import Page, expect

from raftsim import grader
from tests.grader.injected_bugs import modified_source
from tests.web.browser.conftest import ON_PYODIDE
from tests.web.browser.look import assert_accessible, assert_fits
from tests.web.browser.visit import Visit

pytestmark = [*ON_PYODIDE]
TEMPLATE = (Path(grader.__file__).parent / "templates" / "raft.py").read_text()
TIMEOUT = """
class Raft:
    def __init__(self, node, saved):
        self.node = node
        self.currentTerm, self.role = 0, "follower"
        node.set_timer(0.2)

    def receive(self, sender, message): ...
    def request(self, command): return False
    def timeout(self):
        print("it is time")
"""


async def result_of(page: Page, code: str, part: str = "elections") -> str:
    """Test `code` in the editor and return the result's heading."""
    await page.get_by_label("my_raft.py").fill(code)
    await page.get_by_role("combobox", name="Part").select_option(part)
    await page.get_by_role("button", name="Test", exact=True).click()
    return await page.locator("#own-raft h3").inner_text()


async def test_bug_is_found_and_its_run_shown(visit: Visit, site: str) -> None:
    page = await visit(f"{site}/?write")
    editor = page.get_by_label("my_raft.py")
    await expect(editor).to_have_value(TEMPLATE)
    assert "Next: set an election timer" in await result_of(page, TEMPLATE)
    result = await result_of(page, modified_source("votes without a look at the log"), "everything")
    assert "voted in term" in result
    await expect(page.get_by_text("Violated invariant (up-to-date votes)")).to_be_visible()
    await expect(page.locator("#headline")).to_contain_text("up-to-date votes")
    await assert_accessible(page)
    await page.get_by_role("button", name="Go to line").click()
    selected = "field => field.value.slice(field.selectionStart).split('\\n')[0].trim()"
    assert await editor.evaluate(selected) == "self.node.save("


async def test_ui_survives_code_that_fails_or_hangs(visit: Visit, site: str) -> None:
    page = await visit(f"{site}/?write", width=360, dark=True)
    assert "Couldn't run the test" in await result_of(page, "class Raft:\n    def")
    await expect(page.get_by_text("SyntaxError: ")).to_be_visible()
    assert "has no attribute 'vote'" in await result_of(page, f"{TIMEOUT}        self.vote()\n")
    await assert_accessible(page)
    await assert_fits(page)
    result = await result_of(page, f"{TIMEOUT}        while True:\n            pass\n")
    assert "in timeout(): the call didn't return" in result
    await page.get_by_text("Output from your code").click()
    await expect(page.get_by_text("it is time").last).to_be_visible()
    waits = "import threading\nlock = threading.Lock()\nlock.acquire()\nlock.acquire()\n"
    await page.get_by_label("my_raft.py").fill(waits)
    await page.get_by_role("button", name="Test", exact=True).click()
    await page.get_by_role("button", name="Stop").click()
    await expect(page.get_by_text("You stopped the test.")).to_be_visible()
    await page.reload()
    await expect(page.get_by_label("my_raft.py")).to_have_value(waits)
    assert "Next: set an election timer" in await result_of(page, TEMPLATE)


async def test_editor_indents_and_can_be_left_by_keyboard(visit: Visit, site: str, tmp_path: Path) -> None:
    page = await visit(f"{site}/?write")
    editor = page.get_by_label("my_raft.py")
    await editor.fill("")
    await page.keyboard.type("if a:\nb\nc")
    await expect(editor).to_have_value("if a:\n    b\n    c")
    await page.keyboard.press("Shift+Tab")
    await page.keyboard.press("ArrowRight")
    await page.keyboard.press("Tab")
    await expect(editor).to_have_value("if a:\n    b\nc    ")
    async with page.expect_download() as saving:
        await page.get_by_role("button", name="Save").click()
    saved = await saving.value
    assert saved.suggested_filename == "my_raft.py"
    assert (await saved.path()).read_text() == "if a:\n    b\nc    "
    file = tmp_path / "other.py"
    file.write_text("d = 1\n")
    async with page.expect_file_chooser() as choosing:
        await page.get_by_role("button", name="Open", exact=True).click()
    await (await choosing.value).set_files(file)
    await expect(editor).to_have_value("d = 1\n")
    made = "() => { const data = new DataTransfer(); data.items.add(new File(['e = 1'], 'e.py')); return data; }"
    await editor.dispatch_event("drop", {"dataTransfer": await page.evaluate_handle(made)})
    await expect(editor).to_have_value("e = 1")
    await page.keyboard.press("Control+z")
    await expect(editor).to_have_value("d = 1\n")
    await page.keyboard.press("Control+z")
    await expect(editor).to_have_value("if a:\n    b\nc    ")
    await page.keyboard.press("Escape")
    await page.keyboard.press("Shift+Tab")
    await expect(editor).not_to_be_focused()
