"""Real servers, and the backend of a page that controls them."""

from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from raftsim.cli.page.demo_page import serve_live_page
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.merged_events import MergedEvents
from raftsim.ops.recovery.steps import sole_peer
from raftsim.ops.why.monitor import Monitor
from raftsim.scenario.interactive.live_steps import LiveInteractiveSteps
from tests.polling import wait_until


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


def write(cluster: LocalCluster, server: str, path: str) -> None:
    def succeeds() -> bool:
        try:
            cluster.nodes[server].exchange(f"/v1/var/{path}", {"Items": {"a": "b"}}, cluster.credentials)
        except ClusterError:
            return False
        return True

    wait_until(succeeds, within_s=60, interval_s=0.2)


def fork_history(cluster: LocalCluster) -> None:
    """Recover n3 alone, and write to both histories."""
    cluster.stop_node("n3")
    (cluster.nodes["n3"].raft_dir / "peers.json").write_text(sole_peer(cluster, "n3"))
    cluster.restart("n3")
    write(cluster, "n3", "recovered")
    write(cluster, "n1", "old")
