"""Attaches the web UI, and either the dashboard or plain lines, to a local cluster. `demo` and `ui` both use this."""

import shlex
import time
import warnings
from contextlib import AbstractContextManager, closing, nullcontext, suppress
from textwrap import indent
from typing import NoReturn

from raftsim.agent.deferred_signals import DeferredSignals
from raftsim.api_client.client import ApiError, Client
from raftsim.api_client.raft_members import parse_servers
from raftsim.api_client.tls_options import TlsOptions
from raftsim.cli.commands.operator_raft import peers_table
from raftsim.cli.dashboard.app import run_dashboard
from raftsim.cli.dashboard.full_screen import can_take_over
from raftsim.cli.page.demo_page import protocol_line, serve_live_page
from raftsim.cli.printing.change_output import change_line
from raftsim.cli.printing.cluster_output import LIST_PEERS, cluster_command, show_next_steps
from raftsim.cli.printing.terminal import show
from raftsim.local_cluster.attachment import Attachment
from raftsim.local_cluster.cluster import LocalCluster, leader_of
from raftsim.local_cluster.faults_in_effect import faults_in_effect
from raftsim.local_cluster.merged_events import MergedEvents
from raftsim.local_cluster.status_changes import Change
from raftsim.local_cluster.supervise import supervise, watch_changes
from raftsim.ops.why.monitor import Monitor
from raftsim.scenario.interactive.live_steps import LiveInteractiveSteps
from raftsim.scenario.language.read_cluster import MAX_NODES
from raftsim.scenario.live.on_product import product_of


def attach(
    cluster: LocalCluster, events: MergedEvents, signals: DeferredSignals, *, plain: bool, port: int = 0
) -> None:
    """Show the cluster, and serve the web UI on `port`.

    Raises KeyboardInterrupt or Interrupted when the user quits, and ClusterDestroyed if the cluster is gone.
    """
    # A server that the user restarts may outlive this process.
    warnings.filterwarnings("ignore", r"subprocess \d+ is still running", ResourceWarning)
    with (
        _step_runner(cluster) as runner,
        Monitor(cluster) as monitor,
        serve_live_page(cluster, events.follow, runner, monitor, port) as ui_url,
        Attachment(cluster, ui_url) as attachment,
    ):
        if not plain and can_take_over():
            run_dashboard(attachment, events, signals)
        signals.during(lambda: _print_events(attachment, events, signals))


def _step_runner(cluster: LocalCluster) -> AbstractContextManager[LiveInteractiveSteps | None]:
    """Return the runner for steps that users start from the web UI.

    The context manager yields None if the cluster has more servers than a scenario supports.
    """
    return nullcontext() if len(cluster.nodes) > MAX_NODES else closing(LiveInteractiveSteps(cluster))


def _print_events(attachment: Attachment, events: MergedEvents, signals: DeferredSignals) -> NoReturn:
    cluster = attachment.cluster
    # Start watching before printing the instructions, so that the first thing the user does is reported.
    watcher = watch_changes(cluster, events, cluster.status())
    leader = leader_of(watcher.statuses)
    # With ACLs enabled, there may be no token yet to query the API with.
    if leader and not (cluster.plan.spec.acl or cluster.plan.spec.program):
        _show_peers(cluster.environment(leader.http_address))
    for fault in faults_in_effect(cluster):
        show(f"==> Fault in effect: {fault.describe()}", hanging="    ")
    _show_instructions(cluster, attachment.ui_url)
    supervise(attachment, watcher, events.news, _show_change, signals)


def _show_instructions(cluster: LocalCluster, ui_url: str) -> None:
    spec = cluster.plan.spec
    if not cluster.is_tied:  # The command that started the cluster has introduced it.
        print(f"==> Web UI: {ui_url}\n==> Press Ctrl-C to detach.", flush=True)
        return
    environment = cluster.environment(cluster.plan.nodes[0].http_address)
    commands = [LIST_PEERS, cluster_command(cluster.directory, "node kill", "leader")]
    if spec.program:
        explain = f"raftsim explain {shlex.quote(str(cluster.directory))}/*/agent.log"
        commands = [product_of(spec.program).members, commands[1], explain]
    else:
        show(protocol_line(spec.raft_protocol))
    show_next_steps(ui_url, environment, *commands, acl=spec.acl)


def _show_change(change: Change) -> None:
    show(f"{time.strftime('%H:%M:%S')}  {change_line(change)}", hanging="    ")


def _show_peers(environment: dict[str, str]) -> None:
    """Print the peers as reported by the operator API, or nothing if the leader has gone away."""
    tls = TlsOptions(
        ca_cert=environment.get("NOMAD_CACERT", ""),
        client_cert=environment.get("NOMAD_CLIENT_CERT", ""),
        client_key=environment.get("NOMAD_CLIENT_KEY", ""),
    )
    with suppress(ApiError):
        configuration = Client(environment["NOMAD_ADDR"], tls=tls).read("/v1/operator/raft/configuration")
        print(indent(peers_table(parse_servers(configuration)), "    "))
