"""Parse saved output from an operator tool, detecting the format from the content."""

from __future__ import annotations

import json
import re
from typing import Any, Final

from raftsim.base.text_files import decode_text
from raftsim.products.hashicorp.json_output import read_gossip, read_servers
from raftsim.products.hashicorp.peers_table import read_table
from raftsim.products.observed_cluster import Observed, Unreadable
from raftsim.products.output_reader import KNOWN, readers

# The JSON may follow a shell prompt that was copied along with it.
_JSON: Final = re.compile(r"^[^\S\n]*[\[{]", re.MULTILINE)


def read_output(text: str) -> Observed:
    """Return the cluster that the output describes. Raises Unreadable."""
    if not text.strip():
        raise Unreadable("is empty")
    if output := read_table(text):
        return output
    for reader in readers():
        if output := reader.read_text(text):
            return output
    json_start = _JSON.search(text)
    if json_start is None:
        raise Unreadable(KNOWN)
    try:
        document, _ = json.JSONDecoder().raw_decode(text, json_start.end() - 1)
    except (ValueError, RecursionError) as error:
        raise Unreadable(f"is not JSON: {error}") from None
    return read_document(document)


def read_document(document: Any) -> Observed:
    """Return the cluster that a decoded JSON document describes. Raises Unreadable."""
    product_formats = [reader.read_document for reader in readers()]
    # Try gossip members first, because they have a `Status` key, just like etcd's statuses.
    for read in (read_gossip, *product_formats, read_servers):
        if output := read(document):
            return output
    raise Unreadable(KNOWN)


def decode(data: bytes) -> str:
    """Decode a file's contents, including UTF-16 written by PowerShell. Raises Unreadable."""
    try:
        return decode_text(data)
    except UnicodeDecodeError:
        raise Unreadable("is not UTF-8 text") from None
