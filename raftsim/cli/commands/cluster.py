"""`raftsim cluster`: starts, stops, and injects faults into local clusters, which run in the background."""

import os
import sys
import warnings
from typing import Any

import click

from raftsim.api_client.errors import ApiError
from raftsim.base.errors import failing
from raftsim.cli.arguments import cluster_arguments
from raftsim.cli.arguments.go_style_options import GoGroup, Lazy, option
from raftsim.cli.commands.cluster_shared import (
    name_option,
    open_cluster,
)
from raftsim.cli.printing.cluster_notices import show_selection
from raftsim.cli.printing.cluster_output import export_line
from raftsim.cli.printing.fitted_table import Cell, fitted_table
from raftsim.cli.printing.results import INDENT
from raftsim.cli.printing.tables import escaped, show_json
from raftsim.cli.printing.terminal import Style, is_terminal, role_style, show
from raftsim.cli.printing.verdict_output import format_headline, format_next_step
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_lock import on_wait
from raftsim.local_cluster.destroy import destroy_cluster, servers_of
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.faults_in_effect import faults_in_effect
from raftsim.local_cluster.select_cluster import Purpose, select_name
from raftsim.local_cluster.server_views import server_views
from raftsim.local_cluster.state_dir import cluster_dir, existing_cluster
from raftsim.ops.why.monitor import settled_verdict
from raftsim.products.registry import ADDRESS_VARIABLES

_STATUS_COLUMNS = {
    "Name": "name",
    "Pid": "pid",
    "Process": "process",
    "HTTP": "http_address",
    "RPC": "rpc_address",
    "Role": "role",
    "Term": "term",
    "Commit": "commit_index",
    "Applied": "applied_index",
    "Member": "membership",
    "Config": "config_index",
}


class ClusterGroup(GoGroup):
    """A command group that reports a ClusterError from any of its subcommands as a Failure."""

    def invoke(self, ctx: click.Context) -> Any:
        with failing(ClusterError), on_wait.set(_show_wait):
            return super().invoke(ctx)


def _show_wait(name: str) -> None:
    show(f"Waiting for another command to finish with cluster {name}", stream=sys.stderr)


@click.group(
    "cluster",
    cls=ClusterGroup,
    lazy={
        "heal": Lazy("raftsim.cli.commands.cluster_faults:heal", "Restore all network links, or clear every fault"),
        "link": Lazy(
            "raftsim.cli.commands.cluster_link_faults:link", "Cut, delay, or degrade the links between servers"
        ),
        "list": Lazy("raftsim.cli.commands.cluster_list:list_clusters", "List the local clusters"),
        "logs": Lazy("raftsim.cli.commands.cluster_logs:logs", "Print the servers' logs, merged by time"),
        "partition": Lazy(
            "raftsim.cli.commands.cluster_link_faults:partition", "Partition the network into groups of servers"
        ),
        "node": Lazy("raftsim.cli.commands.cluster_faults:node_group", "Break or repair a single server"),
        "recover": Lazy("raftsim.cli.commands.cluster_recover:recover", "Recover a cluster from quorum loss"),
        "start": Lazy(
            "raftsim.cli.commands.cluster_start:start", "Start a cluster, or any of its servers that are down"
        ),
    },
)
def cluster() -> None:
    """Create, start, and inject faults into local clusters."""
    # The servers are meant to outlive the command.
    warnings.filterwarnings("ignore", r"subprocess \d+ is still running", ResourceWarning)


@cluster.command("status", ("Get the status in a script", "raftsim cluster status -json"))
@name_option
@option("json", dest="as_json", help="Output a JSON list with one object per server.")
def status(*, name: str | None, as_json: bool) -> None:
    """Show the status of every server, and the faults in effect.

    On a terminal, it ends with the verdict of 'raftsim why', and the next step if the cluster isn't healthy.

    The table lists each server's process, addresses, role, log indexes, and membership. If it doesn't fit the terminal,
    the Applied, Pid, RPC, and HTTP columns are omitted in that order. Piped output always has every column.

    The Member column ('membership' in JSON) is voter, non-voter, removed, none (not known to have joined), or unknown
    (no majority confirms a committed configuration).

    Each server reports its own Commit index, and the index of its own configuration in Config ('config_index' in JSON).
    While a server's voters differ from the committed ones, a Voters column lists them. JSON always has the 'voters'.

    Injected faults are listed below the table. Piped output keeps one line per server, and gets a last column, Faults,
    while any are in effect. In JSON, each server has the 'faults' that involve it.
    """
    local = open_cluster(name)
    statuses, faults = local.status(), faults_in_effect(local)
    involving = [[fault for fault in faults if status.name in fault.servers] for status in statuses]
    views = server_views(local.plan, statuses)
    servers = [
        status.plain() | view._asdict() | {"faults": [fault.plain() for fault in own]}
        for status, view, own in zip(statuses, views, involving, strict=True)
    ]
    if as_json:
        show_json(servers)
        return
    headings = list(_STATUS_COLUMNS)
    rows = [[_status_cell(key, server[key]) for key in _STATUS_COLUMNS.values()] for server in servers]
    if any(view.voters_differ for view in views):
        headings.append("Voters")
        for row, view in zip(rows, views, strict=True):
            row.append(Cell(escaped(",".join(view.voters or ())) if view.voters_differ else "", Style.WARNING))
    if faults and not is_terminal(sys.stdout):
        headings.append("Faults")
        for row, own in zip(rows, involving, strict=True):
            row.append(Cell(escaped("; ".join(fault.describe() for fault in own)), None))
    print(fitted_table(rows, headings=[headings], empty="-", optional=("Applied", "Pid", "RPC", "HTTP")))
    if not is_terminal(sys.stdout):
        return
    if faults:
        print("\nFaults in effect:")
        for fault in faults:
            show(f"{INDENT}{escaped(fault.describe())}", hanging=INDENT * 2)
    print(flush=True)  # The verdict can take a few seconds.
    _show_verdict(local)


def _show_verdict(local: LocalCluster) -> None:
    with failing(ApiError):
        verdict = settled_verdict(local)
    print(format_headline(verdict))
    if verdict.next:
        print(format_next_step(verdict.next))


def _status_cell(key: str, value: object) -> Cell:
    text = "" if value is None else str(value)
    return Cell(text, role_style(text) if key in ("process", "role") else None)


@cluster.command("stop")
@name_option
def stop(*, name: str | None) -> None:
    """Stop a cluster but keep its data."""
    local = open_cluster(name)
    local.stop()
    print(f"Stopped cluster {local.directory.name}")


@cluster.command("destroy")
@option("name", value="NAME", shell_complete=cluster_arguments.clusters, help="The cluster name. Default: default.")
def destroy(*, name: str | None) -> None:
    """Stop a cluster and delete it, along with its data.

    If the cluster was started with -data-dir, the data in that directory is kept. This command also works if the
    cluster's files are corrupt or missing.

    If NOMAD_ADDR points at a local cluster other than 'default', you must pass -name.
    """
    selected = select_name(name, ADDRESS_VARIABLES, Purpose.DESTROY)
    directory = cluster_dir(selected)
    if not servers_of(directory):  # Servers keep running after their directory is deleted.
        existing_cluster(selected)
    show_selection(directory, checks_address=name is None)
    data_dir = destroy_cluster(directory)
    show(f"Destroyed cluster {selected}" + (f" (kept the data in {data_dir})" if data_dir else ""))


@cluster.command("env", ("Point your shell at the cluster", "eval $(raftsim cluster env)"))
@name_option
def env(*, name: str | None) -> None:
    """Print the environment variables that clients need.

    They contain the address of a running server and the paths of any TLS files. If possible, the server is a member
    that isn't isolated and has a current leader.
    """
    local = open_cluster(name, checks_address=False)
    line = export_line(local.environment(local.entry_point().http_address))
    # The shell passes the paths on unchanged, so they need the file system's encoding.
    sys.stdout.buffer.write(os.fsencode(f"{line}\n"))
