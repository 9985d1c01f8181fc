"""Graceful leave: the requests by which a server leaves its cluster."""

from __future__ import annotations

from collections.abc import Generator
from typing import Final

from raftsim.raft.roles import LEADER
from raftsim.server import requests
from raftsim.server.requests import Outcome, RemovePeer, Request

_TRIES: Final = 3  # of a removal that is refused because the leader is transferring leadership


def leave_steps(id: str) -> Generator[Request, Outcome, Outcome]:
    """Requests for server `id` itself, one after another; returns the outcome of the last one.

    The server tells the others that it is leaving, transfers leadership if it leads, and has itself removed. A leader
    could remove itself, too, but then the others would have to notice that there is no leader.
    """
    yield requests.AnnounceLeave()
    status = (yield requests.ReadStatus()).value
    if status["role"] == LEADER:
        yield requests.TransferLeadership()  # if no other server can lead, the removal is refused as well
    for _ in range(_TRIES):
        outcome = yield RemovePeer(id=id)
        if outcome.reason != requests.TRANSFERRING:
            break
    return outcome
