"""Define the interface for a product's `output.py`, and helpers for parsing text copied from a terminal."""

from __future__ import annotations

import re
from collections.abc import Sequence
from functools import cache
from typing import Any, Final

from raftsim.products.facts import Product
from raftsim.products.observed_cluster import Observed, Server, Unreadable
from raftsim.products.registry import PRODUCTS, load

KNOWN: Final = (
    "is no output that raftsim knows: operator raft list-peers or /v1/operator/raft/configuration, the health of the"
    " autopilot, nomad server members, /v1/agent/members, or etcdctl member list and endpoint status"
)
PROMPT: Final = re.compile(r".*[$#%>](?:\s|$)")  # the shell prompt for the next command
_IGNORED_LINE: Final = re.compile(
    r"[\s+-]*|\s*(?:\{|Failed |Error ).*"
)  # table borders and error messages from the tool

Record = dict[str, Any]  # one server in HashiCorp's JSON, with lowercase keys that have no underscores


class OutputReader:
    """A parser for one product's own formats. It also recognizes that product in the shared `hashicorp/` formats."""

    facts: Product

    silence_s: float = 1.0  # an unhealthy server whose last contact is older than this is treated as down
    reports_empty_logs: bool = False  # whether a new leader reports index 0 for all followers, even those that are up

    def read_text(self, _text: str, /) -> Observed | None:
        """Return the cluster, or None if the text isn't in one of this product's formats. Raises Unreadable."""
        return None

    def read_document(self, _document: Any, /) -> Observed | None:
        """Return the cluster, or None if the JSON isn't in one of this product's formats. Raises Unreadable."""
        return None

    def wrote_table(self, _titles: Sequence[str], _servers: Sequence[Server], /) -> bool:
        """Return whether a `list-peers` table appears to come from this product."""
        return False

    def wrote_server(self, _record: Record, /) -> bool:
        """Return whether a server in a Raft configuration or an autopilot report appears to come from this product."""
        return False

    def wrote_gossip_member(self, _record: Record, /) -> bool:
        """Return whether a gossip member appears to come from this product."""
        return False


@cache
def readers() -> tuple[OutputReader, ...]:
    """Load all readers. Later products come first, so that a fork takes precedence over the product it's based on."""
    return tuple(load(key, "output").READER for key in reversed(PRODUCTS))


def matching_rows(pattern: re.Pattern[str], text: str) -> list[re.Match[str]]:
    """Return the matching lines. Raises Unreadable if one of them is truncated, because that could hide a server."""
    rows: list[re.Match[str]] = []
    for number, line in enumerate(text.splitlines(), 1):
        if not line.strip():
            continue
        if row := pattern.fullmatch(line.strip()):
            rows.append(row)
        elif rows and PROMPT.match(line):
            break
        elif rows and not _IGNORED_LINE.fullmatch(line):
            raise not_a_row(number, line)
    return rows


def not_a_row(number: int, line: str) -> Unreadable:
    return Unreadable(f"line {number}: this is no row of the table: {line.strip()[:80]!r}")
