"""Vault's behavior and operator commands."""

from __future__ import annotations

from typing import Final

from raftsim.products.facts import ON_SERVER, Before
from raftsim.products.hashicorp.facts import AUTOPILOT_PROMOTES, hashicorp_product, peers_json_recovery

_JOIN: Final = ON_SERVER + "`vault operator raft join LEADER_ADDRESS`"
_UNSEAL: Final = ON_SERVER + "`vault operator unseal`"
_STOP: Final = ON_SERVER + "stop the server"
_REMOVE: Final = "`vault operator raft remove-peer {name}`"
_STEP_DOWN_FIRST: Final = (
    "if {name} is active, first `vault operator step-down`: it can hang after it has removed itself"
)

FACTS: Final = hashicorp_product(
    title="Vault",
    program="vault",
    address_variable="VAULT_ADDR",
    timeouts_source="Vault with performance_multiplier 5",
    takeover_s=20.0,
    transfer_s=5.0,
    transfers_on_stop=True,
    members="vault operator raft list-peers",
    status_command="vault status",
    health="vault operator raft autopilot state",
    remove_by_id="vault operator raft remove-peer {id}",
    commands={
        "add": (_JOIN, _UNSEAL),
        "add voter": (_JOIN, _UNSEAL),
        "promote": AUTOPILOT_PROMOTES,
        "transfer": ("`vault operator step-down`, to any server",),
        "leave": (_REMOVE, _STOP),
        "remove": (_REMOVE,),
        "stop": (_STOP,),
        "start": (ON_SERVER + "start the server", _UNSEAL),
    },
    when={"leave": _STEP_DOWN_FIRST, "remove": _STEP_DOWN_FIRST},
    started="`{health}` says that {name} is healthy",
    restore=peers_json_recovery(directory="raft", id_source="its node_id", restart="start and unseal"),
    logs_listen_address=True,
    older=(Before(release=(1, 18), facts={"pre_vote": False}),),
)
