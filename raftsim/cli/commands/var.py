"""`raftsim var`: writes, reads, locks and deletes the variables that the cluster replicates."""

from __future__ import annotations

import os
import sys
from functools import partial
from typing import Any

import click

from raftsim.cli.api_client.client import ApiError, Client, records, reported, with_client
from raftsim.cli.arguments.go_style_options import Failure, GoGroup, failing, number_option, option
from raftsim.cli.commands.var_put import init, put
from raftsim.cli.printing import variable_output
from raftsim.cli.printing.tables import Form, format_list, show_json
from raftsim.http.query import quote

TERSE = "terse"

var = GoGroup(
    "var",
    help="Put, get, list, lock and purge variables: small sets of keys and values that the cluster replicates.",
    examples=[
        ("Create a variable", "raftsim var put app/config color=blue size=9"),
        ("Read it", "raftsim var get app/config"),
        ("List the variables below a prefix", "raftsim var list app/"),
        ("Delete it", "raftsim var purge app/config"),
    ],
)


var.add_command(put)
var.add_command(init)


@var.command(
    "get",
    ("Read a variable", "raftsim var get app/config"),
    ("Read one value of it", "raftsim var get -item=color app/config"),
    ("Read it in a script", "raftsim var get -json app/config | jq .Items"),
)
@click.argument("path", metavar="<path>")
@option("item", value="<key>", default="", help="Print the value of this key alone, without a newline after it.")
@variable_output.output_options("table", variable_output.HCL, variable_output.NONE)
@with_client("Error retrieving variable", namespace=True)
def get(client: Client, *, path: str, item: str, out: str | Form) -> None:
    """Read a variable."""
    variable_output.require_one_namespace(client)
    try:
        variable = variable_output.variable_in(client.read(f"/v1/var/{path.strip(' /')}"))
    except ApiError as error:
        if error.status == variable_output.NOT_FOUND and error.body == "variable not found":
            raise Failure("Variable not found") from error
        raise
    if not item:
        variable_output.show_variable(variable, out)
        return
    items = variable["Items"]
    if item not in items:
        raise Failure(f"Variable does not contain {quote(item)} item")
    print(items[item], end="")


@var.command(
    "list",
    ("List all variables", "raftsim var list"),
    ("List those below a prefix, of every namespace", "raftsim var list -namespace='*' app/"),
    ("List those that a filter lets through", "raftsim var list -filter='Path contains \"db\"'"),
)
@click.argument("prefix", metavar="[<prefix>]", default="")
@option("filter", value="<expression>", default="", help="List only those of which this expression is true.")
@number_option("per-page", 0, value="<n>", default=0, help="List at most so many; 0, the default: all.")
@option("page-token", value="<token>", default="", help="The next page: the token that the page before ended with.")
@variable_output.output_options("table", TERSE)
@with_client("Error retrieving vars", namespace=True)
def list_variables(
    client: Client, *, prefix: str, filter: str, per_page: int, page_token: str, out: str | Form
) -> None:
    """List variables.

    With a prefix, only those whose path begins with it. -out=terse prints only their paths.

    With -per-page, -out=json prints an object: Data is the list, QueryMeta.NextToken the token of the next page. -json
    prints only the list.
    """
    size = str(per_page or "")
    answer, next_token = client.page("/v1/vars", prefix=prefix, filter=filter, per_page=size, next_token=page_token)
    variables = records(answer)
    if out == variable_output.JSON:
        Form().show({"Data": variables, "QueryMeta": {"NextToken": next_token}} if per_page else variables)
        return
    if isinstance(out, Form):
        out.show(variables)
    elif out == TERSE:
        _print_names(variables, every_namespace=client.namespace == "*")
    elif not variables:
        print("No matching variables found")
    else:
        rows = sorted((*_name(entry), variable_output.local_time(entry)) for entry in variables)
        print(format_list([("Namespace", "Path", "Last Updated"), *rows]))
    if next_token:
        print(f"There is more: continue with -page-token={next_token}", file=sys.stderr)


def _print_names(variables: list[dict[str, Any]], *, every_namespace: bool) -> None:
    """Print a line for each variable: its path, after its namespace if there may be several."""
    names = [_name(entry) for entry in variables]
    if names:
        print(format_list(names) if every_namespace else "\n".join(path for _, path in names))


def _name(entry: dict[str, Any]) -> tuple[str, str]:
    return str(entry.get("Namespace", "")), str(entry.get("Path", ""))


@var.command(
    "purge",
    ("Delete a variable", "raftsim var purge app/config"),
    ("Delete it, unless it has changed since index 12", "raftsim var purge -check-index=12 app/config"),
)
@click.argument("path", metavar="<path>")
@variable_output.check_index_option("Delete only if this is the variable's modify index.")
@option("json", dest="as_json", help="Output the deleted variable as JSON.")
@with_client(namespace=True, writes=True)
def purge(client: Client, *, path: str, check_index: int | None, as_json: bool) -> None:
    """Delete a variable for good."""
    variable_output.require_one_namespace(client)
    query = {} if check_index is None else {"cas": str(check_index)}
    name = path.strip(" /")
    with reported("Error purging variable"), variable_output.explained_conflict(client, name, check_index):
        client.write("DELETE", f"/v1/var/{name}", **query)
    if as_json:
        show_json({"Purged": {"Namespace": client.namespace or "default", "Path": path}})
    else:
        print(f"Successfully purged variable {quote(path)}!")


@var.command(
    "lock",
    ("Run a worker on one machine at a time", "raftsim var lock jobs/worker ./worker"),
    ("Without a shell, and found dead sooner", "raftsim var lock -ttl=10s -shell=false jobs/worker ./worker -v"),
    context_settings={"allow_interspersed_args": False},
)
@click.argument("path", metavar="<path>")
@click.argument("command", metavar="<command>...", nargs=-1)
@option("ttl", value="<duration>", default="15s", help="How long the lock lives without a renewal.")
@option("delay", value="<duration>", default="15s", help="How long no client can get a lock after its holder lost it.")
@number_option("max-retry", 0, value="<n>", default=5, help="Give up after so many errors in a row.")
@option("early-return", help="Succeed at once, without the command, if another client has the lock.")
@option("shell", default=True, help="Give the command to $SHELL, or to /bin/sh. Default: true.")
@option("verbose", help="Say when the lock is waited for, and when it is acquired.")
@with_client("Error acquiring the lock", namespace=True, writes=True)
def lock(
    client: Client,
    *,
    path: str,
    command: tuple[str, ...],
    ttl: str,
    delay: str,
    max_retry: int,
    early_return: bool,
    shell: bool,
    verbose: bool,
) -> int:
    """Hold the lock of a variable while a command runs.

    The command waits for the lock, creates the variable if necessary, and renews the lock until your command ends. Then
    it releases the lock; the exit code is that of your command. If the lock is lost, your command gets SIGTERM, and
    SIGKILL 5 seconds later. RAFTSIM_LOCK_ID contains the id of the lock, RAFTSIM_LOCK_INDEX a number that grows with
    every holder.
    """
    from raftsim.agent.config_values import parse_duration
    from raftsim.cli.commands.var_lock import Lock, run_locked

    variable_output.require_one_namespace(client)
    if not command:
        click.get_current_context().fail("Must supply a command to run")
    with failing(ValueError, "Invalid -ttl"):
        ttl_s = parse_duration(ttl)
    words = [os.environ.get("SHELL") or "/bin/sh", "-c", " ".join(command)] if shell else list(command)
    held = Lock(client, path.strip(" /"), ttl_s, ttl=ttl, delay=delay)
    say = partial(print, flush=True) if verbose else lambda _: None  # flushed before the output of the command
    return run_locked(held, words, max_retry, say, waits=not early_return)
