"""The checks of the test harness find errors."""

import os
from pathlib import Path

import pytest

from tests.web.browser.look import COLOR_RULES, assert_accessible, assert_fits
from tests.web.browser.visit import Visit

GOOD = '<!doctype html><html lang="en"><title>A page</title><main><h1>A page</h1><p>It is quiet.</main>'


def page(directory: Path, text: str) -> Path:
    file = directory / "page.html"
    file.write_text(text)
    return file


async def test_requested_browser_is_used(visit: Visit, tmp_path: Path) -> None:
    found = await visit(page(tmp_path, GOOD))
    is_firefox = "Firefox/" in await found.evaluate("navigator.userAgent")
    assert is_firefox == (os.environ.get("RAFTSIM_FIREFOX") == "1")


async def test_valid_page_passes_checks(visit: Visit, tmp_path: Path) -> None:
    found = await visit(page(tmp_path, GOOD), width=360, dark=True)
    assert await found.title() == "A page"
    await assert_accessible(found)
    await assert_fits(found)


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (GOOD.replace(' lang="en"', ""), "html-has-lang"),
        (GOOD + '<ul><li>one<li>two<li style="color: #ccc">pale</ul>', "color-contrast: <li style"),
    ],
)
async def test_accessibility_problems_are_detected(visit: Visit, tmp_path: Path, text: str, problem: str) -> None:
    found = await visit(page(tmp_path, text))
    with pytest.raises(AssertionError, match=problem):
        await assert_accessible(found)
    if problem.startswith("color"):
        with pytest.raises(AssertionError, match=problem):
            await assert_accessible(found, COLOR_RULES)


async def test_horizontal_overflow_is_detected(visit: Visit, tmp_path: Path) -> None:
    found = await visit(page(tmp_path, GOOD + '<pre style="width: 492px">wide</pre>'), width=360)
    with pytest.raises(AssertionError, match="500 pixels wide"):
        await assert_fits(found)


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("<script>console.error('on the console')</script>", "console: on the console"),
        ("<script>throw new Error('an exception')</script>", "exception: an exception"),
        ('<img alt="" src="https://raftsim.invalid/x.png">', "request: https://raftsim.invalid/x.png"),
    ],
)
async def test_page_errors_are_detected(visit: Visit, tmp_path: Path, text: str, complaint: str) -> None:
    await visit(page(tmp_path, GOOD + text))
    assert complaint in visit.complaints
    visit.complaints.clear()
