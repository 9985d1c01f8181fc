"""`raftsim why`: prints a one-line diagnosis of a cluster with a suggested fix, then explains the cluster's state."""

from __future__ import annotations

import sys
from collections.abc import Sequence

import click

from raftsim.api_client.client import Client
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.cluster_choice import chosen_cluster, given_options
from raftsim.cli.arguments.go_style_options import command
from raftsim.cli.arguments.log_files import reject_log
from raftsim.cli.arguments.output_options import document_options
from raftsim.cli.printing.output_format import OutputFormat
from raftsim.cli.printing.tables import is_terminal, show_hint
from raftsim.ops.why.diagnose import diagnose


@command(
    "why",
    ("Check the cluster for problems", "raftsim why"),
    ("Find out why there's no leader", "raftsim why leader"),
    ("Find out why recent entries aren't committed", "raftsim why commit"),
    ("Find out why a server can't be elected", "raftsim why n2"),
    ("Find out why autopilot isn't acting", "raftsim why autopilot"),
    ("Diagnose a Consul cluster", "raftsim why -address=http://10.0.0.1:8500"),
)
@click.argument("subject", metavar="[leader|commit|change|autopilot|NODE]", default="")
@document_options("Output the server, subject, and messages as JSON.")
@with_client("Error reading the status", several=True)
def why(clients: Sequence[Client], *, subject: str, form: OutputFormat | None) -> None:
    """Diagnose a cluster and suggest a fix.

    The first line says what's wrong and which command to run. The details follow.

    To focus on one subject, pass "leader", "commit" (uncommitted entries), "change" (a pending membership change),
    "autopilot" (its next actions and what's blocking them), or a server's name, ID, or address. raftsim also queries
    the leader for details such as missing acknowledgments.

    Without a subject, raftsim watches for up to five seconds to let an election finish or a lagging server catch up. It
    also queries the other servers. For a local cluster, that includes checking their processes. Otherwise, it queries
    the members whose RPC ports are reachable from this host, unless they use TLS.

    This command also works with Nomad, Consul, Vault, and etcd clusters, which it finds the same way as 'raftsim twin'.
    For those products, the subject can be a server. If you pass a comma-separated list of addresses, raftsim compares
    the leaders they report.

    See 'raftsim guide something-is-wrong' for how to fix each problem.
    """
    reject_log(subject)
    servers = chosen_cluster(clients)
    explanation = diagnose(servers, subject, given_options())
    if form:
        form.show(explanation)
    else:
        print("\n".join(filter(None, [explanation.get("Verdict"), *explanation["Reasons"]])))
        if not subject and explanation["Reasons"] and is_terminal(sys.stdout):
            show_hint("'raftsim guide something-is-wrong' has the repairs")
