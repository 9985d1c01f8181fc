"""`raftsim server`: lists the members that a server knows about, joins clusters, and removes failed servers."""

from typing import Any, Final

import click

from raftsim.api_client.client import ApiError, Client, record, records, reported
from raftsim.base.errors import Failure
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import GoGroup, option
from raftsim.cli.arguments.output_options import document_options
from raftsim.cli.printing.output_format import OutputFormat
from raftsim.cli.printing.tables import columnize
from raftsim.http.go_values import quote

_HEADING: Final = ("Name", "Address", "Port", "Status", "Leader", "Raft Version", "Build", "Datacenter", "Region")
_PROTOCOL: Final = 5  # the index at which -verbose inserts a column

server = GoGroup(
    "server",
    help="List, join, and remove servers.",
    examples=[("See which servers are alive", "raftsim server members")],
)


@server.command(
    "members",
    ("See which servers are alive", "raftsim server members"),
    ("Show all available details", "raftsim server members -verbose"),
    ("Get each server's status in a script", "raftsim server members -json | jq -r '.[].Status'"),
)
@option("verbose", help="Also show each server's protocol version and tags.")
@option("detailed", help="Alias for -verbose.")
@document_options("Output the members as JSON.")
@with_client("Error querying servers")
def members(client: Client, *, verbose: bool, detailed: bool, form: OutputFormat | None) -> None:
    """List the servers and their status, as seen by one server.

    A server is alive if it has sent a message in the last few seconds, and failed otherwise. A server that's no longer
    a member is shown as left. If there's no leader, the command still lists the servers but exits with an error, unless
    you use -json or -t.
    """
    reply = record(client.read("/v1/agent/members"))
    tagged = [(member, record(member.get("Tags"))) for member in records(reply.get("Members"))]
    tagged.sort(key=lambda pair: (_text(pair[1], "region"), _text(pair[1], "dc"), _text(pair[0], "Name")))
    leaders, errors = _leaders(client, sorted({_text(tags, "region") for _, tags in tagged}))
    if form:
        form.show(
            [{**member, "Tags": {**tags, "Leader": _leader_cell(member, tags, leaders)}} for member, tags in tagged]
        )
        return
    rows = [_row(member, tags, leaders, verbose=verbose or detailed) for member, tags in tagged]
    print(columnize([_heading(verbose=verbose or detailed), *rows]))
    if errors:
        print()
        count = "1 error" if len(errors) == 1 else f"{len(errors)} errors"
        bullets = "".join(f"\t* {error}\n" for error in errors)
        raise Failure(f"Error determining leaders: {count} occurred:\n{bullets}")


@server.command("join", ("Join a cluster through one of its servers", "raftsim server join 127.0.0.1:4657"))
@with_client("Error joining", writes=True)
@click.argument("addresses", metavar="<addr>...", nargs=-1, required=True)
def join(client: Client, *, addresses: tuple[str, ...]) -> None:
    """Join a server to other servers to form a cluster.

    Specify the other servers' peer (RPC) addresses. A server that isn't in a cluster yet joins the other server's
    cluster, initially as a non-voter. Servers from two different clusters can't be joined.
    """
    reply = record(client.write("PUT", "/v1/agent/join", address=list(addresses)))
    if reply.get("error"):
        raise Failure(f"Error joining: failed joining: {reply['error']}")
    joined = f"Joined {reply.get('num_joined', 0)} servers successfully"
    print(f"{joined} but got warning: {reply['warning']}" if reply.get("warning") else joined)


@server.command(
    "force-leave",
    ("Mark a server as having left", "raftsim server force-leave n3.global"),
    ("Also remove it from the member list", "raftsim server force-leave -prune n3.global"),
)
@option("prune", help="Remove the server from the member list entirely.")
@with_client(writes=True)
@click.argument("node", metavar="<node>")
def force_leave(client: Client, *, node: str, prune: bool) -> None:
    """Force a failed server to leave the cluster.

    The server is marked as left, and the leader then removes it from the Raft configuration. Use the name shown by
    'raftsim server members'. If the server is still running, it reports that it's alive and stays in the cluster. An
    unknown name isn't an error.
    """
    with reported(f"Error force-leaving server {node}"):
        client.write("PUT", "/v1/agent/force-leave", node=node, **({"prune": "1"} if prune else {}))


def _leaders(client: Client, regions: list[str]) -> tuple[dict[str, Any], list[str]]:
    """Return the leader's address in each region, and an error for each region that couldn't be queried."""
    leaders: dict[str, Any] = {}
    errors: list[str] = []
    for region in regions:
        try:
            leaders[region] = client.read("/v1/status/leader", region=region)
        except ApiError as error:
            errors.append(f"Region {quote(region)}: {error}")
    return leaders, errors


def _heading(*, verbose: bool) -> tuple[str, ...]:
    if not verbose:
        return _HEADING
    return (*_HEADING[:_PROTOCOL], "Protocol", *_HEADING[_PROTOCOL:], "Tags")


def _leader_cell(member: dict[str, Any], tags: dict[str, Any], leaders: dict[str, Any]) -> str:
    host = _text(member, "Addr")
    address = f"[{host}]:{_text(tags, 'port')}" if ":" in host else f"{host}:{_text(tags, 'port')}"
    return "true" if leaders.get(_text(tags, "region")) == address else "false"


def _row(member: dict[str, Any], tags: dict[str, Any], leaders: dict[str, Any], *, verbose: bool) -> tuple[str, ...]:
    cells = [_text(member, name) for name in ("Name", "Addr", "Port", "Status")]
    cells.append(_leader_cell(member, tags, leaders))
    if verbose:
        cells.append(_text(member, "ProtocolCur"))
    cells += [_text(tags, name) for name in ("raft_vsn", "build", "dc", "region")]
    if verbose:
        cells.append(",".join(f"{name}={value}" for name, value in sorted(tags.items())))
    return tuple(cells)


def _text(document: dict[str, Any], key: str) -> str:
    return str(document.get(key, ""))
