"""`raftsim status`: the counterpart of Nomad's job list, which is always empty because raftsim has no jobs."""

import sys

import click

from raftsim.api_client.client import Client, reported
from raftsim.base.errors import Failure
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import command
from raftsim.cli.arguments.output_options import document_options
from raftsim.cli.printing.output_format import OutputFormat
from raftsim.http.absent_objects import nomad_command
from raftsim.http.go_values import quote


@command(
    "status",
    ("List the jobs (there are none)", "raftsim status"),
    ("List the servers instead", "raftsim server members"),
    ("Show the status of a local cluster", "raftsim cluster status"),
)
@click.argument("identifier", metavar="[<identifier>]", default="")
@with_client(namespace=True)
def status(client: Client, *, identifier: str) -> None:
    """Report that there are no jobs, the way Nomad does.

    To check on the servers, use 'raftsim server members' or 'raftsim why'.
    """
    _require_raftsim(client, "jobs")
    if identifier:
        raise Failure(f"Unable to resolve ID: {quote(identifier)}\nraftsim has no jobs.")
    print("No running jobs")
    print("raftsim has no jobs. To list its servers, run: raftsim server members", file=sys.stderr)


@command("absent", context_settings={"ignore_unknown_options": True})
@click.argument("words", nargs=-1)
@document_options("Output the result as JSON.")
@with_client(namespace=True)
def absent(client: Client, *, words: tuple[str, ...], form: OutputFormat | None) -> None:
    """Handle a Nomad command for objects that don't exist in raftsim."""
    result = nomad_command(words, formatted=form is not None)
    assert result is not None, words
    if result.only_on_raftsim:
        _require_raftsim(client, words[0])
    if result.exit_code:
        raise Failure(result.message)
    if form and result.document is not None:
        form.show(result.document)
    else:
        print(result.message, file=sys.stderr if form and result.is_hint else sys.stdout)


def _require_raftsim(client: Client, objects: str) -> None:
    """Raise Failure unless the server is raftsim, because a real Nomad server may have these objects."""
    with reported(f"Error querying {objects}"):
        client.read("/v1/status/leader")
        is_raftsim = client.request("/v1/raftsim/status").raftsim
    if not is_raftsim:
        raise Failure(f"{client.address} is not a raftsim server. Use the nomad CLI to query it.")
