"""Serves the web UI for a running cluster, whether its servers are live or simulated."""

from collections.abc import Iterator
from contextlib import contextmanager

from raftsim.base.errors import Failure
from raftsim.cli.page.background_commands import BackgroundCommands
from raftsim.cli.page.tour_traces import tour_trace
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.faults_in_effect import faults_in_effect
from raftsim.web.cluster_control import Clock, StepRunner, TimeTravel
from raftsim.web.page_server import Feed, PageServer


@contextmanager
def serve_page(
    feed: Feed,
    runner: StepRunner | None = None,
    clock: Clock | None = None,
    past: TimeTravel | None = None,
    *,
    cluster: LocalCluster | None = None,
    port: int = 0,
) -> Iterator[str]:
    """Serve the web UI and yield its URL.

    The UI shows the events from `feed`. Its buttons use `runner` to run steps, `clock` to pause time, and `past` to
    rewind. The UI lists the faults of a live `cluster`. Raises Failure if it can't listen on `port`.
    """
    # Searches operate on the steps that users ran through the runner.
    search = BackgroundCommands() if runner else None
    faults = (lambda: [fault.plain() for fault in faults_in_effect(cluster)]) if cluster else None
    try:
        server = PageServer(
            port, feed=feed, runner=runner, tour=tour_trace, clock=clock, past=past, search=search, faults=faults
        )
    except OSError as error:
        raise Failure(f"can't listen on 127.0.0.1:{port}: {error.strerror}") from None
    with server:
        yield server.url


def protocol_line(raft_protocol: int) -> str:
    """Return a line that describes the demo's Raft protocol and how to select the other version."""
    if raft_protocol == 2:
        return "==> Raft protocol 2: server IDs are addresses. For protocol 3, which Nomad uses, pass -raft-protocol=3"
    return "==> Raft protocol 3, as in Nomad: server IDs are UUIDs. For protocol 2, pass -raft-protocol=2"


def print_stopping() -> None:
    """Tell the user that the demo is stopping after Ctrl-C."""
    print("==> Stopping...", flush=True)
