"""Facts and operator commands shared by the products that are built on hashicorp/raft."""

from __future__ import annotations

from functools import partial
from typing import Final

from raftsim.products.facts import ON_SERVER, Change, Membership, Product

AUTOPILOT_PROMOTES: Final = ("the autopilot does it",)
LEAVE_ON_TERMINATE: Final = ON_SERVER + "stop the agent, with `leave_on_terminate` in its configuration"


def refuse_quorum_loss(change: Change, members: Membership) -> str:
    """Reject a change that would lose quorum. Unlike raftsim, hashicorp/raft would start it but never commit it."""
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
    has_autopilot=True,
    refuse_change=refuse_quorum_loss,
)

gossip_product = partial(
    hashicorp_product,
    takeover_s=2.0,
    readds_running_servers=True,
    when={"readdress": "{name} is without a vote for 20 to 40 s; if it is down and cannot leave, for minutes"},
)


def agent_commands(
    *, transfer: str, remove: str, leave: str, leaves_to_move: bool = True
) -> dict[str, tuple[str, ...]]:
    """Return the operator commands for agents that join based on their configuration, such as Nomad and Consul."""
    join = ON_SERVER + "start the agent with `retry_join`"
    move = ON_SERVER + "start the agent at the new address"
    return {
        "add": (join,),
        "add voter": (join,),
        "promote": AUTOPILOT_PROMOTES,
        "transfer": (f"`{transfer}`",),
        "leave": (leave,),
        "remove": (f"`{remove}`",),
        "stop": (ON_SERVER + "stop the agent",),
        "start": (ON_SERVER + "start the agent",),
        "readdress": (leave, move) if leaves_to_move else (move,),
    }


def peers_json_recovery(*, directory: str, id_source: str, restart: str) -> str:
    """Return the instructions for recovering from quorum loss with a peers.json file."""
    return (
        f"stop all servers, write on each remaining one DATA/{directory}/peers.json, a JSON list with the `id`"
        f" ({id_source}) and the Raft `address` of each of them, and {restart} them"
    )
