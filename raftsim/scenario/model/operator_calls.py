"""Requests to the operator API and their replies, including the requests that change a cluster's membership."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final, Literal
from urllib.parse import quote

from raftsim.raft.change_ops import LEARNER, REMOVE, VOTER
from raftsim.server.requests import OK, REFUSED, UNKNOWN

# references to servers, and to values of earlier responses, in requests
REFERENCE: Final = re.compile(r"\$\{([a-z][a-z0-9_-]*(?:\.\d{1,2})?)(?:\.(address|name))?\}")
OUTCOME: Final = "X-Raft-Outcome"
# scenario files and the API use the same words
CHANGES: Final = {"voter": VOTER, "non-voter": LEARNER, "remove": REMOVE}
_WORDS: Final = {op: word for word, op in CHANGES.items()}


@dataclass(frozen=True, slots=True)
class Call:
    """A request to the operator API. `target`: the path with its query. `body`: JSON, or a snapshot archive.

    `reset_index`: the content of the reset file for a lost management token during the request, 0 for no file.
    """

    method: str
    target: str
    body: bytes = b""
    token: str = ""
    reset_index: int = 0


@dataclass(frozen=True, slots=True)
class Reply:
    """The response of the operator API. Status 0: there was no response, and `content` has the reason.

    `outcome`: OK, REFUSED (nothing happened) or UNKNOWN, according to the response.
    """

    status: int
    content: bytes
    outcome: Literal["ok", "refused", "unknown"]

    @property
    def body(self) -> str:
        """The content as text."""
        return self.content.decode(errors="replace")


def remove_peer(id: str) -> Call:
    return Call("DELETE", f"/v1/operator/raft/peer?id={quote(id, safe='')}")


def transfer_leadership(id: str) -> Call:
    return Call("PUT", f"/v1/operator/raft/transfer-leadership?id={quote(id, safe='')}")


def change_members(changes: Iterable[tuple[str, str, str]]) -> Call:
    """`changes`: for each server an op of raft/config.py, the id and the address."""
    listed = [{"op": _WORDS[op], "id": id, "address": address} for op, id, address in changes]
    return Call("PUT", "/v1/raftsim/members", json.dumps({"changes": listed}).encode())


def outcome_of(status: int, header: str | None) -> Literal["ok", "refused", "unknown"]:
    """The outcome of a request. `header`: the header OUTCOME. A server error without that header leaves it unknown."""
    if status < 300:
        return OK
    return REFUSED if header == REFUSED or status < 500 else UNKNOWN
