"""Parse the `operator raft list-peers` table from Nomad, Consul, or Vault, as copied from a terminal."""

from __future__ import annotations

import re
from typing import Final

from raftsim.network.addresses import is_address
from raftsim.products.observed_cluster import UNKNOWN, Observed, Server, Unreadable
from raftsim.products.output_reader import PROMPT, not_a_row, readers
from raftsim.products.registry import FALLBACK

_NEEDED: Final = {"Node", "Address", "State", "Voter"}
_RULE: Final = re.compile(r"[\s-]*")  # Vault prints a rule below the header.


def read_table(text: str) -> Observed | None:
    """Parse the servers in the table, or return None if the text doesn't contain one. Raises Unreadable."""
    lines = text.splitlines()
    header_index = next((number for number, line in enumerate(lines) if _NEEDED.issubset(line.split())), None)
    if header_index is None:
        return None
    titles = lines[header_index].split()
    servers = []
    for number, line in enumerate(lines[header_index + 1 :], header_index + 2):
        if _RULE.fullmatch(line):
            continue
        cells = dict(zip(titles, line.split(), strict=False))
        if not is_address(cells.get("Address", "")) or cells.get("Voter") not in ("true", "false"):
            if PROMPT.match(line):
                break
            raise not_a_row(number, line)
        servers.append(_server(cells))
    if not servers:
        raise Unreadable("has a table without servers")
    writers = (reader.facts for reader in readers() if reader.wrote_table(titles, servers))
    return Observed(next(writers, FALLBACK).title, tuple(servers))


def _server(cells: dict[str, str]) -> Server:
    unknown = cells["Node"] == UNKNOWN
    leader = cells["State"] == "leader"
    return Server(
        cells.get("ID", cells["Node"]),
        name="" if unknown else cells["Node"],
        address=cells["Address"],
        voter=cells["Voter"] == "true",
        leader=leader,
        up=False if unknown and not leader else None,
    )
