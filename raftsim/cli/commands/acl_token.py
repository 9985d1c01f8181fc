"""`raftsim acl token`: creates, lists, updates, and deletes ACL tokens."""

import sys
from datetime import UTC, datetime
from typing import Any

import click

from raftsim.api_client.client import Client, record, records, reported
from raftsim.base.errors import Failure
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.file_arguments import read_text
from raftsim.cli.arguments.go_style_options import GoGroup, option
from raftsim.cli.arguments.output_options import document_options
from raftsim.cli.printing.output_format import OutputFormat, show_list
from raftsim.cli.printing.tables import fields, format_kv, format_list, go_text

_TOKEN = "/v1/acl/token"
_COLUMNS = ("Name", "Type", "Global", "Accessor ID")
_TYPES = ("client", "management")
MAX_SECRET_BYTES = 1024

token = GoGroup(
    "token",
    help="Create, list, inspect, update, and delete ACL tokens.",
    examples=[
        ("Create a token with full permissions", "raftsim acl token create -type=management -name=ops"),
        ("List the tokens", "raftsim acl token list"),
    ],
)

_policy_option = option(
    "policy",
    dest="policies",
    value="<name>",
    multiple=True,
    help=(
        "A policy to attach to the token. Can be repeated. Client tokens need at least one policy or role. "
        "Management tokens have neither."
    ),
)
_role_id_option = option(
    "role-id",
    dest="role_ids",
    value="<id>",
    multiple=True,
    help="A role to attach to the token, by ID. Can be repeated.",
)
_role_name_option = option(
    "role-name",
    dest="role_names",
    value="<name>",
    multiple=True,
    help="A role to attach to the token, by name. Can be repeated.",
)


def _links(role_ids: tuple[str, ...], role_names: tuple[str, ...]) -> list[dict[str, str]]:
    return [{"ID": id} for id in dict.fromkeys(role_ids)] + [{"Name": name} for name in dict.fromkeys(role_names)]


@token.command(
    "create",
    ("Create a token with two policies", "raftsim acl token create -policy=readers -policy=writers"),
    ("Create a token that expires in an hour", "raftsim acl token create -policy=readers -ttl=1h"),
    (
        "Create a token with a specific accessor ID and secret",
        "raftsim acl token create -policy=readers -accessor=$id secret.txt",
    ),
)
@click.argument("path", metavar="<path>", default="")
@option("name", value="<name>", default="", help="A human-readable name.")
@option(
    "type",
    value="<type>",
    default="client",
    type=click.Choice(_TYPES),
    help="The token type: client or management. Default: client.",
)
@option("global", dest="is_global", help="Mark the token as global to all regions.")
@_policy_option
@_role_id_option
@_role_name_option
@option(
    "ttl",
    value="<duration>",
    default="",
    help="How long until the token expires, such as 8h. By default, it never expires.",
)
@option("accessor", value="<id>", default="", help="The token's accessor ID. Requires the <path> argument.")
@document_options("Output the token as JSON.")
@with_client("Error creating token", writes=True)
def create(
    client: Client,
    *,
    path: str,
    name: str,
    type: str,
    is_global: bool,
    policies: tuple[str, ...],
    role_ids: tuple[str, ...],
    role_names: tuple[str, ...],
    ttl: str,
    accessor: str,
    form: OutputFormat | None,
) -> None:
    """Create a token.

    To choose the token's IDs yourself, for example to recreate a deleted token, pass -accessor and the path of a file
    that contains the secret. Use - to read the secret from standard input. This only works for client tokens.
    """
    if bool(path) != bool(accessor):
        raise Failure("Error creating token: -accessor and the path to the secret must be used together")
    document = {
        "Name": name,
        "Type": type,
        "Global": is_global,
        "Policies": list(policies) or None,
        "ExpirationTTL": ttl,
    }
    if roles := _links(role_ids, role_names):
        document["Roles"] = roles
    if path:
        document |= {"AccessorID": accessor, "SecretID": read_text(path, MAX_SECRET_BYTES).strip()}
    for policy_name in policies:  # Only warn about a missing policy, because it may be created later.
        response = client.request(f"/v1/acl/policy/{policy_name}")
        if response.status == 404:
            reason = f"Unexpected response code: 404 ({response.text})"
            print(f"Error fetching info on {policy_name} policy: {reason}", file=sys.stderr)
    show_token(record(client.write("PUT", _TOKEN, document)), form)


@token.command("list", ("List the tokens", "raftsim acl token list"))
@document_options("Output the tokens as JSON.")
@with_client("Error listing ACL tokens")
def list_tokens(client: Client, *, form: OutputFormat | None) -> None:
    """List all tokens, without their secrets."""
    show_list(records(client.read("/v1/acl/tokens")), form, "No tokens found", (*_COLUMNS, "Expired"), _row)


@token.command("info", ("Show a token", "raftsim acl token info 76c0a2f5-6a87-4a9e-8f41-5d04dd9c8b7b"))
@click.argument("accessor", metavar="<accessor id>")
@document_options("Output the token as JSON.")
@with_client("Error fetching token")
def info(client: Client, *, accessor: str, form: OutputFormat | None) -> None:
    """Show a token, including its secret."""
    show_token(record(client.read(f"{_TOKEN}/{accessor}")), form)


@token.command("self", ("Show the token you're using", "raftsim acl token self"))
@document_options("Output the token as JSON.")
@with_client("Error fetching self token")
def show_self(client: Client, *, form: OutputFormat | None) -> None:
    """Show the current token."""
    show_token(record(client.read(f"{_TOKEN}/self")), form)


@token.command(
    "update",
    ("Rename a token", "raftsim acl token update -name=ops 76c0a2f5-6a87-4a9e-8f41-5d04dd9c8b7b"),
)
@click.argument("accessor", metavar="<accessor id>")
@option("name", value="<name>", help="A human-readable name.")
@option("type", value="<type>", type=click.Choice(_TYPES), help="The token type: client or management.")
@_policy_option
@_role_id_option
@_role_name_option
@document_options("Output the token as JSON.")
@with_client("Error updating token", writes=True)
def update(
    client: Client,
    *,
    accessor: str,
    name: str | None,
    type: str | None,
    policies: tuple[str, ...],
    role_ids: tuple[str, ...],
    role_names: tuple[str, ...],
    form: OutputFormat | None,
) -> None:
    """Update a token.

    Settings you don't specify keep their current values. If you specify policies or roles, they replace the existing
    ones.
    """
    path = f"{_TOKEN}/{accessor}"
    with reported("Error fetching token"):
        old = record(client.read(path))
    cleared: list[str] | None = [] if type == "management" else None
    updates = {
        "Name": name,
        "Type": type,
        "Policies": list(policies) or cleared,
        "Roles": _links(role_ids, role_names) or cleared,
    }
    changed = {**old, **{key: value for key, value in updates.items() if value is not None}}
    # If the token has just been deleted, a request that included the secret would recreate it.
    changed.pop("SecretID", None)
    show_token(record(client.write("PUT", path, changed)), form)


@token.command("delete", ("Delete a token", "raftsim acl token delete 76c0a2f5-6a87-4a9e-8f41-5d04dd9c8b7b"))
@click.argument("accessor", metavar="<accessor id>")
@with_client("Error deleting token", writes=True)
def delete(client: Client, *, accessor: str) -> None:
    """Delete a token.

    Any later request that uses the token is rejected.
    """
    client.write("DELETE", f"{_TOKEN}/{accessor}")
    print(f"Token {accessor} successfully deleted")


def show_token(token: dict[str, Any], form: OutputFormat | None) -> None:
    """Print a token as text, or in the format that `form` selects."""
    if form:
        form.show(token)
        return
    rows = [
        *fields(token, "Accessor ID", "Secret ID", "Name", "Type", "Global"),
        ("Create Time", _go_time(token.get("CreateTime"))),
        ("Expiry Time", _go_time(token.get("ExpirationTime")) or "<none>"),
        *fields(token, "Create Index", "Modify Index"),
    ]
    if token.get("Type") == "management":
        print(format_kv([*rows, ("Policies", "n/a"), ("Roles", "n/a")]))
        return
    policies = " ".join(map(str, token.get("Policies") or []))
    with reported("Error reading token"):
        roles = [(str(role.get("ID", "")), str(role.get("Name", ""))) for role in records(token.get("Roles"))]
    roles_table = format_list([("ID", "Name"), *roles]) if roles else "<none>"
    print(format_kv([*rows, ("Policies", f"[{policies}]")]) + f"\n\nRoles\n{roles_table}")


def _row(entry: dict[str, Any]) -> tuple[Any, ...]:
    expires = _parse_time(entry.get("ExpirationTime"))
    expired = expires is not None and expires <= datetime.now(UTC)
    return (*dict(fields(entry, *_COLUMNS)).values(), go_text(expired))


def _parse_time(text: object) -> datetime | None:
    try:
        return datetime.fromisoformat(str(text))
    except ValueError:
        return None


def _go_time(text: object) -> str:
    """Format an RFC 3339 UTC timestamp the way Go prints it, preserving its precision.

    Returns an empty string if `text` isn't a timestamp.
    """
    if _parse_time(text) is None:
        return ""
    date, _, time = str(text).removesuffix("Z").partition("T")
    return f"{date} {time} +0000 UTC"
