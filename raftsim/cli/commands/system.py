"""`raftsim system`: Nomad's job maintenance commands, which are no-ops in raftsim."""

from __future__ import annotations

from raftsim.api_client.client import Client
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import GoGroup
from raftsim.cli.printing.tables import show_hint

_NO_JOBS = "raftsim has no jobs, so there was nothing to do."

system = GoGroup(
    "system",
    help="Nomad's commands for the upkeep of jobs. raftsim has no jobs: they succeed and change nothing.",
    examples=[("Collect the garbage of jobs", "raftsim system gc")],
)
reconcile = GoGroup(
    "reconcile",
    help="Repair the summaries of jobs: there are none.",
    examples=[("Repair the summaries", "raftsim system reconcile summaries")],
)
system.add_command(reconcile)


@system.command("gc", ("Collect the garbage of jobs", "raftsim system gc"), ignores_arguments=True)
@with_client("Error running system garbage-collection", writes=True)
def collect_garbage(client: Client) -> None:
    """Garbage-collect jobs (a no-op in raftsim)."""
    client.write("PUT", "/v1/system/gc")
    show_hint(_NO_JOBS)


@reconcile.command("summaries", ("Repair the summaries", "raftsim system reconcile summaries"))
@with_client("Error running system summary reconciliation", writes=True)
def summaries(client: Client) -> None:
    """Reconcile job summaries (a no-op in raftsim)."""
    client.write("PUT", "/v1/system/reconcile/summaries")
    show_hint(_NO_JOBS)
