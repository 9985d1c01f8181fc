"""`raftsim why`: says in one line what is wrong with a cluster and how to mend it, then explains its state."""

from __future__ import annotations

import sys
from collections.abc import Sequence

import click

from raftsim.api_client.client import Client
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.cluster_choice import chosen_cluster, given_options
from raftsim.cli.arguments.go_style_options import command
from raftsim.cli.arguments.log_files import refuse_log
from raftsim.cli.arguments.output_options import document_options
from raftsim.cli.printing.output_format import Form
from raftsim.cli.printing.tables import is_terminal, show_hint
from raftsim.ops.why.diagnose import diagnose


@command(
    "why",
    ("See all that is not in order", "raftsim why"),
    ("See why there is no leader", "raftsim why leader"),
    ("See why the last entries are not committed", "raftsim why commit"),
    ("See why a server could not be elected", "raftsim why n2"),
    ("See why the autopilot does not act", "raftsim why autopilot"),
    ("See what is wrong with a cluster of Consul", "raftsim why -address=http://10.0.0.1:8500"),
)
@click.argument("subject", metavar="[leader|commit|change|autopilot|NODE]", default="")
@document_options("Output the server, the subject and the sentences as JSON.")
@with_client("Error reading the status", several=True)
def why(clients: Sequence[Client], *, subject: str, form: Form | None) -> None:
    """Tell in one line what is wrong with the cluster, and the command that helps; then the reasons.

    The subject is "leader", "commit" for the entries that are not committed, "change" for a membership change that
    waits, "autopilot" for its next actions and the reasons against them, or a server by its name, id or address. The
    command also asks the leader, for example for missing acknowledgements.

    Without a subject the command looks for up to five seconds, until an election is over or a lag has passed. It also
    asks the other servers: those of a local cluster, with their processes, or the members whose RPC ports this machine
    reaches, except with TLS.

    The command reads clusters of Nomad, Consul, Vault and etcd, too, and finds them as 'raftsim twin' does. There the
    subject can be a server. Given several addresses, with commas between them, it compares the leaders that they name.

    'raftsim guide something-is-wrong' has the repair of each fault.
    """
    refuse_log(subject)
    servers = chosen_cluster(clients)
    explanation = diagnose(servers, subject, given_options())
    if form:
        form.show(explanation)
    else:
        print("\n".join(filter(None, [explanation.get("Verdict"), *explanation["Reasons"]])))
        if not subject and explanation["Reasons"] and is_terminal(sys.stdout):
            show_hint("'raftsim guide something-is-wrong' has the repairs")
