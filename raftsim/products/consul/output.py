"""Recognize Consul's output among the formats that `hashicorp/` parses."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from raftsim.products.consul.facts import FACTS
from raftsim.products.observed_cluster import Server
from raftsim.products.output_reader import OutputReader, Record

_DEFAULT_RAFT_PORT: Final = ":8300"


class ConsulReader(OutputReader):
    facts = FACTS

    def wrote_table(self, titles: Sequence[str], servers: Sequence[Server]) -> bool:
        return "Trails" in titles or any(server.address.endswith(_DEFAULT_RAFT_PORT) for server in servers)

    def wrote_server(self, record: Record) -> bool:
        return str(record.get("address", "")).endswith(_DEFAULT_RAFT_PORT) or "protocolversion" in record

    def wrote_gossip_member(self, record: Record) -> bool:
        return isinstance(record["status"], int)


READER: Final = ConsulReader()
