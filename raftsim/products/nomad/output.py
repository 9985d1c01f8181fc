"""Parse the output of `nomad server members`.

Nomad's other output uses the formats in `hashicorp/`, with nothing that distinguishes it from the other products.
"""

from __future__ import annotations

import re
from typing import Final

from raftsim.products.nomad.facts import FACTS
from raftsim.products.observed_cluster import Observed, Server
from raftsim.products.output_reader import OutputReader, matching_rows

_MEMBER: Final = re.compile(
    r"(?P<name>\S+) +(?P<host>\S+) +\d+ +(?P<status>alive|leaving|left|failed|none) +(?P<leader>true|false) +\d+"
    r" +(?P<version>\S+) +\S+ +\S+"
)


class NomadReader(OutputReader):
    facts = FACTS

    def read_text(self, text: str) -> Observed | None:
        servers = tuple(_server(row) for row in matching_rows(_MEMBER, text))
        return Observed(FACTS.title, servers, lists_members=False) if servers else None


READER: Final = NomadReader()


def _server(row: re.Match[str]) -> Server:
    """Parse one member. The address is omitted because it's the gossip address rather than the Raft address."""
    return Server(
        row["name"],
        name=row["name"],
        leader=row["leader"] == "true",
        up=row["status"] in ("alive", "leaving"),
        version=row["version"],
    )
