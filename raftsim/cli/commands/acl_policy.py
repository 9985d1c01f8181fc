"""`raftsim acl policy` and `raftsim acl role`: policies, and roles, which are lists of them."""

from __future__ import annotations

from itertools import pairwise
from typing import Any

import click

from raftsim.api_client.client import ApiError, Client, record, records, reported
from raftsim.base.errors import Failure
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.file_arguments import read_text
from raftsim.cli.arguments.go_style_options import GoGroup, option
from raftsim.cli.printing.tables import Form, document_options, escaped, fields, format_kv, show_answer, show_list
from raftsim.http.go_values import quote
from raftsim.machine.acl_policy import MAX_RULES_BYTES

# `raftsim acl policy`: named rules, which tokens refer to.

_POLICY = "/v1/acl/policy/"

policy = GoGroup(
    "policy",
    help="Make, list, look at and remove policies.",
    examples=[
        ("Make a policy", "raftsim acl policy apply -description='May look' readers readers.hcl"),
        ("Set the rights of requests without a token", "raftsim acl policy apply anonymous anonymous.hcl"),
    ],
)


@policy.command(
    "apply",
    ("From a file", "raftsim acl policy apply readers readers.hcl"),
    ("From standard input", "raftsim acl policy apply readers - < readers.hcl"),
)
@click.argument("name", metavar="<name>")
@click.argument("path", metavar="<path>")
@option("description", value="<text>", default="", help="A description for people.")
@option("job", value="<id>", default="", help="Attach the policy to a job of Nomad. There are none here.")
@option("namespace", value="<namespace>", dest="of_job", default="", help="The namespace of the job.")
@option("group", value="<name>", default="", help="Attach the policy to this group of the job.")
@option("task", value="<name>", default="", help="Attach the policy to this task of the group.")
@with_client("Error writing policy", writes=True, namespace=None)
def apply(
    client: Client, *, name: str, path: str, description: str, of_job: str, job: str, group: str, task: str
) -> None:
    """Make a policy, or replace one.

    The rules are HCL or JSON, in a file or, with -, on standard input. Tokens that have the policy follow it at once.
    """
    document: dict[str, Any] = {"Name": name, "Description": description, "Rules": read_text(path, MAX_RULES_BYTES)}
    place = {"namespace": of_job, "job": job, "group": group, "task": task}
    for (outer, named), (inner, given) in pairwise(place.items()):
        if given and not named:
            raise Failure(f"-{outer} is required if -{inner} is set")
    if of_job:
        document["JobACL"] = {"Namespace": of_job, "JobID": job, "Group": group, "Task": task}
    try:
        client.write("PUT", _POLICY + name, document)
    except ApiError as error:
        _, wrong_rules, reason = error.body.partition("failed to parse rules: ")
        if not wrong_rules:
            raise
        source = "standard input" if path == "-" else path
        raise Failure(f"Error writing policy: {source}: {reason}") from None
    print(f"Successfully wrote {quote(name)} ACL policy!")


@policy.command("list", ("See which policies there are", "raftsim acl policy list"))
@document_options("Output the policies as JSON.")
@with_client("Error listing ACL policies")
def list_policies(client: Client, *, form: Form | None) -> None:
    """List the policies that may be seen: all of them, or those of a client token."""
    show_list(records(client.read("/v1/acl/policies")), form, "No policies found", ("Name", "Description"))


@policy.command("self", ("See the rights of the token in NOMAD_TOKEN", "raftsim acl policy self"))
@document_options("Output the policies as JSON.")
@with_client("Error fetching policies")
def own(client: Client, *, form: Form | None) -> None:
    """List the policies of the token that this command is sent with.

    A management token has none of its own: -json and -t show it all policies.
    """
    if not form and record(client.read("/v1/acl/token/self")).get("Type") == "management":
        print("This is a management token. No individual policies are assigned.")
        return
    policies = records(client.read(f"{_POLICY}self"))
    titles = ("Name", "Job ID", "Group Name", "Task Name")  # the last three are for policies of Nomad's workloads
    show_list(policies, form, "No policies found", titles, lambda entry: [entry.get("Name"), *["<unavailable>"] * 3])


@policy.command("info", ("Look at a policy", "raftsim acl policy info readers"))
@click.argument("name", metavar="<name>")
@document_options("Output the policy as JSON.")
@with_client("Error fetching policy")
def info(client: Client, *, name: str, form: Form | None) -> None:
    """Display a policy and its rules."""
    policy = record(client.read(_POLICY + name))
    head = format_kv(fields(policy, "Name", "Description", "CreateIndex", "ModifyIndex"))
    show_answer(policy, form, f"{head}\n\nRules\n\n" + escaped(str(policy.get("Rules", "")), keep="\n\t"))


@policy.command("delete", ("Remove a policy", "raftsim acl policy delete readers"))
@click.argument("name", metavar="<name>")
@with_client("Error deleting policy", writes=True)
def delete(client: Client, *, name: str) -> None:
    """Remove a policy. Tokens that have it lose its rights."""
    client.write("DELETE", _POLICY + name)
    print(f"Successfully deleted {name} policy!")


# `raftsim acl role`: named lists of policies, which tokens refer to.

_ROLE = "/v1/acl/role"
_ID = "<role id>"

role = GoGroup(
    "role",
    help="Make, list, look at, change and remove roles.",
    examples=[
        ("Make a role with two policies", "raftsim acl role create -name=viewer -policy=readers -policy=metrics"),
        ("Make a token with it", "raftsim acl token create -role-name=viewer"),
    ],
)


@role.command("create", ("Make a role", "raftsim acl role create -name=viewer -policy=readers"))
@option("name", value="<name>", default="", help="The name of the role.")
@option("description", value="<text>", default="", help="A description for people.")
@option("policy", dest="policies", value="<name>", multiple=True, help="A policy of the role. May be repeated.")
@document_options("Output the role as JSON.")
@with_client("Error creating ACL role", writes=True)
def create(client: Client, *, name: str, description: str, policies: tuple[str, ...], form: Form | None) -> None:
    """Make a role. It needs a name and at least one policy."""
    _check_complete(name, policies)
    _show(record(client.write("PUT", _ROLE, _document(name, description, policies))), form)


@role.command("list", ("See which roles there are", "raftsim acl role list"))
@document_options("Output the roles as JSON.")
@with_client("Error listing ACL roles")
def list_roles(client: Client, *, form: Form | None) -> None:
    """List the roles that may be seen: all of them, or those of a client token."""
    roles = records(client.read("/v1/acl/roles"))
    titles = ("ID", "Name", "Description", "Policies")
    show_list(roles, form, "No ACL roles found", titles, lambda role: [*map(role.get, titles[:3]), _policies(role)])


@role.command("info", ("Look at a role", "raftsim acl role info -by-name viewer"))
@click.argument("id", metavar=_ID)
@option("by-name", help="The argument is the name of the role.")
@document_options("Output the role as JSON.")
@with_client("Error reading ACL role")
def role_info(client: Client, *, id: str, by_name: bool, form: Form | None) -> None:
    """Display a role."""
    _show(record(client.read(f"{_ROLE}/name/{id}" if by_name else f"{_ROLE}/{id}")), form)


@role.command("update", ("Rename a role", "raftsim acl role update -name=ops 5c1f2f0e-35d8-4ef5-8a0b-6a2c3a1d7e11"))
@click.argument("id", metavar=_ID)
@option("name", value="<name>", default="", help="The name of the role.")
@option("description", value="<text>", default="", help="A description for people.")
@option("policy", dest="policies", value="<name>", multiple=True, help="A further policy. May be repeated.")
@option("no-merge", help="Replace the whole role, its policies too.")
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
    form: Form | None,
) -> None:
    """Change a role, and so the rights of all tokens that have it.

    Settings without an option keep their values, and the given policies are added to those of the role.
    """
    with reported("Error when retrieving ACL role"):
        old = record(client.read(f"{_ROLE}/{id}"))
    if no_merge:
        _check_complete(name, policies)
        changed = _document(name, description, policies)
    elif name or description or policies:
        all_policies = (*_names(old), *policies)
        changed = _document(name or old.get("Name", ""), description or old.get("Description", ""), all_policies)
    else:
        raise Failure("Please provide at least one flag to update the ACL role")
    _show(record(client.write("PUT", f"{_ROLE}/{id}", {"ID": id, **changed})), form)


@role.command("delete", ("Remove a role", "raftsim acl role delete 5c1f2f0e-35d8-4ef5-8a0b-6a2c3a1d7e11"))
@click.argument("id", metavar=_ID)
@with_client("Error deleting ACL role", writes=True)
def delete_role(client: Client, *, id: str) -> None:
    """Remove a role. Tokens that have it lose its rights."""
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


def _show(role: dict[str, Any], form: Form | None) -> None:
    rows = [*fields(role, "ID", "Name", "Description"), ("Policies", _policies(role))]
    show_answer(role, form, format_kv([*rows, *fields(role, "Create Index", "Modify Index")]))


def _names(role: dict[str, Any]) -> list[str]:
    with reported("Error reading ACL role"):
        return [str(link.get("Name", "")) for link in records(role.get("Policies"))]


def _policies(role: dict[str, Any]) -> str:
    return ",".join(sorted(_names(role)))
