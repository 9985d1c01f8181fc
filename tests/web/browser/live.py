"""Real servers, and a page that shows and controls them."""

from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from raftsim.cli.page.background_commands import BackgroundCommands
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.merged_events import MergedEvents
from raftsim.scenario.interactive.live_steps import LiveInteractiveSteps
from raftsim.web.page_server import PageServer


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
def page(cluster: LocalCluster) -> Iterator[str]:
    """Serve the web UI and yield its URL."""
    with (
        closing(LiveInteractiveSteps(cluster)) as desk,
        MergedEvents(cluster) as events,
        PageServer(0, feed=events.follow, runner=desk, search=BackgroundCommands()) as server,
    ):
        yield server.url
