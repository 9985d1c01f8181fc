"""Vault's behavior and operator commands."""

from dataclasses import replace
from typing import Final

from raftsim.base.address_removal import AddressRemoval
from raftsim.products.autopilot_settings import AutopilotSettings
from raftsim.products.facts import MemberColumns, OlderReleases, Product
from raftsim.products.hashicorp.facts import (
    BY_AUTOPILOT,
    LARGE_ENTRIES,
    LEASE_READS,
    hashicorp_product,
    peers_json_recovery,
)
from raftsim.products.needs import Need
from raftsim.products.procedures import Instruction, Operation, Procedure, on_server, process_procedures

_STEP_DOWN_S: Final = 5.0  # `step-down` returns before another server is active
_DIFFERENCES: Final = {
    **LEASE_READS,
    **LARGE_ENTRIES,
    Need.WIPED_SERVER_LOSES_VOTE: "still lists a wiped server as a voter, and it doesn't rejoin",
}


def join_template(program: str) -> str:
    """Return the join command without its address, as a template for `str.format`.

    By default, the joining server only trusts the system's CAs, so the command passes on the CLI's CA if it has one.
    """
    variable = f"{program.upper()}_CACERT"
    return f'{program} operator raft join ${{{{{variable}:+"-leader-ca-cert=@${variable}"}}}}'


def _procedures(program: str) -> dict[Operation, Procedure]:
    unseal = on_server("unseal", "unseal the server", f"{program} operator unseal")
    process = process_procedures("the server", unseal)
    join = Instruction(
        "provision",
        "start an empty server whose `node_id` is {name}, and join it to the cluster",
        f"{join_template(program)} LEADER_ADDRESS",
        short_command=f"{program} operator raft join LEADER_ADDRESS",
        on_server=True,
    )
    add = Procedure(
        (join, unseal),
        "If the listener requires client certificates, also pass -leader-client-cert and -leader-client-key.",
    )
    step_down = Instruction("command", "make the active server step down", f"{program} operator step-down")
    takeover = Instruction("wait", "give another server time to take over", seconds=_STEP_DOWN_S)
    # An active server can hang after it removes itself.
    removal = (
        replace(step_down, text="if {name} is active, make it step down", only_for_leader=True),
        replace(takeover, only_for_leader=True),
        Instruction("command", "remove {name} from the cluster", f"{program} operator raft remove-peer {{id}}"),
    )
    silent_failure = "The removal reports success even for an unknown ID, so don't skip the check."
    return {
        **process,
        "unseal": Procedure((unseal,)),
        "add": add,
        "add voter": add,
        "promote": BY_AUTOPILOT,
        "transfer": Procedure((step_down, takeover)),
        "leave": Procedure((*removal, *process["stop"].instructions), silent_failure),
        "remove": Procedure(removal, silent_failure),
        "remove running": Procedure(removal, silent_failure),
    }


def vault_product(title: str, program: str) -> Product:
    """Return the facts that Vault shares with its forks. They don't claim to be verified."""
    return hashicorp_product(
        title=title,
        program=program,
        address_variable=f"{program.upper()}_ADDR",
        client_port=8200,
        timeouts_source=f"{title} with performance_multiplier 5",
        initial_timeout_multiplier=3,  # `initialTimeoutMultiplier` in physical/raft/raft.go, in OpenBao too
        leader_setup_s=0.6,
        waits_for_forwarded_requests=True,
        takeover_s=20.0,
        transfer_s=5.0,
        default_autopilot=AutopilotSettings(
            cleanup_dead_servers=False,
            min_quorum=0,
            server_stabilization_time_s=10.0,
            last_contact_threshold_s=10.0,
            max_trailing_logs=1000,
            dead_server_last_contact_threshold_s=24 * 3600.0,
        ),
        transfers_on_stop=True,
        transfers_before=("leave", "remove"),  # these procedures start with `step-down`
        members=f"{program} operator raft list-peers",
        status_command=f"{program} status",
        health=f"{program} operator raft autopilot state",
        autopilot_command=f"{program} operator raft autopilot get-config",
        remove_by_id=f"{program} operator raft remove-peer {{id}}",
        address_removal=AddressRemoval.REJECTED,  # sys/storage/raft/remove-peer only takes `server_id`
        chooses_successor=True,
        differences=_DIFFERENCES,
        procedures=_procedures(program),
        rejections={"start removed": "a removed server can only rejoin with an empty data directory. Use 'add {name}'"},
        member_columns=MemberColumns(id=1, has_name="$1 == key", has_address="$2 == key", is_leader='$3 == "leader"'),
        all_statuses=f"{program} operator raft autopilot state",
        started="{health}",
        progress=f"{program} operator raft autopilot state",
        progress_is_local=False,
        progress_field="Last Index",
        restore=peers_json_recovery(directory="raft", id_source="its node_id", restart="start and unseal"),
        logs_listen_address=True,
    )


FACTS: Final = replace(
    vault_product("Vault", "vault"),
    verified_on="2.0",
    differences={**_DIFFERENCES, Need.REMOVED_SERVER_KEEPS_RUNNING: "seals a removed server"},
    older=(
        OlderReleases(release=(1, 19), facts={"differences": _DIFFERENCES}),
        OlderReleases(release=(1, 18), facts={"pre_vote": False}),
        OlderReleases(release=(1, 11), facts={"initial_timeout_multiplier": 1}),  # according to the changelog of 1.11.0
    ),
)
