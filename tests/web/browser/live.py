"""Real servers, and a page that shows and controls them."""

from collections.abc import Iterator
from contextlib import contextmanager

from playwright.async_api import Page

from raftsim.local_cluster.cluster import LocalCluster
from tests.web.local_clusters import controls, running

__all__ = ["controls", "running"]

MAX_PRESSES = 12
# The check and the press are one task, because a healthy cluster's highlighted button kills its leader.
PRESS_UNLESS_HEALTHY = """() => {
  if (document.querySelector("#headline").textContent.includes("Healthy")) return "healthy";
  const button = document.querySelector("#suggested:not([aria-disabled]) .next");
  if (!button?.checkVisibility()) return false;
  button.click();
  return "pressed";
}"""
ASKS_OR_IS_DONE = """() => {
  if (document.querySelector("#confirmation").open) return "asks";
  return !document.querySelector("#done").textContent.endsWith("…");
}"""


@contextmanager
def page(cluster: LocalCluster) -> Iterator[str]:
    with controls(cluster) as (url, _):
        yield url


async def follow_to_health(page: Page, presses: int = MAX_PRESSES) -> int:
    """Press only the highlighted button, until the cluster is healthy. Return how often the page asked to confirm."""
    dialog = page.locator("#confirmation[open]")
    confirmations = 0
    for _ in range(presses):
        if await (await page.wait_for_function(PRESS_UNLESS_HEALTHY)).json_value() == "healthy":
            break
        while await (await page.wait_for_function(ASKS_OR_IS_DONE)).json_value() == "asks":
            await dialog.get_by_role("button", name="Continue").click()
            confirmations += 1
    return confirmations
