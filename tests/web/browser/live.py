"""Real servers, and a page that shows and controls them."""

from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from playwright.async_api import Page

from raftsim.cli.page.demo_page import serve_live_page
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.merged_events import MergedEvents
from raftsim.ops.why.monitor import Monitor
from raftsim.scenario.interactive.live_steps import LiveInteractiveSteps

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
def running(directory: Path, spec: ClusterSpec) -> Iterator[LocalCluster]:
    """A cluster with a leader."""
    cluster = LocalCluster.create(directory / "cluster", spec, tied=True)
    try:
        cluster.start()
        assert cluster.await_leader(60)
        yield cluster
    finally:
        cluster.destroy()


@contextmanager
def controls(cluster: LocalCluster) -> Iterator[tuple[str, LiveInteractiveSteps]]:
    """Serve the web UI as `raftsim ui -attach` does, and yield its URL and its runner."""
    with (
        closing(LiveInteractiveSteps(cluster)) as runner,
        MergedEvents(cluster) as events,
        Monitor(cluster) as monitor,
        serve_live_page(cluster, events.follow, runner, monitor) as url,
    ):
        yield url, runner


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
