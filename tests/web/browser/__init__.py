"""Pages in a real browser: Chromium, or with `RAFTSIM_FIREFOX=1` Firefox, from the PATH, driven by Playwright.

A test takes `visit`, opens an address or a file, and uses Playwright's `page`:

    async def test_the_title(visit: Visit, tmp_path: Path) -> None:
        page = await visit(tmp_path / "report.html", width=360, dark=True)
        await expect(page.get_by_role("heading", level=1)).to_have_text("leader-crash")

Tests are `async`; all of them share one browser and its windows. A test fails if one of its pages wrote to the console,
raised an exception or sent a request to another host. `look.py` has further checks: `assert_accessible` (axe) and
`assert_fits` (no horizontal scrolling).

Firefox emulates no media features: its pages are light, and tests ask for `visit.reduce_motion`.

Without a browser these tests are skipped; with `RAFTSIM_PREREQUISITES=required`, as under nox, they fail instead.
"""
