"""The sequence of requests that a server uses to leave its cluster gracefully."""

from collections.abc import Generator
from typing import Final

from raftsim.raft.roles import LEADER
from raftsim.server import requests
from raftsim.server.requests import Outcome, RemovePeer, Request

_ATTEMPTS: Final = 3  # attempts at a removal that is refused because a leadership transfer is in progress


def leave_steps(id: str) -> Generator[Request, Outcome, Outcome]:
    """Yield the requests that server `id` submits to itself in order to leave, and return the last outcome.

    The server announces that it's leaving, transfers leadership if it's the leader, and then requests its own removal.
    A leader could remove itself directly, but without fast failover, the other servers would then wait for a timeout.
    """
    yield requests.AnnounceLeave()
    outcome = yield requests.ReadStatus()
    if outcome.kind == requests.OK and requests.ReadStatus.value_of(outcome)["role"] == LEADER:
        yield requests.TransferLeadership()  # if no other server can become leader, the removal is also refused
    for _ in range(_ATTEMPTS):
        outcome = yield RemovePeer(id=id)
        if outcome.reason != requests.TRANSFERRING:
            break
    return outcome
