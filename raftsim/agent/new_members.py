"""Asks a server who it is before an operator's request adds it.

An operator may know a server under another address than the one that it advertises, such as `localhost`. In Raft
protocol 2, that address would become the ID of a member that can never catch up.
"""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from typing import Final

from raftsim.base.address_spelling import normalized
from raftsim.network.peer_streams import NoResponse
from raftsim.network.tls import TlsError
from raftsim.raft.config import Server
from raftsim.raft.errors import ProtocolViolation
from raftsim.raft.roles import LEARNER
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.requests import INVALID, REFUSED, ChangeMembership, Join, Outcome

ANSWER_S: Final = 3.0  # A server that takes longer is added as it was named, like one that hasn't been started yet.

type Addition = ChangeMembership | Join
type Ask = Callable[[str], Awaitable[PeerInfo]]


def new_servers(request: Addition, members: Sequence[Server]) -> list[Server]:
    """Return the servers that `request` adds, as the operator named them."""
    changes = [(LEARNER, request.id, request.address)] if isinstance(request, Join) else request.changes
    ids = {normalized(member.id) for member in members}
    return [
        Server(id, address)
        for op, id, address in changes
        if op == LEARNER and id and address and normalized(id) not in ids
    ]


async def as_advertised(request: Addition, members: Sequence[Server], ask: Ask) -> Addition | Outcome:
    """Return `request` with the ID and address that each new server advertises, or a refusal."""
    named = new_servers(request, members)
    found = {}
    for server, answer in zip(named, await asyncio.gather(*(_identify(one, ask) for one in named)), strict=True):
        if isinstance(answer, str):
            return Outcome(REFUSED, reason=INVALID, detail=f"can't add {server.address}: {answer}")
        # Adding a voter as a non-voter would demote it.
        if isinstance(request, ChangeMembership) and any(member.id == answer.id for member in members):
            return Outcome(REFUSED, reason=INVALID, detail=f"{server.address} is already a member, as {answer.address}")
        found[server.id, server.address] = answer.id, answer.address
    if isinstance(request, Join):
        id, address = found[request.id, request.address]
        return replace(request, id=id, address=address)
    changes = tuple((op, *found.get((id, address), (id, address))) for op, id, address in request.changes)
    return replace(request, changes=changes)


async def _identify(named: Server, ask: Ask) -> Server | str:
    """Return the server to add, or the reason why whatever is at its address can't be a member."""
    as_named = Server(normalized(named.id), normalized(named.address))
    try:
        async with asyncio.timeout(ANSWER_S):
            info = await ask(named.address)
    except NoResponse:
        return as_named
    except (ProtocolViolation, TlsError) as error:
        return str(error)
    except OSError:
        return as_named
    # A UUID may name a server that will only take over this address later.
    return Server(info.id, info.address) if named.id in (named.address, info.id) else as_named
