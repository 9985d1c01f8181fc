"""Facts and operator commands shared by the products that are built on hashicorp/raft."""

from functools import partial
from typing import Final

from raftsim.products.autopilot_settings import AutopilotSettings
from raftsim.products.facts import Change, MemberColumns, Membership, Product
from raftsim.products.needs import Need
from raftsim.products.procedures import Instruction, Operation, Procedure, on_server, process_procedures

SNAPSHOT_INSTALLED: Final = rb"Installed remote snapshot"
BY_AUTOPILOT: Final = Procedure()
LEAVE_ON_TERMINATE: Final = Procedure(
    (
        Instruction(
            "stop", "stop the agent, with `leave_on_terminate` in its configuration", on_server=True, leaves=True
        ),
    ),
    requires="{name} runs with 'leave_on_terminate', which is off by default."
    " Otherwise, check 'stop {name}; remove {name}' instead.",
)
# Nomad appends the region to a server's name.
PEER_COLUMNS: Final = MemberColumns(id=2, has_name='$1 == key || index($1, key ".") == 1', has_address="$3 == key")


def refuse_quorum_loss(change: Change, members: Membership) -> str:
    """Advise against a change that would lose quorum. hashicorp/raft would start it but never commit it."""
    after = members.after(change, starts=True)
    if _has_quorum(members) and after.voters and not _has_quorum(after):
        return (
            "too few voters in the new configuration are up; the leader would attempt the change, and writes would stop"
        )
    return ""


def _has_quorum(members: Membership) -> bool:
    return 2 * len(members.voters - members.down) > len(members.voters)


hashicorp_product = partial(
    Product,
    heartbeat="500ms",
    election=("5s", "10s"),
    own_timeout=True,
    leader_lease=True,
    accepts_quorum_loss=True,  # `checkConfiguration` in hashicorp/raft only requires that a voter remains
    refuse_change=refuse_quorum_loss,
)

# Nomad and Vault serve reads without contacting a majority, so a read can beat a resumed leader's lease check.
LEASE_READS: Final = {Need.READS_CONFIRM_LEADERSHIP: "can serve a stale read just after its leader resumes"}
# Consul has the same timeout, but its log entries are much smaller.
LARGE_ENTRIES: Final = {Need.SLOW_APPENDS_ARRIVE: "has large log entries, and resends a batch after 10 s in transit"}
GOSSIP_DIFFERENCES: Final = {
    Need.REMOVED_SERVER_STAYS_REMOVED: "adds a removed server back if it's running",
    Need.MOVED_SERVER_KEEPS_VOTE: "only accepts a server at a new address after removing it",
    Need.JOIN_FINDS_MOVED_SERVERS: "doesn't regain its quorum when moved servers are joined by hand",
    Need.WIPED_SERVER_LOSES_VOTE: "lets a wiped server vote if it has the same ID",
}

gossip_product = partial(
    hashicorp_product,
    takeover_s=2.0,
    default_autopilot=AutopilotSettings(
        cleanup_dead_servers=True,
        min_quorum=0,
        server_stabilization_time_s=10.0,
        last_contact_threshold_s=0.2,
        max_trailing_logs=250,
    ),
    reconcile_interval_s=60.0,  # `ReconcileInterval`, which `leaderLoop` uses in both products
    differences=GOSSIP_DIFFERENCES,
    member_columns=PEER_COLUMNS,
    rejections={
        "remove running": "the leader re-adds a running server within 60 s. Use 'leave {name}', or stop it first"
    },
)


def agent_procedures(*, transfer: str, remove: str, leave: Procedure) -> dict[Operation, Procedure]:
    """Return the procedures for agents that join based on their configuration, such as Nomad and Consul."""
    process = process_procedures("the agent")
    join = Procedure((on_server("provision", "start the agent with `retry_join` and the name {name}"),))
    return {
        **process,
        "start removed": process["start"],
        "add": join,
        "add voter": join,
        "promote": BY_AUTOPILOT,
        "transfer": Procedure(
            (Instruction("command", "transfer leadership to {name}", transfer),),
            note="If {name} is already the leader, you can continue.",
        ),
        "leave": leave,
        "remove": Procedure(
            (Instruction("command", "remove {name} from the cluster", remove),),
            note="If the command can't find {name}, autopilot has already removed it, and you can continue.",
        ),
        "readdress removed": Procedure((on_server("readdress", "start the agent at the new address"),)),
    }


def peers_json_recovery(*, directory: str, id_source: str, restart: str) -> str:
    """Return the instructions for recovering from quorum loss with a peers.json file."""
    return (
        f"stop all servers, write on each remaining one DATA/{directory}/peers.json, a JSON list with the `id`"
        f" ({id_source}) and the Raft `address` of each of them, and {restart} them"
    )
