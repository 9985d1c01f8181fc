"""Find the Raft peer that a name on the command line refers to."""

from collections.abc import Sequence
from typing import NamedTuple

import click

from raftsim.api_client.client import Client
from raftsim.api_client.raft_members import parse_members
from raftsim.base.errors import Failure
from raftsim.http.go_values import quote
from raftsim.server.result_types import Member

peer_argument = click.argument("peer", metavar="[<name>]", required=False, default="")


class Peer(NamedTuple):
    id: str
    address: str


def matching_members(members: Sequence[Member], name: str) -> list[Member]:
    """Return the members with this ID, address, or name. A name may omit its region."""
    exact = [member for member in members if name in (member["id"], member["address"], member["name"])]
    return exact or [member for member in members if (member["name"] or "").partition(".")[0] == name]


def named_peer(client: Client, name: str, options: Peer, error: str) -> Peer:
    """Return the server with this name. Raises ApiError, or Failure with the prefix `error`.

    The leader doesn't know the name of a server that has never connected to it, but a local cluster's plan does.
    """
    from raftsim.local_cluster.shell_address import server_named  # noqa: PLC0415 - most commands have no name

    if any(options):
        raise Failure(f"{error}: specify either a name, or -peer-id or -peer-address")
    matches = matching_members(parse_members(client.read("/v1/raftsim/members")), name)
    if len(matches) > 1:
        raise Failure(f"{error}: several members are named {quote(name)}. Specify one with -peer-id")
    if matches:
        return Peer(matches[0]["id"], matches[0]["address"])
    if local := server_named(name.removesuffix(".global"), client.address):
        return Peer(local.id, local.rpc_address)
    raise Failure(
        f"{error}: the cluster knows no server named {quote(name)}",
        "specify its RPC address with -peer-address. To list the members, run:\n    raftsim operator raft list-peers",
    )
