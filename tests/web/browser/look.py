"""Helpers for every page: opening its panels, and checking its accessibility and width."""

from collections.abc import Sequence
from functools import cache
from importlib.resources import files

from playwright.async_api import Page, expect

# Of rows that differ only in their text, the first one is checked: a list can have hundreds.
RUN = """async rules => {
  const seen = new Set();
  const repeated = [...document.querySelectorAll("li, tr")].filter(row => {
    const form = row.parentElement.id + row.outerHTML.replace(/>[^<]+/g, ">");
    return seen.has(form) || !seen.add(form);
  });
  const checked = {include: [document], exclude: repeated};
  return (await axe.run(checked, {runOnly: rules, resultTypes: ["violations"]})).violations;
}"""
RULES = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"]
COLOR_RULES = ["color-contrast", "link-in-text-block"]  # the rules whose outcome depends on the color scheme


@cache
def _axe() -> str:
    return (files("axe_playwright_python") / "axe.min.js").read_text()


async def assert_accessible(page: Page, rules: Sequence[str] = RULES) -> None:
    """Assert that axe finds no problems. `rules` lists rules or groups of rules."""
    if not await page.evaluate("'axe' in window"):
        await page.evaluate(_axe())
    found = await page.evaluate(RUN, rules)
    faults = [f"{rule['id']}: {node['html']} {node['failureSummary']}" for rule in found for node in rule["nodes"]]
    assert not faults, "\n".join(faults)


async def open_panels(page: Page, *names: str) -> None:
    for name in names:
        tab = page.get_by_role("navigation", name="Panels").get_by_role("button", name=name)
        if await tab.get_attribute("aria-pressed") != "true":
            await tab.click()
        await expect(tab).to_have_attribute("aria-pressed", "true")


async def assert_fits(page: Page) -> None:
    """Assert that there's no horizontal scroll bar."""
    wide, window = await page.evaluate("[document.documentElement.scrollWidth, innerWidth]")
    assert wide <= window, f"it is {wide} pixels wide in a window of {window}"
