"""Consul's behavior and operator commands."""

from typing import Final

from raftsim.base.address_removal import AddressRemoval
from raftsim.products.facts import OlderReleases
from raftsim.products.hashicorp.facts import agent_procedures, gossip_product, peers_json_recovery
from raftsim.products.procedures import Procedure, on_server

_REMOVE: Final = "consul operator raft remove-peer -id={id}"

FACTS: Final = gossip_product(
    title="Consul",
    program="consul",
    old_package="1.7.3",
    address_variable="CONSUL_HTTP_ADDR",
    client_port=8500,
    timeouts_source="Consul with raft_multiplier 5",
    removes_dead_s=16.0,
    removal_window_s=(5.0, 30.0),
    address_removal=AddressRemoval.WORKS,  # `RaftRemovePeerByAddress` looks up the ID, unlike Nomad's
    verified_on="1.7",
    members="consul operator raft list-peers",
    status_command="consul members",
    health="consul operator autopilot state",
    autopilot_command="consul operator autopilot get-config",
    progress="consul info",
    remove_by_id=_REMOVE,
    remove_by_address="consul operator raft remove-peer -address={id}",
    procedures=agent_procedures(
        transfer="consul operator raft transfer-leader -id={id}",
        remove=_REMOVE,
        leave=Procedure((on_server("command", "leave the cluster, which also stops the agent", "consul leave"),)),
    ),
    restore=peers_json_recovery(directory="raft", id_source="in DATA/node-id", restart="start"),
    older=(
        OlderReleases(release=(1, 20), facts={"pre_vote": False}),
        OlderReleases(since=(1, 15), release=(1, 17), facts={"chooses_successor": True}),  # the CLI ignores -id
        OlderReleases(release=(1, 15), lacks=("transfer",)),
        OlderReleases(release=(1, 9), facts={"health": "consul members"}),
    ),
)
