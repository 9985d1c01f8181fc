"""`raftsim namespace`: manages namespace descriptions, which variables don't require."""

from typing import Any

import click

from raftsim.api_client.client import ApiError, Client, record, records, reported
from raftsim.base.errors import Failure
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import GoGroup, option
from raftsim.cli.arguments.output_options import document_options
from raftsim.cli.printing.output_format import OutputFormat, show_list
from raftsim.cli.printing.tables import fields, format_kv, show_json

_PATH = "/v1/namespace"
_NAME = "<namespace>"
_CAPABILITIES = {  # Nomad's job capabilities, as label: (key, text to show if unset).
    "Enabled Drivers": ("EnabledTaskDrivers", "*"),
    "Disabled Drivers": ("DisabledTaskDrivers", ""),
    "Enabled Network Modes": ("EnabledNetworkModes", "*"),
    "Disabled Network Modes": ("DisabledNetworkModes", ""),
}

namespace = GoGroup(
    "namespace",
    help="List, describe, and delete namespaces. You can store variables in any namespace without describing it first.",
    examples=[("Set a namespace's description", "raftsim namespace apply -description='The web team' web")],
)


@namespace.command("list", ("List the namespaces", "raftsim namespace list"))
@document_options("Output the namespaces as JSON.")
@with_client("Error retrieving namespaces")
def list_namespaces(client: Client, *, form: OutputFormat | None) -> None:
    """List namespaces that have a description or variables."""
    show_list(records(client.read("/v1/namespaces")), form, "No namespaces found", ("Name", "Description"))


@namespace.command("status", ("Show a namespace", "raftsim namespace status web"))
@click.argument("name", metavar=_NAME)
@with_client()
def status(client: Client, *, name: str) -> None:
    """Show a namespace."""
    details = _read(client, name)
    capabilities = details.get("Capabilities") or {}
    rows = fields(details, "Name", "Description", "Quota")
    rows += [(title, ",".join(capabilities.get(key) or [empty])) for title, (key, empty) in _CAPABILITIES.items()]
    print(format_kv(rows))


@namespace.command("inspect", ("Show all of a namespace's fields", "raftsim namespace inspect web"))
@click.argument("name", metavar=_NAME)
@with_client()
def inspect(client: Client, *, name: str) -> None:
    """Show a namespace as JSON."""
    show_json(_read(client, name))


@namespace.command("apply", ("Set a namespace's description", "raftsim namespace apply -description='Web' web"))
@click.argument("name", metavar=_NAME)
@option("description", value="<text>", help="A human-readable description.")
@with_client("Error applying namespace", writes=True)
def apply(client: Client, *, name: str, description: str | None) -> None:
    """Set a namespace's description.

    Other fields are left unchanged.
    """
    [existing] = [entry for entry in records(client.read("/v1/namespaces")) if entry.get("Name") == name] or [{}]
    text = existing.get("Description", "") if description is None else description
    client.write("PUT", _PATH, {**existing, "Name": name, "Description": text})
    print(f'Successfully applied namespace "{name}"!')


@namespace.command("delete", ("Delete a namespace's description", "raftsim namespace delete web"))
@click.argument("name", metavar=_NAME)
@with_client("Error deleting namespace", writes=True)
def delete(client: Client, *, name: str) -> None:
    """Delete a namespace's description.

    The namespace must not contain any variables.
    """
    client.write("DELETE", f"{_PATH}/{name}")
    print(f'Successfully deleted namespace "{name}"!')


def _read(client: Client, name: str) -> dict[str, Any]:
    with reported("Error retrieving namespaces"):
        try:
            return record(client.read(f"{_PATH}/{name}"))
        except ApiError as error:
            if error.status != 404:
                raise
            raise Failure(f'Error retrieving namespaces: Namespace "{name}" matched no namespaces') from None
