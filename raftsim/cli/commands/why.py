"""`raftsim why`: prints a verdict on a running cluster, followed by its problems and how to fix them."""

import functools
import sys
from collections.abc import Callable, Sequence
from typing import Any, Final

import click

from raftsim.api_client.client import Client
from raftsim.base.errors import Failure
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.cluster_choice import chosen_cluster, connection_flags, given_options
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.arguments.log_files import reject_log
from raftsim.cli.arguments.output_options import document_options
from raftsim.cli.printing.output_format import OutputFormat, show_response
from raftsim.cli.printing.tables import show_hint
from raftsim.cli.printing.terminal import is_terminal
from raftsim.cli.printing.why_output import format_diagnosis, format_lines
from raftsim.ops.why.diagnosis import Diagnosis, Health
from raftsim.ops.why.report import diagnosis_json, unreachable_error
from raftsim.ops.why.subjects import LEADER, describe_server, explain_status
from raftsim.ops.why.watch import reading_statuses, watch
from raftsim.products.facts import RAFTSIM
from raftsim.products.find_cluster import identified

_PROBLEM: Final = "Error reading the status"
_CHECK_CODES: Final = {Health.HEALTHY: 0, Health.DEGRADED: 1, Health.OUTAGE: 2, Health.UNKNOWN: 3}


def _errors_are_unknown(function: Callable[..., int]) -> Callable[..., int]:
    """Make every error exit with the code for an unknown state under -check, where 1 means that it's degraded."""

    @functools.wraps(function)
    def call(**options: Any) -> int:
        try:
            return function(**options)
        except Failure as failure:
            if options["check"]:
                failure.code = _CHECK_CODES[Health.UNKNOWN]
            raise

    return call


@command(
    "why",
    ("Check the cluster for problems", "raftsim why"),
    ("Use it as a health check", "raftsim why -check"),
    ("Find out why there's no leader", "raftsim why leader"),
    ("Find out why recent entries aren't committed", "raftsim why commit"),
    ("Find out why a server can't be elected", "raftsim why n2"),
    ("Find out why autopilot isn't acting", "raftsim why autopilot"),
    ("Diagnose a Consul cluster", "raftsim why -address=http://10.0.0.1:8500"),
)
@click.argument("subject", metavar="[leader|commit|change|autopilot|NODE]", default="")
@option("check", help="Exit with 0 if the cluster is healthy, 1 if degraded, 2 in an outage, and 3 if that's unknown.")
@option("keep", value="NODE", help="If the servers have separate histories, plan the repair that keeps this one's.")
@document_options("Output the verdict, servers, and findings as JSON.")
@_errors_are_unknown
@with_client(_PROBLEM, several=True)
def why(clients: Sequence[Client], *, subject: str, check: bool, keep: str | None, form: OutputFormat | None) -> int:
    """Diagnose a cluster and suggest a fix.

    The first line is the verdict. "Healthy" means there's evidence that a quorum can commit and that every member keeps
    up with the leader. Otherwise, the findings follow, and then the steps that repair them. If the evidence isn't
    enough, the verdict is "Unknown", followed by the access that would settle it.

    raftsim queries every address in -address, which can be a comma-separated list, and every other server that it can
    discover. It changes no data. It watches for up to 15 seconds, to let an election finish or a lagging server
    catch up. For a local cluster, it also checks the processes and disks.

    To focus on one subject, pass "leader", "commit" (uncommitted entries), "change" (a pending membership change),
    "autopilot" (its next actions and what's blocking them), or a server's name, ID, or address.

    This command also works with Nomad, Consul, Vault, and etcd clusters, which it finds the same way as 'raftsim twin'.
    For those products, the subject can be a server.

    Without -check, the exit code is 0 whatever the verdict is, or 1 if the cluster can't be read, for example because
    no server responds, the servers are sealed, or the token is rejected.

    See 'raftsim guide something-is-wrong' for how to fix each problem.
    """
    reject_log(subject)
    if not check:
        diagnosis = _explain(clients, subject, keep or "", form)
        return 1 if diagnosis and not diagnosis.is_readable else 0
    if subject:
        raise Failure("-check applies to the whole cluster, so it can't be used with a subject")
    diagnosis = _explain(clients, subject, keep or "", form)
    return _CHECK_CODES[diagnosis.health if diagnosis else Health.UNKNOWN]


def _explain(clients: Sequence[Client], subject: str, keep: str, form: OutputFormat | None) -> Diagnosis | None:
    """Print the explanation, and return the diagnosis if it needed one. Raises ApiError and Failure."""
    servers, options = chosen_cluster(clients), given_options()
    if not servers.product and not options.address_flag:
        servers = identified(servers, options)
    if subject and servers.product in ("", RAFTSIM):
        explanation = explain_status(servers, subject)
        show_response(explanation, form, format_lines(explanation["Reasons"]))
        return None

    diagnosis = watch(servers, connection_flags(), keep)
    is_local = any(server.process for server in diagnosis.case.cluster.servers)
    if not diagnosis.seen_from and not form and not is_local:
        raise unreachable_error(diagnosis.observations)
    with reading_statuses(servers.product):
        document = diagnosis_json(diagnosis, servers.address, subject)
    if subject not in ("", LEADER):
        document["Reasons"] = describe_server(diagnosis, subject)
        show_response(document, form, format_lines(document["Reasons"]))
        return diagnosis
    show_response(document, form, format_diagnosis(diagnosis))
    if diagnosis.findings and not form and is_terminal(sys.stdout):
        show_hint("read more about each repair:\n    raftsim guide something-is-wrong")
    return diagnosis
