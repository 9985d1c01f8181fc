"""`raftsim acl role`: manages roles, the named lists of policies that tokens refer to."""

from typing import Any

import click

from raftsim.api_client.client import Client, record, records, reported
from raftsim.base.errors import Failure
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import GoGroup, option
from raftsim.cli.arguments.output_options import document_options
from raftsim.cli.printing.output_format import OutputFormat, show_list, show_response
from raftsim.cli.printing.tables import fields, format_kv

_ROLE = "/v1/acl/role"
_ID = "<role id>"

role = GoGroup(
    "role",
    help="Create, list, inspect, update, and delete ACL roles.",
    examples=[
        ("Create a role with two policies", "raftsim acl role create -name=viewer -policy=readers -policy=metrics"),
        ("Create a token with that role", "raftsim acl token create -role-name=viewer"),
    ],
)


@role.command("create", ("Create a role", "raftsim acl role create -name=viewer -policy=readers"))
@option("name", value="<name>", default="", help="The name of the role.")
@option("description", value="<text>", default="", help="A human-readable description.")
@option(
    "policy", dest="policies", value="<name>", multiple=True, help="A policy to attach to the role. Can be repeated."
)
@document_options("Output the role as JSON.")
@with_client("Error creating ACL role", writes=True)
def create(
    client: Client, *, name: str, description: str, policies: tuple[str, ...], form: OutputFormat | None
) -> None:
    """Create a role.

    A role needs a name and at least one policy.
    """
    _check_complete(name, policies)
    _show(record(client.write("PUT", _ROLE, _document(name, description, policies))), form)


@role.command("list", ("List the roles", "raftsim acl role list"))
@document_options("Output the roles as JSON.")
@with_client("Error listing ACL roles")
def list_roles(client: Client, *, form: OutputFormat | None) -> None:
    """List ACL roles.

    A client token can only see its own roles.
    """
    roles = records(client.read("/v1/acl/roles"))
    titles = ("ID", "Name", "Description", "Policies")
    show_list(roles, form, "No ACL roles found", titles, lambda role: [*map(role.get, titles[:3]), _policies(role)])


@role.command("info", ("Show a role", "raftsim acl role info -by-name viewer"))
@click.argument("id", metavar=_ID)
@option("by-name", help="Look up the role by name instead of by ID.")
@document_options("Output the role as JSON.")
@with_client("Error reading ACL role")
def role_info(client: Client, *, id: str, by_name: bool, form: OutputFormat | None) -> None:
    """Show a role."""
    _show(record(client.read(f"{_ROLE}/name/{id}" if by_name else f"{_ROLE}/{id}")), form)


@role.command("update", ("Rename a role", "raftsim acl role update -name=ops 5c1f2f0e-35d8-4ef5-8a0b-6a2c3a1d7e11"))
@click.argument("id", metavar=_ID)
@option("name", value="<name>", default="", help="The new name for the role.")
@option("description", value="<text>", default="", help="A human-readable description.")
@option("policy", dest="policies", value="<name>", multiple=True, help="A policy to add to the role. Can be repeated.")
@option("no-merge", help="Replace the entire role, including its policies.")
@document_options("Output the role as JSON.")
@with_client("Error updating ACL role", writes=True)
def update(
    client: Client,
    *,
    id: str,
    name: str,
    description: str,
    policies: tuple[str, ...],
    no_merge: bool,
    form: OutputFormat | None,
) -> None:
    """Update a role.

    This changes the permissions of every token that has the role. Settings you don't specify keep their current values,
    and any policies you specify are added to the existing ones.
    """
    with reported("Error when retrieving ACL role"):
        old = record(client.read(f"{_ROLE}/{id}"))
    if no_merge:
        _check_complete(name, policies)
        changed = _document(name, description, policies)
    elif name or description or policies:
        all_policies = (*_policy_names(old), *policies)
        changed = _document(name or old.get("Name", ""), description or old.get("Description", ""), all_policies)
    else:
        raise Failure("Please provide at least one flag to update the ACL role")
    _show(record(client.write("PUT", f"{_ROLE}/{id}", {"ID": id, **changed})), form)


@role.command("delete", ("Delete a role", "raftsim acl role delete 5c1f2f0e-35d8-4ef5-8a0b-6a2c3a1d7e11"))
@click.argument("id", metavar=_ID)
@with_client("Error deleting ACL role", writes=True)
def delete_role(client: Client, *, id: str) -> None:
    """Delete a role.

    Tokens that have the role lose the permissions it granted.
    """
    client.write("DELETE", f"{_ROLE}/{id}")
    print(f"ACL role {id} successfully deleted")


def _check_complete(name: str, policies: tuple[str, ...]) -> None:
    if not name:
        raise Failure("ACL role name must be specified using the -name flag")
    if not policies:
        raise Failure("At least one policy name must be specified using the -policy flag")


def _document(name: str, description: str, policies: tuple[str, ...]) -> dict[str, Any]:
    links = [{"Name": policy} for policy in dict.fromkeys(policies)]
    return {"Name": name, "Description": description, "Policies": links}


def _show(role: dict[str, Any], form: OutputFormat | None) -> None:
    rows = [*fields(role, "ID", "Name", "Description"), ("Policies", _policies(role))]
    show_response(role, form, format_kv([*rows, *fields(role, "Create Index", "Modify Index")]))


def _policy_names(role: dict[str, Any]) -> list[str]:
    with reported("Error reading ACL role"):
        return [str(link.get("Name", "")) for link in records(role.get("Policies"))]


def _policies(role: dict[str, Any]) -> str:
    return ",".join(sorted(_policy_names(role)))
