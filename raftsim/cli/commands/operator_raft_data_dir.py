"""`raftsim operator raft info|logs|state|peers-json`: prints the contents of a server's data directory."""

import json
import sys
from pathlib import Path
from typing import Any, Final

import click

from raftsim.api_client.client import Client, record, records
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import command, number_option, option
from raftsim.ops.data_directory import Member, entry_contents, inspect_data_directory, state_at, stored_members

_LOG_TYPES: Final = ("LogNoop", "LogCommand", "LogConfiguration", "LogRestoreStep")  # indexed by entry kind


@command("info", ("Inspect a server's log", "raftsim operator raft info /var/lib/raftsim"))
@click.argument("path", metavar="<path>", type=Path)
def info(*, path: Path) -> None:
    """Show the size of the Raft log in a data directory.

    The path can be the data directory itself, or its server or server/raft subdirectory. This command is read-only, and
    works whether the server is running or stopped.
    """
    inspection = inspect_data_directory(path)
    print(f"path:        {inspection.path}")
    print(f"length:      {len(inspection.restored.entries)}")
    print(f"first index: {inspection.first_index}")
    print(f"last index:  {inspection.last_index}")
    _warn(inspection.notes)


@command(
    "logs",
    ("Print one entry per line", "raftsim operator raft logs /var/lib/raftsim"),
    ("Pretty-print the entries", "raftsim operator raft logs -pretty /var/lib/raftsim"),
)
@option("pretty", help="Print each entry on multiple lines.")
@click.argument("path", metavar="<path>", type=Path)
def logs(*, path: Path, pretty: bool) -> None:
    """Print the Raft log in a data directory as JSON.

    The output includes uncommitted entries. Entries covered by a snapshot may be missing. This command is read-only,
    and works whether the server is running or stopped.
    """
    inspection = inspect_data_directory(path)
    warnings = list(inspection.notes)
    for index, entry in enumerate(inspection.restored.entries, inspection.restored.base_index + 1):
        document: dict[str, Any] = {"LogType": _LOG_TYPES[entry.kind], "Term": entry.term, "Index": index}
        try:
            document.update(entry_contents(entry))
        except ValueError as error:
            warnings.append(f"index {index}: {error}")
        _print_json(document, pretty=pretty)
    _warn(warnings)


@command(
    "state",
    ("Show the state after applying the entire log", "raftsim operator raft state /var/lib/raftsim"),
    ("Show the state as of index 12", "raftsim operator raft state -last-index=12 /var/lib/raftsim"),
)
@number_option(
    "last-index", 0, value="<index>", default=0, help="Stop after applying this index, or 0 to apply the entire log."
)
@click.argument("path", metavar="<path>", type=Path)
def state(*, path: Path, last_index: int) -> None:
    """Print the state stored in a data directory as JSON.

    The state is the latest snapshot plus all later log entries, including uncommitted ones. This command is read-only,
    and works whether the server is running or stopped.
    """
    inspection = inspect_data_directory(path)
    _print_json(state_at(inspection, min(last_index or inspection.last_index, inspection.last_index)), pretty=True)
    _warn(inspection.notes)


def _print_json(document: dict[str, Any], *, pretty: bool) -> None:
    layout: dict[str, Any] = {"indent": 2} if pretty else {"separators": (",", ":")}
    print(json.dumps(document, ensure_ascii=False, **layout))


def _warn(warnings: list[str]) -> None:
    """Print warnings to stderr.

    Call this after printing the output, so that the warnings don't scroll out of view.
    """
    for warning in warnings:
        print(f"Warning: {warning}", file=sys.stderr)


@command(
    "peers-json",
    ("Get the members from a running cluster", "raftsim operator raft peers-json"),
    ("Get the members from a stopped server's data", "raftsim operator raft peers-json -data-dir=/var/lib/raftsim"),
)
@option("data-dir", value="<path>", default="", help="Read this data directory instead of querying a server.")
@with_client("Failed to retrieve raft configuration")
def peers_json(client: Client, *, data_dir: str) -> None:
    """Print a peers.json file listing the current members.

    Use this file to recover a cluster that has permanently lost a majority of its servers. Delete the lost servers from
    the file. Then copy it to server/raft in each remaining server's data directory before you start that server. See
    'raftsim guide recover-from-quorum-loss' for details.

    You can query a running server even if there's no leader.
    """
    members = stored_members(inspect_data_directory(Path(data_dir))) if data_dir else _live_members(client)
    omitted = []
    if all(member.id == member.address for member in members):  # Raft protocol 2
        lines = [json.dumps(member.id) for member in members if member.voter]
        omitted = [member.id for member in members if not member.voter]
    else:
        lines = [
            json.dumps({"id": member.id, "address": member.address, "non_voter": not member.voter})
            for member in members
        ]
    print("[\n" + ",\n".join(f"  {line}" for line in lines) + "\n]")
    _warn([f"omitted {id} because a list of addresses can't represent non-voters" for id in omitted])


def _live_members(client: Client) -> list[Member]:
    servers = records(record(client.read("/v1/operator/raft/configuration", stale="true")).get("Servers"))
    return [
        Member(id=str(server.get("ID", "")), address=str(server.get("Address", "")), voter=bool(server.get("Voter")))
        for server in servers
    ]
