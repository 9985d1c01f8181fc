"""`raftsim cluster list`: lists the local clusters."""

from contextlib import suppress
from typing import Any

from raftsim.agent.process import DEAD
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.printing.fitted_table import fitted_table
from raftsim.cli.printing.tables import show_hint, show_json
from raftsim.local_cluster.cluster import is_temporary, owner_command
from raftsim.local_cluster.cluster_spec import load_plan
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.select_cluster import select_name
from raftsim.local_cluster.state_dir import cluster_dir, cluster_names
from raftsim.products.registry import ADDRESS_VARIABLES


@command("list", ("List the clusters' names in a script", "raftsim cluster list -json | jq -r '.[].name'"))
@option("json", dest="as_json", help="Output a JSON list with one object per cluster.")
def list_clusters(*, as_json: bool) -> None:
    """List the local clusters.

    The Selected column marks the one that commands act on without -name. A demo or a drill is temporary. If a cluster's
    plan can't be read, its servers aren't counted, and 'raftsim cluster status' says why.
    """
    selected = ""
    with suppress(ClusterError):  # The address may be ambiguous.
        selected = select_name(None, ADDRESS_VARIABLES)
    clusters = [_describe(name) | {"selected": name == selected} for name in cluster_names()]
    if as_json:
        show_json(clusters)
    elif clusters:
        headings = ("Name", "Selected", "Kind", "Running", "HTTP", "Directory")
        print(fitted_table(list(map(_row, clusters)), headings=[headings], empty="-", optional=["Directory"]))
    else:
        print("No local clusters")
        show_hint("to create one, run:\n    raftsim cluster start")


def _describe(name: str) -> dict[str, Any]:
    """Describe a cluster without contacting its servers. The address is that of the first one that's running."""
    directory = cluster_dir(name)
    kind = owner_command(directory) if is_temporary(directory) else "persistent"
    cluster = {"name": name, "kind": kind, "directory": str(directory)}
    try:
        nodes = load_plan(directory).nodes
    except ClusterError:
        return cluster | dict.fromkeys(("servers", "running", "http_address"))
    running = [node for node in nodes if ClusterNode(node, directory / node.name, tied=False).state() != DEAD]
    return cluster | {
        "servers": len(nodes),
        "running": len(running),
        "http_address": (running or nodes)[0].http_address,
    }


def _row(cluster: dict[str, Any]) -> list[str]:
    running = f"{cluster['running']}/{cluster['servers']}" if cluster["servers"] else ""
    selected = "yes" if cluster["selected"] else ""
    return [cluster["name"], selected, cluster["kind"], running, cluster["http_address"] or "", cluster["directory"]]
