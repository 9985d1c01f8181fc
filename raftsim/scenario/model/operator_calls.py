"""Operator API requests and responses, including membership changes."""

import json
import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final, Literal
from urllib.parse import quote

from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.server.requests import OK, REFUSED, UNKNOWN

# Matches a reference in a request to a server or to a value saved from an earlier response.
REFERENCE: Final = re.compile(r"\$\{([a-z][a-z0-9_-]*(?:\.\d{1,2})?)(?:\.(address|name))?\}")
# Matches a reference to a time after the request, which becomes a Unix time in nanoseconds.
TIME_REFERENCE: Final = re.compile(r"\$\{now\+([^}]{1,40})\}")
OWNER_TOKEN: Final = "scenario-owner"  # As in a local cluster, a step needs none of the scenario's tokens.
OUTCOME: Final = "X-Raft-Outcome"
# Scenario files and the API use the same keywords.
CHANGES: Final = {"voter": VOTER, "non-voter": LEARNER, "remove": REMOVE}
_WORDS: Final = {op: word for word, op in CHANGES.items()}


@dataclass(frozen=True, slots=True)
class Call:
    """A request to the operator API.

    `target` is the path and query string, and `body` is JSON or a snapshot archive. `reset_index` is the value in the
    management token reset file while the request runs, or 0 for no file. With `as_owner`, the request needs no
    token, because it's a step's own and not one that the scenario spells out.
    """

    method: str
    target: str
    body: bytes = b""
    token: str = ""
    reset_index: int = 0
    as_owner: bool = False


@dataclass(frozen=True, slots=True)
class Reply:
    """A response from the operator API.

    A status of 0 means that there was no response, in which case `content` holds the reason. `outcome` is derived from
    the response and is OK, REFUSED (the request had no effect), or UNKNOWN.
    """

    status: int
    content: bytes
    outcome: Literal["ok", "refused", "unknown"]

    @property
    def body(self) -> str:
        """The content, decoded as a string."""
        return self.content.decode(errors="replace")


def remove_peer(id: str) -> Call:
    return Call("DELETE", f"/v1/operator/raft/peer?id={quote(id, safe='')}", as_owner=True)


def transfer_leadership(id: str) -> Call:
    return Call("PUT", f"/v1/operator/raft/transfer-leadership?id={quote(id, safe='')}", as_owner=True)


def change_members(changes: Iterable[tuple[str, str, str]]) -> Call:
    """Build a membership change request from (op, server ID, address) tuples. The ops come from raft/config.py."""
    entries = [{"op": _WORDS[op], "id": id, "address": address} for op, id, address in changes]
    return Call("PUT", "/v1/raftsim/members", json.dumps({"changes": entries}).encode(), as_owner=True)


def outcome_of(status: int, header: str | None) -> Literal["ok", "refused", "unknown"]:
    """Determine a request's outcome from its status code and the value of the OUTCOME header.

    A server error without that header has an unknown outcome.
    """
    if status < 300:
        return OK
    return REFUSED if header == REFUSED or status < 500 else UNKNOWN
