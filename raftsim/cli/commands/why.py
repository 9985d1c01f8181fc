"""`raftsim why`: says in one line what is wrong with a cluster and how to mend it, then explains its state."""

from __future__ import annotations

import sys
import time
from collections.abc import Sequence
from http import HTTPStatus
from typing import TYPE_CHECKING, Any, Final

import click

from raftsim.api_client.client import ApiError, Client
from raftsim.base.errors import Failure
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.cluster_choice import chosen_cluster, given_options
from raftsim.cli.arguments.go_style_options import command
from raftsim.cli.arguments.log_files import refuse_log
from raftsim.cli.arguments.output_options import document_options
from raftsim.cli.printing.output_format import Form
from raftsim.cli.printing.tables import is_terminal, show_hint
from raftsim.http.go_values import quote
from raftsim.ops.why import status_reasons
from raftsim.ops.why.collect_status import PATIENCE_S, look, own_status, status_of_leader
from raftsim.products.facts import RAFTSIM
from raftsim.products.find_cluster import identified
from raftsim.products.servers import Servers

if TYPE_CHECKING:
    from raftsim.ops.why.status_verdict import Verdict
    from raftsim.products.observed_cluster import Observed

_LOOK_EVERY_S: Final = 0.5
_NO_STATUS: Final = (HTTPStatus.NOT_FOUND, HTTPStatus.FORBIDDEN, HTTPStatus.BAD_REQUEST)  # of the other products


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
    explain = _of_raftsim if servers.product in ("", RAFTSIM) else _of_others
    explanation = explain(servers, subject)
    if form:
        form.show(explanation)
    else:
        print("\n".join(filter(None, [explanation.get("Verdict"), *explanation["Reasons"]])))
        if not subject and explanation["Reasons"] and is_terminal(sys.stdout):
            show_hint("'raftsim guide something-is-wrong' has the repairs")


def _of_raftsim(servers: Servers, subject: str) -> dict[str, Any]:
    """The explanation of a cluster that is raftsim, unless its servers say otherwise. Raises ApiError and Failure."""
    client = servers.clients[0]
    try:
        return _explained(client, subject) if subject else _overview(client)
    except (KeyError, TypeError, AttributeError) as error:
        raise ApiError(f"the answer is not the status of a raftsim server: {error!r}") from error
    except ApiError as error:
        if (
            servers.product
            or error.status not in _NO_STATUS
            or (servers := identified(servers, given_options())).product == RAFTSIM
        ):
            raise
        return _of_others(servers, subject)


def _of_others(servers: Servers, subject: str) -> dict[str, Any]:
    """The explanation of a cluster of another product. Raises ApiError, and Failure for an unknown subject."""
    from raftsim.ops.why.product_verdict import describe

    cluster, verdict = _observed(servers)
    explanation = {"Server": servers.address, "Subject": subject}
    if subject in ("", "leader"):
        return explanation | {"Verdict": verdict.text, "Reasons": []}
    sentence = describe(cluster, subject)
    if sentence is None:
        raise Failure(f"No server of {cluster.product}, or more than one, is called {quote(subject)}")
    return explanation | {"Reasons": [sentence]}


def _observed(servers: Servers) -> tuple[Observed, Verdict]:
    """The cluster and the verdict, once it describes more than a passing state. Raises ApiError."""
    from raftsim.ops.why.product_verdict import verdict_of
    from raftsim.products.observed_cluster import Unreadable, merge
    from raftsim.products.query import Election, ask_cluster

    end = time.monotonic() + PATIENCE_S
    while True:
        try:
            cluster = merge(ask_cluster(servers))
        except Unreadable as error:
            raise ApiError(f"the answer of {servers.address} {error}") from None
        except Election:
            if time.monotonic() > end:
                raise
        else:
            verdict = verdict_of(cluster)
            if verdict.settled or time.monotonic() > end:
                return cluster, verdict
        time.sleep(_LOOK_EVERY_S)


def _overview(client: Client) -> dict[str, Any]:
    """The verdict, and the reasons if something is wrong."""
    facts, verdict = look(client)
    status = facts.status
    if not facts.commit_waits:  # a leader under load always has entries on their way
        status = {**status, "why": {**status["why"], "uncommitted": None}}
    troubles = [] if verdict.ok else status_reasons.troubles(status)
    return {
        "Server": status_reasons.label(status, status["id"]),
        "Subject": "",
        "Verdict": verdict.text,
        "Reasons": troubles,
    }


def _explained(client: Client, subject: str) -> dict[str, Any]:
    """The sentences about a subject. Raises Failure for an unknown one."""
    status = own_status(client)
    if subject != "leader":
        status = status_of_leader(client, status)
    sentences: list[str] | None
    match subject:
        case "leader":
            sentences = status_reasons.leader(status)
        case "commit":
            sentences = status_reasons.commit(status)
        case "change":
            sentences = status_reasons.change(status)
        case "autopilot":
            sentences = status_reasons.autopilot(status)
        case _:
            sentences = status_reasons.node(status, subject)
            if sentences is None:
                raise Failure(f"No member, or more than one, is called {quote(subject)}")
    return {"Server": status_reasons.label(status, status["id"]), "Subject": subject, "Reasons": sentences}
