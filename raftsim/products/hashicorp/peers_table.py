"""Parse the table that `operator raft list-peers` prints in Nomad, Consul, and Vault."""

import re
from typing import Final

from raftsim.network.addresses import is_address
from raftsim.products.line_cursor import LineCursor
from raftsim.products.log_lag import parse_index
from raftsim.products.observed_cluster import UNKNOWN, Observed, Server
from raftsim.products.output_reader import readers
from raftsim.products.registry import FALLBACK

RULE: Final = re.compile(r"-++(?>(?:\s++-++)+)")  # Vault underlines the column titles
_HEADER: Final = re.compile(r"Node\s++(?P<id>ID\s++)?Address\s++State\s++Voter(?:\s[A-Za-z\s]*+)?")
_STATE: Final = r"(?P<address>\S++)\s++(?P<state>leader|follower)\s++(?P<voter>true|false)"
# The optional columns are the Raft protocol, and Consul's commit index and lag.
_ROW_WITH_ID: Final = re.compile(
    rf"(?P<name>\S++)\s++(?P<id>\S++)\s++{_STATE}"
    r"(?:\s++(?:\d|<=1|unknown|<none>)(?:\s++(?P<index>\d++)(?:\s++(?:-|\d++ commits?))?)?)?"
)
_ROW_WITHOUT_ID: Final = re.compile(rf"(?P<id>(?P<name>\S++))\s++{_STATE}")


def take_peers_table(lines: LineCursor) -> Observed | None:
    """Consume the table, or return None if the current line isn't its header. Raises Unreadable."""
    header_match = lines.peek().fullmatch(_HEADER)
    if header_match is None:
        return None
    header = lines.take()
    if lines.peek().fullmatch(RULE):
        lines.take()
    servers = []
    for line, row in lines.take_matching(_ROW_WITH_ID if header_match["id"] else _ROW_WITHOUT_ID):
        if not is_address(row["address"]):
            raise line.error()
        servers.append(_server(row))
    if not servers:
        raise lines.peek().error() if lines else header.error("starts a table that has no rows")
    titles = header.text.split()
    writer = next((reader.facts for reader in readers() if reader.wrote_table(titles, servers)), None)
    return Observed((writer or FALLBACK).title, tuple(servers), product_assumed=writer is None)


def _server(row: re.Match[str]) -> Server:
    is_unnamed = row["name"] == UNKNOWN
    is_leader = row["state"] == "leader"
    return Server(
        row["id"],
        name="" if is_unnamed else row["name"],
        address=row["address"],
        voter=row["voter"] == "true",
        leader=is_leader,
        up=False if is_unnamed and not is_leader else None,
        log_index=parse_index(row.groupdict().get("index")) or None,  # 0 means that autopilot hasn't queried it yet
    )
