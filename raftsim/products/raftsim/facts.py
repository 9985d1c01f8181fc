"""raftsim's own behavior and operator commands."""

from __future__ import annotations

from typing import Final

from raftsim.products.facts import RAFTSIM, Product
from raftsim.products.hashicorp.facts import LEAVE_ON_TERMINATE, agent_commands

_REMOVE: Final = "raftsim operator raft remove-peer -peer-id={id}"

FACTS: Final = Product(
    title=RAFTSIM,
    program="raftsim",
    address_variable="NOMAD_ADDR",
    has_fast_failover=True,
    transfers_on_removal=True,
    follows_moves=True,
    members="raftsim operator raft list-peers",
    status_command="raftsim server members",
    health="raftsim operator autopilot health",
    remove_by_id=_REMOVE,
    remove_by_address="raftsim operator raft remove-peer -peer-address={id}",
    commands=agent_commands(
        transfer="raftsim operator raft transfer-leadership -peer-id={id}",
        remove=_REMOVE,
        leave=LEAVE_ON_TERMINATE,
        leaves_to_move=False,
    ),
)
