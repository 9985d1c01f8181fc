"""Define the interface for a product's `output.py`."""

from collections.abc import Sequence
from functools import cache
from typing import Any

from raftsim.products.facts import Product
from raftsim.products.line_cursor import LineCursor
from raftsim.products.observed_cluster import Observed, Server
from raftsim.products.registry import PRODUCTS, load
from raftsim.products.terminal_text import Line

Record = dict[str, Any]  # one server in HashiCorp's JSON, with lowercase keys that have no underscores


class OutputReader:
    """A parser for one product's own formats. It also recognizes that product in the shared `hashicorp/` formats.

    The `read_` methods return None for input that isn't in one of their formats. They raise Unreadable for input that
    starts in one of their formats but can't be parsed completely.
    """

    facts: Product

    silence_s: float = 1.0  # an unhealthy server whose last contact is older than this is treated as down
    reports_empty_logs: bool = False  # whether a new leader reports index 0 for all followers, even those that are up

    def read_lines(self, _lines: LineCursor, /) -> Observed | None:
        """Consume the output that starts at the current line."""
        return None

    def read_message(self, _line: Line, /) -> Observed | None:
        """Read a line that stands alone and can interrupt another output, such as an error about one server."""
        return None

    def read_document(self, _document: Any, /) -> Observed | None:
        """Read a decoded JSON document."""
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
    """Load all readers. If several recognize the same output, the product that's listed last takes precedence."""
    return tuple(load(key, "output").READER for key in reversed(PRODUCTS))
