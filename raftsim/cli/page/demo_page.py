"""Serves the web UI for a running cluster, whether its servers are live or simulated."""

from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Future
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from functools import partial
from typing import Any

from raftsim.base.errors import Failure
from raftsim.cli.page.background_commands import BackgroundCommands
from raftsim.cli.page.recovery_action import recover
from raftsim.cli.page.repair_actions import repair
from raftsim.cli.page.simulated_verdict import watch_verdict
from raftsim.cli.page.tour_traces import tour_trace
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.recovery_journal import is_unfinished
from raftsim.ops.why.local_paths import without_local_paths
from raftsim.ops.why.monitor import Monitor
from raftsim.scenario.interactive.http_ports import HttpPorts
from raftsim.scenario.interactive.live_steps import LiveInteractiveSteps
from raftsim.scenario.interactive.time_travel import RewindableCluster
from raftsim.web.page_server import Feed, PageServer


def serve_live_page(
    cluster: LocalCluster, feed: Feed, runner: LiveInteractiveSteps | None, monitor: Monitor, port: int = 0
) -> AbstractContextManager[str]:
    """Serve the web UI for a local cluster, and yield its URL. Without a `runner`, it's read-only.

    Raises Failure if it can't listen on `port`.
    """
    return _serve(
        port,
        feed=feed,
        runner=runner,
        search=BackgroundCommands() if runner else None,  # Searches operate on the steps that users ran.
        verdict=lambda: verdict.plain() if (verdict := monitor.latest()) else None,
        repairs=runner and _LocalRepairs(cluster, runner, monitor),
        public=partial(without_local_paths, directory=cluster.directory),
        private_events=cluster.plan.spec.acl,
    )


@dataclass(frozen=True, slots=True)
class _LocalRepairs:
    """Implements `web.cluster_control.LocalRepairs`. A repair has no step, so the recording starts over."""

    cluster: LocalCluster
    runner: LiveInteractiveSteps
    monitor: Monitor

    def recover(self, confirmed: list[str]) -> Future[dict[str, Any]]:
        def only_asked(result: dict[str, Any]) -> bool:
            return "question" in result and not is_unfinished(self.cluster.directory)

        return self.runner.replace_history(partial(self._observed, recover, confirmed), unless=only_asked)

    def run(self, actions: list[Mapping[str, str]]) -> Future[str]:
        return self.runner.replace_history(partial(self._observed, repair, actions))

    def _observed[A, T](self, work: Callable[[LocalCluster, A], T], argument: A) -> T:
        """Run `work`, and wait for its verdict. An earlier one may offer actions that can't be repeated."""
        try:
            return work(self.cluster, argument)
        finally:
            self.monitor.catch_up()


def serve_simulated_page(cluster: RewindableCluster, ports: HttpPorts | None = None) -> AbstractContextManager[str]:
    """Serve the web UI for a simulated cluster, and yield its URL. The status pages on `ports` get the same verdict."""
    verdict = watch_verdict(cluster)
    if ports is not None:
        ports.verdict = verdict
    return _serve(
        0,
        feed=cluster.follow,
        runner=cluster,
        clock=cluster.pace,
        past=cluster,
        search=BackgroundCommands(),
        verdict=verdict,
        private_events=cluster.has_acls,
    )


@contextmanager
def _serve(port: int, **parts: Any) -> Iterator[str]:
    try:
        server = PageServer(port, tour=tour_trace, **parts)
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
