"""Parse `nomad server members`. Nomad's other output is in the shared `hashicorp/` formats."""

import re
from collections.abc import Sequence
from typing import Final

from raftsim.products.hashicorp.gossip_output import (
    STATUS_PATTERN,
    TAGS_PATTERN,
    gossip_output,
    gossip_server,
    parse_tags,
)
from raftsim.products.line_cursor import LineCursor
from raftsim.products.nomad.facts import FACTS
from raftsim.products.observed_cluster import Observed, Server
from raftsim.products.output_reader import OutputReader, Record

_DEFAULT_RAFT_PORT: Final = ":4647"
_HEADER: Final = re.compile(r"Name\s++Address\s++Port\s++Status\s++Leader\s[A-Za-z\s]*+")
# With -verbose, a row has two protocol versions instead of one, and it ends with the tags.
_ROW: Final = re.compile(
    rf"(?P<name>\S++)\s++(?P<host>\S++)\s++\d++\s++{STATUS_PATTERN}\s++(?P<leader>true|false)(?:\s++\d++(?=\s)){{1,2}}"
    rf"\s++(?P<version>\S++)\s++\S++\s++\S++(?:\s++{TAGS_PATTERN})?"
)


class NomadReader(OutputReader):
    facts = FACTS

    def read_lines(self, lines: LineCursor) -> Observed | None:
        if lines.peek().fullmatch(_HEADER) and lines.peek(1).fullmatch(_ROW):
            lines.take()
        servers = [_server(row) for _, row in lines.take_matching(_ROW)]
        return gossip_output(FACTS, servers) if servers else None

    def wrote_table(self, _titles: Sequence[str], servers: Sequence[Server]) -> bool:
        return any(server.address.endswith(_DEFAULT_RAFT_PORT) or server.name.endswith(".global") for server in servers)

    def wrote_server(self, record: Record) -> bool:
        return str(record.get("address", "")).endswith(_DEFAULT_RAFT_PORT) or "raftprotocol" in record


READER: Final = NomadReader()


def _server(row: re.Match[str]) -> Server:
    tags = parse_tags(row["tags"]) | {"build": row["version"]}
    return gossip_server(row["name"], row["host"], row["status"], tags, leader=row["leader"] == "true")
