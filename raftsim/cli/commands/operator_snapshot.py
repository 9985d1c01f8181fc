"""`raftsim operator snapshot`: saves, restores, inspects, and redacts snapshot files in Nomad's format."""

import json
import os
import sys
import time
from collections.abc import Callable, Mapping
from datetime import datetime
from itertools import chain
from pathlib import Path
from typing import Any, Final

import click

from raftsim.api_client.client import Client, reported
from raftsim.base.errors import Failure, failing
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import GoGroup, number_option, option
from raftsim.cli.arguments.output_options import document_options
from raftsim.cli.printing.output_format import OutputFormat
from raftsim.cli.printing.tables import columnize, format_kv
from raftsim.http.filters.expressions import Fields, parse_filter
from raftsim.http.go_values import quote
from raftsim.ops.snapshot_files import checked, open_error, opened, redact_file, save_file
from raftsim.server.storage.archive_content import document, stats
from raftsim.server.storage.snapshot_archive import archived_state

PATH: Final = "/v1/operator/snapshot"
_UNITS: Final = ("B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB")
# The fields that a filter can refer to. An object that lacks the field doesn't match.
_STRING_FIELDS: Final = ("Accessor", "Description", "Name", "Namespace", "Path", "Policies", "Type")
_NUMERIC_FIELDS: Final = ("CreateIndex", "CreateTime", "ID", "ModifyIndex", "ModifyTime")

snapshot = GoGroup(
    "snapshot",
    help="Save, inspect, and restore snapshots of the cluster state. Snapshots are not encrypted at rest.",
    examples=[
        ("Save a snapshot", "raftsim operator snapshot save backup.snap"),
        ("Inspect the snapshot", "raftsim operator snapshot inspect backup.snap"),
        ("Restore the snapshot", "raftsim operator snapshot restore backup.snap"),
    ],
)


@snapshot.command(
    "save",
    ("Save a snapshot to a timestamped file", "raftsim operator snapshot save"),
    ("Save one server's state, even if there's no leader", "raftsim operator snapshot save -stale backup.snap"),
)
@option(
    "stale",
    help=(
        "Save this server's local state, which may be missing recent writes. Works without a leader, unless the "
        "server has crashed and hasn't caught up with one since."
    ),
)
@option("redact", dest="without_secrets", help="Remove secrets before the file is saved. See the redact command.")
@click.argument("file", metavar="<filename>", default="")
@with_client()
def save(client: Client, *, file: str, stale: bool, without_secrets: bool) -> None:
    """Save a snapshot of the cluster state.

    The snapshot contains variables, client sessions, tokens, and the autopilot configuration. The file only appears
    once it's complete and its checksum has been verified. An existing file is never overwritten. Once the command
    reports the file, it survives a power loss.

    Variables and tokens are not encrypted at rest, so anyone who gets the file can read every secret. It's created with
    permissions that let only you read it.
    """
    today = time.localtime()
    name = file or f"nomad-state-{today.tm_year:04}{today.tm_mon:02}{today.tm_mday}-{int(time.time())}.snap"
    already_exists = Failure(f"Destination file already exists: {quote(name)}")
    if os.path.lexists(name):
        raise already_exists
    try:
        with reported("Failed to get snapshot file"):
            chunks = client.download(PATH, stale="true" if stale else "")
            first = next(chunks, b"")  # Fetch the first chunk now, so that a failed request doesn't create a file.
            index = save_file(Path(name), chain([first], chunks), redact=without_secrets)
    except FileExistsError:
        raise already_exists from None
    except OSError as error:
        raise Failure(f"Failed to create file: {open_error(error)}") from error
    print(f"State file written to {name}", flush=True)
    # This goes to stderr so that stdout matches Nomad's.
    print(f"The snapshot includes all writes up to index {index}", file=sys.stderr)


@snapshot.command(
    "restore",
    ("Restore a snapshot", "raftsim operator snapshot restore backup.snap"),
)
@number_option(
    "min-index",
    1,
    help=(
        "Continue at this index or higher. You only need this if the leader's clock is wrong, or if another system "
        "has seen higher indexes."
    ),
)
@click.argument("file", metavar="<filename>")
@with_client(writes=True)
def restore(client: Client, *, file: str, min_index: int | None) -> None:
    """Restore the cluster state from a snapshot.

    The current state is discarded, but the membership doesn't change. The restore is atomic: if it fails or the file is
    corrupt, the state is left unchanged. Indexes continue above those of this cluster and of the snapshot's cluster,
    and locked variables stay locked. If the snapshot has no ACL tokens, the cluster keeps its own.
    """
    try:
        archive = Path(file).open("rb")  # noqa: SIM115 - an OSError of the upload has another message
    except OSError as error:
        raise Failure(f"Error opening snapshot file: {quote(open_error(error))}") from error
    with archive, reported("Failed to get restore snapshot"):
        client.upload("PUT", PATH, archive, min_index=str(min_index or ""))
    print("Snapshot Restored")


@snapshot.command(
    "inspect",
    ("Verify a snapshot and summarize its contents", "raftsim operator snapshot inspect backup.snap"),
    ("Get the snapshot's index in a script", "raftsim operator snapshot inspect -t '{{.Meta.Index}}' backup.snap"),
)
@document_options("Output the summary as JSON.")
@click.argument("file", metavar="<filename>")
def inspect(*, file: str, form: OutputFormat | None) -> None:
    """Verify a snapshot and summarize its contents.

    This checks the entire file, then shows its index, its term, and the count and size of each type of object.
    """
    with opened(file, "Error opening snapshot file") as archive:
        meta = checked(archive, "Error inspecting snapshot")
        size = sum(map(len, archived_state(archive)))  # counts only the state, to match `stats`
        kinds = stats(archived_state(archive), size)
    if form:
        rows = [{"Count": stat.count, "Name": stat.name, "Sum": stat.size} for stat in kinds]
        form.show({"Meta": meta.document, "Stats": rows})
        return
    details = [
        ("Created", _created(meta.id)),
        ("ID", meta.id),
        ("Size", _bytes(size)),
        ("Index", str(meta.index)),
        ("Term", str(meta.term)),
        ("Version", str(meta.version)),
    ]
    table = [("Type", "Count", "Size"), *((stat.name, str(stat.count), _bytes(stat.size)) for stat in kinds)]
    total = ("Total", str(sum(stat.count for stat in kinds)), _bytes(size))
    lines = columnize([*table, ("", "", ""), total]).splitlines()
    print(format_kv(details), "", *(line.rstrip() for line in lines), sep="\n")


@snapshot.command(
    "state",
    ("List the variable paths in a snapshot", "raftsim operator snapshot state backup.snap | jq -r .Variables[].Path"),
    ("Show a single variable", "raftsim operator snapshot state -filter='Path == \"app/db\"' backup.snap"),
)
@option(
    "filter",
    value="<expression>",
    default="",
    help="Only show objects that have the fields in this expression and match it.",
)
@click.argument("file", metavar="<filename>")
def state(*, file: str, filter: str) -> None:
    """Print the state in a snapshot as JSON.

    Token secrets are omitted. Times are in nanoseconds.
    """
    keep = _filter(filter)
    error_prefix = "Failed to read archive file"
    with opened(file, error_prefix) as archive:
        meta = checked(archive, error_prefix)
        with failing(ValueError, error_prefix):
            contents = document(archived_state(archive), keep)
    print(json.dumps({**contents, "SnapshotMeta": meta.document}, indent=2, ensure_ascii=False))


def _filter(expression: str) -> Callable[[Mapping[str, Any]], bool]:
    """Return a predicate for a filter expression.

    Raises Failure if the expression is invalid.
    """
    if not expression:
        return lambda _: True
    with failing(ValueError, f"Invalid filter expression {quote(expression)}"):
        matches = parse_filter(expression, Fields(_STRING_FIELDS, _NUMERIC_FIELDS))

    def keep(item: Mapping[str, Any]) -> bool:
        try:
            return matches(item)
        except KeyError:
            return False

    return keep


@snapshot.command("redact", ("Remove the secrets from a snapshot", "raftsim operator snapshot redact backup.snap"))
@click.argument("file", metavar="<file>")
def redact(*, file: str) -> None:
    """Remove the secrets from a snapshot so that you can share it.

    The file is replaced, so any other hard links to it keep the secrets. Variable paths and keys are kept, but their
    values are removed. The tokens in the redacted file don't grant any access.
    """
    redact_file(Path(file))
    print("Snapshot redacted")


def _created(id: str) -> str:
    """Return the timestamp at the end of a snapshot ID, or an empty string if there isn't one."""
    milliseconds = id.rpartition("-")[2]
    if not (milliseconds.isascii() and milliseconds.isdigit() and len(milliseconds) < 15):
        return ""
    return datetime.fromtimestamp(int(milliseconds) // 1000).astimezone().isoformat().replace("+00:00", "Z")


def _bytes(size: int) -> str:
    """Format a size with its unit, such as `9 B`, `1.2 KiB`, or `12 KiB`."""
    if size < 10:
        return f"{size} B"
    power = min((size.bit_length() - 1) // 10, len(_UNITS) - 1)
    unit = 1 << (10 * power)
    value = (size * 10 + unit // 2) // unit / 10  # round half up to one decimal place
    decimals = 0 if value >= 10 else 1
    return f"{value:.{decimals}f} {_UNITS[power]}"
