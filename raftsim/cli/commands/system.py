"""`raftsim system`: Nomad's job maintenance commands, which are no-ops in raftsim."""

from raftsim.api_client.client import Client
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import GoGroup
from raftsim.cli.printing.tables import show_hint

_NO_JOBS = "raftsim has no jobs, so there was nothing to do."

system = GoGroup(
    "system",
    help="Run Nomad's job maintenance commands. raftsim has no jobs, so they succeed without changing anything.",
    examples=[("Run garbage collection", "raftsim system gc")],
)
reconcile = GoGroup(
    "reconcile",
    help="Reconcile job summaries (a no-op in raftsim).",
    examples=[("Reconcile the job summaries", "raftsim system reconcile summaries")],
)
system.add_command(reconcile)


@system.command("gc", ("Run garbage collection", "raftsim system gc"), ignores_arguments=True)
@with_client("Error running system garbage-collection", writes=True)
def collect_garbage(client: Client) -> None:
    """Garbage-collect jobs (a no-op in raftsim)."""
    client.write("PUT", "/v1/system/gc")
    show_hint(_NO_JOBS)


@reconcile.command("summaries", ("Reconcile the job summaries", "raftsim system reconcile summaries"))
@with_client("Error running system summary reconciliation", writes=True)
def summaries(client: Client) -> None:
    """Reconcile job summaries (a no-op in raftsim)."""
    client.write("PUT", "/v1/system/reconcile/summaries")
    show_hint(_NO_JOBS)
