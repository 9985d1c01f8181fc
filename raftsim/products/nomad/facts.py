"""Nomad's behavior and operator commands."""

from typing import Final

from raftsim.base.address_removal import AddressRemoval
from raftsim.products.facts import OlderReleases
from raftsim.products.hashicorp.facts import (
    GOSSIP_DIFFERENCES,
    LARGE_ENTRIES,
    LEASE_READS,
    LEAVE_ON_TERMINATE,
    agent_procedures,
    gossip_product,
    peers_json_recovery,
)

_REMOVE: Final = "nomad operator raft remove-peer -peer-id={id}"

FACTS: Final = gossip_product(
    title="Nomad",
    program="nomad",
    address_variable="NOMAD_ADDR",
    heartbeat="100ms",
    election=("1s", "2s"),
    timeouts_source="Nomad with raft_multiplier 1",
    member_wait_s=1.0,  # autopilot queries every server's health first
    removes_dead_s=40.0,
    removal_window_s=(25.0, 100.0),  # Gossip takes longer to confirm a failure if several servers are down.
    address_removal=AddressRemoval.REJECTED,
    raft_protocol=3,
    verified_on="1.11",
    differences=GOSSIP_DIFFERENCES | LEASE_READS | LARGE_ENTRIES,
    members="nomad operator raft list-peers",
    status_command="nomad server members",
    health="nomad operator autopilot health",
    autopilot_command="nomad operator autopilot get-config",
    progress="nomad agent-info",
    remove_by_id=_REMOVE,
    remove_by_address="nomad operator raft remove-peer -peer-address={id}",
    procedures=agent_procedures(
        transfer="nomad operator raft transfer-leadership -peer-id={id}",
        remove=_REMOVE,
        leave=LEAVE_ON_TERMINATE,
    ),
    restore=peers_json_recovery(directory="server/raft", id_source="in DATA/server/node-id", restart="start"),
    older=(
        # https://github.com/hashicorp/nomad/pull/25599 removed the option, which had only worked with protocol 2.
        OlderReleases(release=(1, 10, 1), facts={"address_removal": AddressRemoval.NEEDS_PROTOCOL_2}),
        OlderReleases(release=(1, 9), facts={"pre_vote": False}),
        OlderReleases(release=(1, 8), facts={"health": "nomad server members"}),
        OlderReleases(release=(1, 7), lacks=("transfer",)),
        OlderReleases(release=(1, 3), facts={"raft_protocol": 2}),  # according to the changelog of 1.3.0
    ),
)
