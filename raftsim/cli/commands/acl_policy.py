"""`raftsim acl policy`: manages policies, the named sets of rules that tokens refer to."""

from itertools import pairwise
from typing import Any

import click

from raftsim.api_client.client import ApiError, Client, record, records
from raftsim.base.errors import Failure
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.file_arguments import read_text
from raftsim.cli.arguments.go_style_options import GoGroup, option
from raftsim.cli.arguments.output_options import document_options
from raftsim.cli.printing.output_format import OutputFormat, show_list, show_response
from raftsim.cli.printing.tables import escaped, fields, format_kv
from raftsim.http.go_values import quote
from raftsim.http.nomad_errors import INVALID_POLICY_RULES
from raftsim.machine.acl_policy import MAX_RULES_BYTES

_POLICY = "/v1/acl/policy/"

policy = GoGroup(
    "policy",
    help="Create, list, inspect, and delete ACL policies.",
    examples=[
        ("Create a policy", "raftsim acl policy apply -description='Read-only' readers readers.hcl"),
        ("Set the permissions for requests that have no token", "raftsim acl policy apply anonymous anonymous.hcl"),
    ],
)


@policy.command(
    "apply",
    ("Read the rules from a file", "raftsim acl policy apply readers readers.hcl"),
    ("Read the rules from standard input", "raftsim acl policy apply readers - < readers.hcl"),
)
@click.argument("name", metavar="<name>")
@click.argument("path", metavar="<path>")
@option("description", value="<text>", default="", help="A human-readable description.")
@option("job", value="<id>", default="", help="Attach the policy to a Nomad job. raftsim has no jobs.")
@option("namespace", value="<namespace>", dest="job_namespace", default="", help="The job's namespace.")
@option("group", value="<name>", default="", help="Attach the policy to this group in the job.")
@option("task", value="<name>", default="", help="Attach the policy to this task in the group.")
@with_client("Error writing policy", writes=True, namespace=None)
def apply(
    client: Client, *, name: str, path: str, description: str, job_namespace: str, job: str, group: str, task: str
) -> None:
    """Create or replace a policy.

    The rules can be HCL or JSON. Pass a file path, or - to read them from standard input. Changes apply immediately to
    every token that has the policy.
    """
    document: dict[str, Any] = {"Name": name, "Description": description, "Rules": read_text(path, MAX_RULES_BYTES)}
    scopes = {"namespace": job_namespace, "job": job, "group": group, "task": task}
    for (outer, outer_value), (inner, inner_value) in pairwise(scopes.items()):
        if inner_value and not outer_value:
            raise Failure(f"-{outer} is required if -{inner} is set")
    if job_namespace:
        document["JobACL"] = {"Namespace": job_namespace, "JobID": job, "Group": group, "Task": task}
    try:
        client.write("PUT", _POLICY + name, document)
    except ApiError as error:
        _, marker, reason = error.body.partition(INVALID_POLICY_RULES)
        if not marker:
            raise
        source = "standard input" if path == "-" else path
        raise Failure(f"Error writing policy: {source}: {reason}") from None
    print(f"Successfully wrote {quote(name)} ACL policy!")


@policy.command("list", ("List the policies", "raftsim acl policy list"))
@document_options("Output the policies as JSON.")
@with_client("Error listing ACL policies")
def list_policies(client: Client, *, form: OutputFormat | None) -> None:
    """List ACL policies.

    A client token can only see its own policies.
    """
    show_list(records(client.read("/v1/acl/policies")), form, "No policies found", ("Name", "Description"))


@policy.command("self", ("Show the policies of the token in NOMAD_TOKEN", "raftsim acl policy self"))
@document_options("Output the policies as JSON.")
@with_client("Error fetching policies")
def show_self(client: Client, *, form: OutputFormat | None) -> None:
    """List the current token's policies.

    A management token has no policies attached, so -json and -t list every policy instead.
    """
    if not form and record(client.read("/v1/acl/token/self")).get("Type") == "management":
        print("This is a management token. No individual policies are assigned.")
        return
    policies = records(client.read(f"{_POLICY}self"))
    # The last three columns only apply to Nomad workload policies.
    titles = ("Name", "Job ID", "Group Name", "Task Name")
    show_list(policies, form, "No policies found", titles, lambda entry: [entry.get("Name"), *["<unavailable>"] * 3])


@policy.command("info", ("Show a policy", "raftsim acl policy info readers"))
@click.argument("name", metavar="<name>")
@document_options("Output the policy as JSON.")
@with_client("Error fetching policy")
def info(client: Client, *, name: str, form: OutputFormat | None) -> None:
    """Show a policy and its rules."""
    policy = record(client.read(_POLICY + name))
    summary = format_kv(fields(policy, "Name", "Description", "CreateIndex", "ModifyIndex"))
    show_response(policy, form, f"{summary}\n\nRules\n\n" + escaped(str(policy.get("Rules", "")), keep="\n\t"))


@policy.command("delete", ("Delete a policy", "raftsim acl policy delete readers"))
@click.argument("name", metavar="<name>")
@with_client("Error deleting policy", writes=True)
def delete(client: Client, *, name: str) -> None:
    """Delete a policy.

    Tokens that have the policy lose the permissions it granted.
    """
    client.write("DELETE", _POLICY + name)
    print(f"Successfully deleted {name} policy!")
