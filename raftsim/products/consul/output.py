"""Parse `consul members`, and recognize Consul's output in the shared `hashicorp/` formats."""

import re
from collections.abc import Sequence
from typing import Final

from raftsim.products.consul.facts import FACTS
from raftsim.products.hashicorp.gossip_output import (
    STATUS_PATTERN,
    TAGS_PATTERN,
    gossip_output,
    gossip_server,
    is_client,
    parse_tags,
)
from raftsim.products.line_cursor import LineCursor
from raftsim.products.observed_cluster import Observed, Server
from raftsim.products.output_reader import OutputReader, Record

_DEFAULT_RAFT_PORT: Final = ":8300"
_DEFAULT_WAN_PORT: Final = "8302"  # with -wan, each name ends with the datacenter
_HEADER: Final = re.compile(r"Node\s++Address\s++Status\s++(?:Type\s[A-Za-z\s]*+|Tags)")
# A row ends with the datacenter, partition, and segment. With -detailed, the tags replace everything after the status.
_ROW: Final = re.compile(
    rf"(?P<name>\S++)\s++(?P<host>\S+):(?P<port>\d++)\s++{STATUS_PATTERN}\s++"
    rf"(?:(?P<type>server|client|unknown)\s++(?P<version>\S++)\s++\d++\s++(?P<dc>\S++)(?:\s++\S++){{0,2}}"
    rf"|{TAGS_PATTERN})"
)


class ConsulReader(OutputReader):
    facts = FACTS

    def read_lines(self, lines: LineCursor) -> Observed | None:
        if lines.peek().fullmatch(_HEADER) and lines.peek(1).fullmatch(_ROW):
            lines.take()
        members = [_server(row) for _, row in lines.take_matching(_ROW)]
        return gossip_output(FACTS, filter(None, members)) if members else None

    def wrote_table(self, titles: Sequence[str], servers: Sequence[Server]) -> bool:
        has_default_port = any(server.address.endswith(_DEFAULT_RAFT_PORT) for server in servers)
        lacks_region = any(server.name and "." not in server.name for server in servers)  # Nomad appends its region
        return "Trails" in titles or has_default_port or lacks_region

    def wrote_server(self, record: Record) -> bool:
        has_default_port = str(record.get("address", "")).endswith(_DEFAULT_RAFT_PORT)
        return has_default_port or "protocolversion" in record or "nodestatus" in record

    def wrote_gossip_member(self, record: Record) -> bool:
        return isinstance(record["status"], int)


READER: Final = ConsulReader()


def _server(row: re.Match[str]) -> Server | None:
    """Describe the server in a row. Return None for a client."""
    tags = parse_tags(row["tags"]) if row["tags"] else {"build": row["version"], "dc": row["dc"]}
    if row["type"] == "client" or is_client(tags):
        return None
    name = row["name"].removesuffix(f".{tags.get('dc')}") if row["port"] == _DEFAULT_WAN_PORT else row["name"]
    return gossip_server(name, row["host"].strip("[]"), row["status"], tags)
