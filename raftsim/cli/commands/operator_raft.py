"""`raftsim operator raft`: manages membership, leadership, and log compaction."""

import time
from collections.abc import Callable
from contextlib import suppress
from http import HTTPStatus
from typing import Any

from raftsim.api_client.client import ApiError, Client, record, reported
from raftsim.api_client.raft_members import parse_members, parse_servers
from raftsim.base.address_spelling import stored_spelling
from raftsim.base.errors import Failure
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import GoGroup, Lazy, option
from raftsim.cli.arguments.output_options import document_options
from raftsim.cli.arguments.peer_names import Peer, matching_members, named_peer, peer_argument
from raftsim.cli.printing.output_format import OutputFormat, show_response
from raftsim.cli.printing.tables import columnize
from raftsim.http.go_values import quote
from raftsim.http.nomad_errors import NOT_IN_CONFIGURATION
from raftsim.http.raft_configuration import RaftServer
from raftsim.server.result_types import Member

_PEER = "/v1/operator/raft/peer"
_CONFIGURATION = "/v1/operator/raft/configuration"
_MEMBERS = "/v1/raftsim/members"
_COMPACTION = "/v1/raftsim/compaction"
_PEER_HINT = (
    "pass a name without an option, or the server's ID or RPC address (not its HTTP address). To list them, run:\n"
    "    raftsim operator raft list-peers"
)
_PROMOTION_WAIT_S = 60
_RETRY_S = 0.5
_KEYS = {  # option name -> API key
    "threshold_entries": "snapshot_threshold_entries",
    "threshold_bytes": "snapshot_threshold_bytes",
    "trailing_entries": "trailing_entries",
    "trailing_bytes": "trailing_bytes",
}

raft = GoGroup(
    "raft",
    help="Inspect and repair the Raft configuration.",
    examples=[
        ("List the cluster's members and their roles", "raftsim operator raft list-peers"),
        ("Remove a server that has failed permanently", "raftsim operator raft remove-peer -peer-id=127.0.0.1:4667"),
    ],
    lazy={
        name: Lazy(f"raftsim.cli.commands.operator_raft_data_dir:{name.replace('-', '_')}", summary)
        for name, summary in (
            ("info", "Show the size of the Raft log in a data directory"),
            ("logs", "Print the Raft log in a data directory as JSON"),
            ("peers-json", "Print a peers.json file listing the current members"),
            ("state", "Print the state stored in a data directory as JSON"),
        )
    },
)


def _peer_options[F: Callable[..., Any]](verb: str) -> Callable[[F], F]:
    """Add the name argument, and the -peer-id and -peer-address options, whose help text starts with `verb`."""
    by_id = option("peer-id", value="<id>", default="", help=f"{verb} the server with this ID.")
    by_address = option("peer-address", value="<ip:port>", default="", help=f"{verb} the server with this address.")
    return lambda command: by_id(by_address(peer_argument(command)))


def _with_name(client: Client, name: str, id: str, address: str, error: str) -> Peer:
    """Return the values of -peer-id and -peer-address. A name stands for its server's ID."""
    if not name:
        return Peer(id, address)
    with reported(error):
        return Peer(named_peer(client, name, Peer(id, address), error).id, "")


def _peer_selector(id: str, address: str, error: str, peer: str) -> tuple[str, str]:
    """Return which option was specified ("id" or "address") and its value.

    Raises Failure unless exactly one of them was specified.
    """
    if id and address:
        raise Failure(f"{error}: cannot give both an address and id")
    if not id and not address:
        raise Failure(f"{error}: an address or id is required for {peer}")
    return ("id", id) if id else ("address", address)


@raft.command(
    "list-peers",
    ("Query the leader", "raftsim operator raft list-peers"),
    ("Query a single server, even if there's no leader", "raftsim operator raft list-peers -stale"),
    ("List the addresses in a script", "raftsim operator raft list-peers -json | jq -r .Servers[].Address"),
    ("Count the servers in a script", "raftsim operator raft list-peers -t '{{len .Servers}}'"),
    ignores_arguments=True,
)
@option(
    "stale",
    help=(
        "Allow any server to respond from its local state, which may be stale. Otherwise only the leader responds, "
        "so the command fails if there's no leader."
    ),
)
@document_options("Output the configuration as JSON.")
@with_client("Failed to retrieve raft configuration")
def list_peers(client: Client, *, stale: bool, form: OutputFormat | None) -> None:
    """Show the current Raft peer configuration.

    A dead server stays in the configuration, and counts toward the quorum size, until it's removed.
    """
    reply = record(client.read(_CONFIGURATION, stale="true" if stale else ""))
    servers = parse_servers(reply)
    show_response(reply, form, peers_table(servers))


@raft.command(
    "remove-peer",
    ("Remove a server by name", "raftsim operator raft remove-peer n3"),
    ("Remove a server by ID", "raftsim operator raft remove-peer -peer-id=127.0.0.1:4667"),
    ("Remove a server by address", "raftsim operator raft remove-peer -peer-address=127.0.0.1:4667"),
)
@_peer_options("Remove")
@document_options("Output the removed server as JSON.")
@with_client("Error removing peer", writes=True)
def remove_peer(client: Client, *, peer: str, peer_id: str, peer_address: str, form: OutputFormat | None) -> None:
    """Remove a server from the Raft configuration.

    A server that is permanently lost without leaving the cluster is still a member. Removing a voter shrinks the quorum
    only if the number of voters was even, so add a replacement to restore fault tolerance. A removal requires a leader,
    which means that a majority of the voters must be up.
    """
    peer_id, peer_address = _with_name(client, peer, peer_id, peer_address, "Error removing peer")
    key, value = _peer_selector(peer_id, peer_address, "Error removing peer", "the peer to remove")
    try:
        if peer_id:
            client.write("DELETE", _PEER, id=peer_id)
        else:
            _remove_by_address(client, peer_address)
    except ApiError as error:
        if NOT_IN_CONFIGURATION in error.body:
            error.hint = _PEER_HINT
        raise
    show_response({"Removed": {"ID" if peer_id else "Address": value}}, form, f"Removed peer with {key} {quote(value)}")


def _remove_by_address(client: Client, address: str) -> None:
    """Remove the peer with this address, falling back to its ID.

    With Raft protocol 3, Nomad and some versions of raftsim reject removal by address.
    """
    try:
        client.write("DELETE", _PEER, address=address)
    except ApiError as error:
        if error.status != HTTPStatus.BAD_REQUEST:
            raise
        servers = parse_servers(client.read(_CONFIGURATION))
        ids = [server["ID"] for server in servers if server["Address"] == address]
        if not ids:
            raise Failure(f"Error removing peer: no server has the address {quote(address)}", _PEER_HINT) from error
        client.write("DELETE", _PEER, id=ids[0])


def peers_table(servers: list[RaftServer]) -> str:
    """Format the servers from `/v1/operator/raft/configuration` the way Nomad does."""
    rows = sorted((_row(server) for server in servers), key=lambda row: row[0])
    return columnize([("Node", "ID", "Address", "State", "Voter", "RaftProtocol"), *rows])


def _row(server: RaftServer) -> tuple[str, ...]:
    return (
        server["Node"],
        server["ID"],
        server["Address"],
        "leader" if server["Leader"] else "follower",
        "true" if server["Voter"] else "false",
        str(server["RaftProtocol"]),  # a number in Raft protocol 2, a string in protocol 3
    )


@raft.command(
    "add-peer",
    ("Add a server that's waiting to join", "raftsim operator raft add-peer -peer-address=127.0.0.1:4677"),
    ("Add a local cluster's server by name", "raftsim operator raft add-peer n4"),
)
@option("peer-id", value="<id>", default="", help="The server's ID. With Raft protocol 2, this is its address.")
@option("peer-address", value="<ip:port>", default="", help="The address that peers use to reach the server.")
@peer_argument
@with_client("Error adding peer", writes=True)
def add_peer(client: Client, *, peer: str, peer_id: str, peer_address: str) -> None:
    """Add a server to the cluster as a non-voter.

    The leader replicates the log to the new server, but the server doesn't count toward the quorum until it's promoted.
    Start the server first, with raftsim.join and an empty data directory. It will wait until you add it. A running
    server is added under the address that it advertises, even if you give another address that leads to it.

    Raft protocol 3 requires both -peer-address and -peer-id. The new server reports its ID as "id" at
    /v1/raftsim/status. In a local cluster, the server's name is enough.
    """
    if peer:
        peer_id, peer_address = named_peer(client, peer, Peer(peer_id, peer_address), "Error adding peer")
    if not peer_address and not peer_id:
        raise Failure("Error adding peer: an address is required for the peer to add")
    named = peer_address or peer_id
    before = _members_by_id(client)
    member = before.get(stored_spelling(peer_id or peer_address, list(before)))
    if member is not None and member["voter"]:  # The request would demote it.
        print(f"Peer {quote(named)} is already a voter")
        return
    client.write("PUT", _MEMBERS, {"changes": [_member_change("non-voter", peer_id, peer_address)]})
    with suppress(ApiError):  # The peer has been added, even if its advertised address can't be read back.
        added = [member["address"] for id, member in _members_by_id(client).items() if id not in before]
        named = added[0] if len(added) == 1 else named
    print(f"Added peer {quote(named)} as a non-voter")


def _members_by_id(client: Client) -> dict[str, Member]:
    return {member["id"]: member for member in parse_members(client.read(_MEMBERS))}


@raft.command("promote-peer", ("Promote a non-voter", "raftsim operator raft promote-peer n4"))
@_peer_options("Promote")
@option(
    "wait",
    help=f"Keep trying for up to {_PROMOTION_WAIT_S} seconds while the server catches up. It may already be a voter.",
)
@with_client(writes=True)
def promote_peer(client: Client, *, peer: str, peer_id: str, peer_address: str, wait: bool) -> None:
    """Promote a non-voter to a voter.

    Until the server has caught up, the leader rejects the promotion and reports how far behind it is. A lagging voter
    could prevent the cluster from committing anything.
    """
    peer_id, peer_address = _with_name(client, peer, peer_id, peer_address, "Error promoting peer")
    if wait:
        key, value = _peer_selector(peer_id, peer_address, "Error promoting peer", "the peer")
        with reported("Error promoting peer"):
            _promote_when_ready(client, peer_id, peer_address)
        print(f"Promoted peer with {key} {quote(value)}")
    else:
        _change_peer(client, "voter", peer_id, peer_address, error_prefix="Error promoting peer", verb="Promoted")


def _promote_when_ready(client: Client, id: str, address: str) -> None:
    deadline = time.monotonic() + _PROMOTION_WAIT_S
    while True:
        try:
            client.write("PUT", _MEMBERS, {"changes": [_member_change("voter", id, address)]})
        except ApiError as error:
            if error.status == HTTPStatus.BAD_REQUEST and _is_voter(client, id, address):
                return  # Autopilot or an earlier attempt has promoted it.
            if error.status != HTTPStatus.INTERNAL_SERVER_ERROR or time.monotonic() >= deadline:
                raise
            time.sleep(_RETRY_S)
        else:
            return


def _is_voter(client: Client, id: str, address: str) -> bool:
    members = parse_members(client.read(_MEMBERS))
    return [member["voter"] for member in members if member["id"] == id or member["address"] == address] == [True]


@raft.command("demote-peer", ("Demote a voter", "raftsim operator raft demote-peer -peer-id=127.0.0.1:4677"))
@_peer_options("Demote")
@with_client(writes=True)
def demote_peer(client: Client, *, peer: str, peer_id: str, peer_address: str) -> None:
    """Demote a voter to a non-voter.

    The server remains a member and still receives every log entry.
    """
    peer_id, peer_address = _with_name(client, peer, peer_id, peer_address, "Error demoting peer")
    _change_peer(client, "non-voter", peer_id, peer_address, error_prefix="Error demoting peer", verb="Demoted")


@raft.command(
    "replace-peers",
    ("Replace two servers", "raftsim operator raft replace-peers -old=n2 -old=n3 -new=n4 -new=n5"),
)
@option("old", value="<peer>", multiple=True, help="A member to remove. Can be repeated.")
@option("new", value="<peer>", multiple=True, help="A member to promote to a voter. Can be repeated.")
@with_client("Error replacing peers", writes=True)
def replace_peers(client: Client, *, old: tuple[str, ...], new: tuple[str, ...]) -> None:
    """Remove some members and promote others in a single step.

    You can specify a peer by name, ID, or address. Add the new servers first and wait for them to catch up. If more
    than one voter changes, the cluster goes through a joint configuration, which requires majorities of both the old
    and the new voters. The command returns once the cluster has left the joint configuration.
    """
    if not old and not new:
        raise Failure("Error replacing peers: specify the peers to replace with -old and -new")
    servers = parse_members(client.read(_MEMBERS))
    removals = [_member_change("remove", _id_of(servers, name)) for name in old]
    promotions = [_member_change("voter", _id_of(servers, name)) for name in new]
    client.write("PUT", _MEMBERS, {"changes": [*promotions, *removals]})
    print(f"Removed: {', '.join(old) or 'none'}. Promoted: {', '.join(new) or 'none'}")


def _change_peer(client: Client, op: str, id: str, address: str, *, error_prefix: str, verb: str) -> None:
    key, value = _peer_selector(id, address, error_prefix, "the peer")
    with reported(error_prefix):
        client.write("PUT", _MEMBERS, {"changes": [_member_change(op, id, address)]})
    print(f"{verb} peer with {key} {quote(value)}")


def _member_change(op: str, id: str = "", address: str = "") -> dict[str, str]:
    return {key: value for key, value in (("op", op), ("id", id), ("address", address)) if value}


def _id_of(servers: list[Member], name: str) -> str:
    matches = matching_members(servers, name)
    if len(matches) != 1:
        raise Failure(f"Error replacing peers: {quote(name)} doesn't match exactly one member")
    return matches[0]["id"]


@raft.command(
    "transfer-leadership",
    ("Make a follower the leader", "raftsim operator raft transfer-leadership -peer-id=127.0.0.1:4657"),
    ("Select the follower by address", "raftsim operator raft transfer-leadership -peer-address=127.0.0.1:4657"),
)
@_peer_options("Transfer leadership to")
@document_options("Output the old and new leaders as JSON.")
@with_client("Error transferring leadership to peer", writes=True)
def transfer_leadership(
    client: Client, *, peer: str, peer_id: str, peer_address: str, form: OutputFormat | None
) -> None:
    """Transfer leadership to another voter.

    The leader holds back new writes, sends the target any entries it's missing, and tells it to start an election. If
    this takes longer than an election timeout, the leader resumes normal operation and the command fails. The error
    tells you if the target might still take over.
    """
    peer_id, peer_address = _with_name(client, peer, peer_id, peer_address, "Error transferring leadership to peer")
    key, value = _peer_selector(peer_id, peer_address, "Error transferring leadership to peer", "the destination peer")
    reply = client.write("PUT", "/v1/operator/raft/transfer-leadership", **{key: value})
    show_response(reply, form, f"Transferred leadership to peer with {key} {quote(value)}")


@raft.command(
    "compaction",
    ("Show a server's compaction policy", "raftsim operator raft compaction"),
    ("Take a snapshot every 100 entries", "raftsim operator raft compaction -threshold-entries=100"),
)
@option("threshold-entries", value="<n>", default="", help="Take a snapshot after applying this many entries.")
@option("threshold-bytes", value="<n>", default="", help="Take a snapshot after applying this many bytes of commands.")
@option(
    "trailing-entries",
    value="<n>",
    default="",
    help="Keep this many entries from before the snapshot, for slow followers.",
)
@option("trailing-bytes", value="<n>", default="", help="Limit the trailing entries to this many bytes.")
@document_options("Output the policy as JSON.")
@with_client(writes=True)
def compaction(client: Client, *, form: OutputFormat | None, **values: str) -> None:
    """Show or change a server's log compaction policy.

    The policy controls when the server takes snapshots and how much of its log it keeps. A change applies to a single
    server and lasts until that server restarts and reloads its configuration. Settings you don't specify keep their
    current values.
    """
    changes = {_KEYS[name]: _number(name, value) for name, value in values.items() if value}
    with reported("Error changing the policy" if changes else "Error reading the policy"):
        policy = record(client.write("PUT", _COMPACTION, changes) if changes else client.read(_COMPACTION))
    show_response(
        policy, form, columnize([("Policy", "Value"), *((name, str(policy.get(name, ""))) for name in _KEYS.values())])
    )


def _number(name: str, text: str) -> int:
    if not (text.isascii() and text.isdigit()):
        raise Failure(f"-{name.replace('_', '-')} must be a whole number, got {text}")
    return int(text)
