"""raftsim's own behavior and operator commands."""

from typing import Final

from raftsim.products.facts import RAFTSIM, Product
from raftsim.products.hashicorp.facts import LEAVE_ON_TERMINATE, PEER_COLUMNS, agent_procedures
from raftsim.products.procedures import Instruction, Procedure

_REMOVE: Final = "raftsim operator raft remove-peer -peer-id={id}"
_AGENT: Final = agent_procedures(
    transfer="raftsim operator raft transfer-leadership -peer-id={id}", remove=_REMOVE, leave=LEAVE_ON_TERMINATE
)
_PROMOTE: Final = Procedure(
    (Instruction("command", "promote {name} to a voter", "raftsim operator raft promote-peer -peer-id={id}"),),
    note="If autopilot has already promoted {name}, you can continue.",
)

FACTS: Final = Product(
    title=RAFTSIM,
    program="raftsim",
    address_variable="NOMAD_ADDR",
    has_fast_failover=True,
    confirms_changes=True,
    transfers_before=("leave",),
    follows_moves=True,
    members="raftsim operator raft list-peers",
    status_command="raftsim server members",
    health="raftsim operator autopilot health",
    progress="raftsim agent-info",
    remove_by_id=_REMOVE,
    remove_by_address="raftsim operator raft remove-peer -peer-address={id}",
    member_columns=PEER_COLUMNS,
    is_simulated=True,
    procedures={
        **_AGENT,
        "start empty": _AGENT["start"],
        "add voter": Procedure((*_AGENT["add"].instructions, *_PROMOTE.instructions), _PROMOTE.note),
        "promote": _PROMOTE,
        "promote existing": _PROMOTE,
        "remove running": _AGENT["remove"],
        "readdress": _AGENT["readdress removed"],
    },
)
