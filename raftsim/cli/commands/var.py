"""`raftsim var`: writes, reads, locks, and deletes the cluster's replicated variables."""

import json
import re
import sys
from collections.abc import Iterable
from typing import Any

import click

from raftsim.api_client.client import ApiError, Client, record, records, reported
from raftsim.base.errors import Failure
from raftsim.cli.arguments import variable_options
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import GoGroup, Lazy, number_option, option
from raftsim.cli.arguments.output_files import write_new
from raftsim.cli.arguments.variable_spec import Spec, is_spec, read_spec
from raftsim.cli.printing import variable_conflict, variable_output
from raftsim.cli.printing.output_format import OutputFormat
from raftsim.cli.printing.tables import format_list, show_json
from raftsim.cli.printing.terminal import data_output
from raftsim.cli.printing.variable_output import HCL, JSON, NONE
from raftsim.http.go_values import quote
from raftsim.http.nomad_errors import VARIABLE_NOT_FOUND

TERSE = "terse"
_FORMS = (HCL, JSON)
_HCL_EXAMPLE = """\
# The variable's path. A path on the command line takes precedence.
# path = "path/to/variable"

# The namespace, which defaults to "default". The -namespace option takes precedence.
# namespace = "default"

# Only the items are required. Keys without dots are easier to use in templates.
items {
  key1 = "value 1"
  key2 = "value 2"
}
"""
_JSON_EXAMPLE = {
    "Namespace": "default",
    "Path": "path/to/variable",
    "Items": {"key1": "value 1", "key2": "value 2"},
}

var = GoGroup(
    "var",
    help=(
        "Read, write, list, lock, and delete variables, which are small sets of key-value pairs that the cluster "
        "replicates. Unlike Nomad's, they are not encrypted at rest, so don't store real secrets in them."
    ),
    examples=[
        ("Create a variable", "raftsim var put app/config color=blue size=9"),
        ("Read it", "raftsim var get app/config"),
        ("List the variables under a prefix", "raftsim var list app/"),
        ("Delete a variable", "raftsim var purge app/config"),
    ],
    lazy={"lock": Lazy("raftsim.cli.commands.var_lock:lock", "Run a command while holding a variable's lock")},
)


@var.command(
    "get",
    ("Read a variable", "raftsim var get app/config"),
    ("Read a single item", "raftsim var get -item=color app/config"),
    ("Read the items in a script", "raftsim var get -json app/config | jq .Items"),
)
@click.argument("path", metavar="<path>")
@option("item", value="<key>", default="", help="Print only this key's value, with no trailing newline.")
@variable_options.output_options("table", HCL, NONE)
@with_client("Error retrieving variable", namespace=True)
def get(client: Client, *, path: str, item: str, out: str | OutputFormat) -> None:
    """Read a variable."""
    variable_options.require_one_namespace(client)
    try:
        variable = _as_variable(client.read(f"/v1/var/{path.strip(' /')}"))
    except ApiError as error:
        if error.status == variable_conflict.NOT_FOUND and error.body == VARIABLE_NOT_FOUND:
            raise Failure("Variable not found") from error
        raise
    if not item:
        variable_output.show_variable(variable, out)
        return
    items = variable["Items"]
    if item not in items:
        raise Failure(f"Variable does not contain {quote(item)} item")
    print(items[item], end="", file=data_output())


@var.command(
    "list",
    ("List all variables", "raftsim var list"),
    ("List the variables under a prefix, in every namespace", "raftsim var list -namespace='*' app/"),
    ("List the variables that match a filter", "raftsim var list -filter='Path contains \"db\"'"),
)
@click.argument("prefix", metavar="[<prefix>]", default="")
@option("filter", value="<expression>", default="", help="Only list variables that match this expression.")
@number_option(
    "per-page", 0, value="<n>", default=0, help="Maximum number of variables to list. Default: 0 (no limit)."
)
@option(
    "page-token", value="<token>", default="", help="Continue from the token printed at the end of the previous page."
)
@variable_options.output_options("table", TERSE)
@with_client("Error retrieving vars", namespace=True)
def list_variables(
    client: Client, *, prefix: str, filter: str, per_page: int, page_token: str, out: str | OutputFormat
) -> None:
    """List variables.

    If you pass a prefix, only variables whose paths start with it are listed. Use -out=terse to print just the paths.

    With -per-page, -out=json prints an object in which Data is the list and QueryMeta.NextToken is the token for the
    next page. -json always prints just the list.
    """
    size = str(per_page or "")
    response, next_token = client.page("/v1/vars", prefix=prefix, filter=filter, per_page=size, next_token=page_token)
    variables = records(response)
    if out == JSON:
        OutputFormat().show({"Data": variables, "QueryMeta": {"NextToken": next_token}} if per_page else variables)
        return
    if isinstance(out, OutputFormat):
        out.show(variables)
    elif out == TERSE:
        _print_names(variables, every_namespace=client.namespace == "*")
    elif not variables:
        print("No matching variables found")
    else:
        rows = sorted((*_name(entry), variable_output.local_time(entry)) for entry in variables)
        print(format_list([("Namespace", "Path", "Last Updated"), *rows]))
    if next_token:
        print(f"More results are available. Continue with -page-token={next_token}", file=sys.stderr)


def _print_names(variables: list[dict[str, Any]], *, every_namespace: bool) -> None:
    """Print each variable's path on its own line, preceded by its namespace when listing every namespace."""
    names = [_name(entry) for entry in variables]
    if names:
        print(format_list(names) if every_namespace else "\n".join(path for _, path in names))


def _name(entry: dict[str, Any]) -> tuple[str, str]:
    return str(entry.get("Namespace", "")), str(entry.get("Path", ""))


@var.command(
    "purge",
    ("Delete a variable", "raftsim var purge app/config"),
    ("Delete it only if it hasn't changed since index 12", "raftsim var purge -check-index=12 app/config"),
)
@click.argument("path", metavar="<path>")
@variable_options.check_index_option("Only delete the variable if its modify index matches this value.")
@option("json", dest="as_json", help="Output the deleted variable as JSON.")
@with_client(namespace=True, writes=True)
def purge(client: Client, *, path: str, check_index: int | None, as_json: bool) -> None:
    """Permanently delete a variable."""
    variable_options.require_one_namespace(client)
    query = {} if check_index is None else {"cas": str(check_index)}
    name = path.strip(" /")
    with reported("Error purging variable"), variable_conflict.explained_conflict(client, name, check_index):
        client.write("DELETE", f"/v1/var/{name}", **query)
    if as_json:
        show_json({"Purged": {"Namespace": client.namespace or "default", "Path": path}})
    else:
        print(f"Successfully purged variable {quote(path)}!")


@var.command(
    "put",
    ("Create a variable", "raftsim var put app/config color=blue size=9"),
    ("Update it only if it hasn't changed since index 12", "raftsim var put -check-index=12 app/config color=red"),
    ("Read values from a file and from standard input", "raftsim var put app/tls cert=@cert.pem key=-"),
    ("Restore a saved variable", "raftsim var put -force @saved.json"),
    ("Copy a variable and change one item", "raftsim var get a/config | raftsim var put b/config - color=red"),
)
@click.argument("path", metavar="<path>")
@click.argument("pairs", metavar="<key>=<value>...", nargs=-1)
@variable_options.check_index_option(
    "Only write the variable if its modify index matches this value. Use 0 to write only if the variable doesn't "
    "exist. Defaults to the modify index in the specification, or 0."
)
@option("force", help="Write the variable without checking its current version.")
@option(
    "in",
    dest="form",
    value="|".join(_FORMS),
    type=click.Choice(_FORMS),
    help="The format of the specification. By default, it's detected from the file name or contents.",
)
@option("verbose", help="Print a confirmation to standard error.")
@variable_options.output_options(NONE, HCL, "table")
@with_client(namespace=True, writes=True)
def put(
    client: Client,
    *,
    path: str,
    pairs: tuple[str, ...],
    check_index: int | None,
    force: bool,
    form: str | None,
    verbose: bool,
    out: str | OutputFormat,
) -> None:
    """Create a variable, or replace all of its items.

    Use @file to read a value from a file, or - to read it from standard input. To start a value with a literal @, write
    \\@.

    You can also load a whole variable from a specification in HCL or JSON. Pass @file, or - for standard input, either
    instead of the path or right after it. Any key=value pairs override the specification's items, and a pair with an
    empty value removes that item.

    Variables are not encrypted at rest. Anyone who can read a server's data directory or a snapshot can read them.
    """
    variable_options.require_one_namespace(client)
    arguments = [path, *pairs]
    target = "" if is_spec(path) else arguments.pop(0).strip(" /")
    spec = read_spec(arguments.pop(0), form) if arguments and is_spec(arguments[0]) else None
    if spec is None and not arguments:
        click.get_current_context().fail("Must supply data")
    merged = _merged(
        spec or Spec("", "", {}, 0),
        client.namespace,
        target,
        variable_options.parse_items(arguments, removes=bool(spec)),
    )
    index = merged.modify_index if check_index is None else check_index
    document = {"Namespace": merged.namespace, "Path": merged.path, "Items": merged.items}
    query = {} if force else {"cas": str(index)}
    with (
        reported("Error creating variable"),
        variable_conflict.explained_conflict(client, merged.path, None if force else index),
    ):
        variable = _as_variable(client.write("PUT", f"/v1/var/{merged.path}", document, **query))
    _warn_about_keys(merged.items)
    text = f"Created variable {quote(str(variable.get('Path', '')))} with modify index {variable.get('ModifyIndex', 0)}"
    if out == NONE or verbose:
        print(text, file=sys.stdout if out == NONE else sys.stderr)
    variable_output.show_variable(variable, out)


def _warn_about_keys(keys: Iterable[str]) -> None:
    """Warn about keys that Nomad job templates can't access as `.Items.name`."""
    special_chars = {key: [quote(char) for char in dict.fromkeys(re.sub(r"\w", "", key))] for key in keys}
    warnings = [
        f"* {quote(key)} contains characters [{' '.join(chars)}] that require the 'index' function for direct access"
        " in templates"
        for key, chars in special_chars.items()
        if chars
    ]
    if warnings:
        count = "1 warning" if len(warnings) == 1 else f"{len(warnings)} warnings"
        print(f"Variable Warnings:\n{count}:\n", *warnings, "", sep="\n", file=sys.stderr)


def _merged(spec: Spec, namespace: str, path: str, overrides: dict[str, str]) -> Spec:
    """Apply the namespace, path, and items from the command line to a specification.

    If this changes the namespace or path, the result is a copy, so its modify index is reset.
    """
    items = {key: value for key, value in {**spec.items, **overrides}.items() if value or key not in overrides}
    merged = Spec(namespace or spec.namespace or "default", path or spec.path.strip(" /"), items, spec.modify_index)
    if not merged.path:
        raise Failure("The specification has no path. Pass one as the first argument.")
    moved = (merged.namespace, merged.path) != (spec.namespace or "default", spec.path.strip(" /"))
    return Spec(merged.namespace, merged.path, items, 0) if moved else merged


@var.command(
    "init",
    ("Create an HCL example", "raftsim var init"),
    ("Create a JSON example with a different file name", "raftsim var init -out=json db.json"),
)
@click.argument("file", metavar="<filename>", default="")
@option("out", value="|".join(_FORMS), type=click.Choice(_FORMS), default=HCL, help='The file format. Default: "hcl".')
@option("quiet", help="Don't print a confirmation.")
def init(*, file: str, out: str, quiet: bool) -> None:
    """Create an example variable specification.

    Edit the file, then pass it to 'raftsim var put @file'. The file name defaults to spec.nv.hcl or spec.nv.json.
    """
    name = file or f"spec.nv.{out}"
    write_new(name, _HCL_EXAMPLE if out == HCL else json.dumps(_JSON_EXAMPLE, indent=2) + "\n", code=1)
    if not quiet:
        print(f"Example variable specification written to {name}")


def _as_variable(response: Any) -> dict[str, Any]:
    """Return the response as a variable that always has Items.

    Raises ApiError if the response isn't a variable.
    """
    variable = record(response)
    return {**variable, "Items": record(variable.get("Items") or {})}
