"""Recognize Vault's output among the formats that `hashicorp/` parses. In Vault, a server's ID is its name."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from raftsim.products.observed_cluster import Server
from raftsim.products.output_reader import OutputReader, Record
from raftsim.products.vault.facts import FACTS


class VaultReader(OutputReader):
    facts = FACTS
    silence_s = 10.0  # The default last_contact_threshold. Vault only sends heartbeats every few seconds.
    reports_empty_logs = True

    def wrote_table(self, titles: Sequence[str], _servers: Sequence[Server]) -> bool:
        return "ID" not in titles

    def wrote_server(self, record: Record) -> bool:
        return "nodeid" in record or ("nodestatus" in record and record.get("name") == record["id"])


READER: Final = VaultReader()
