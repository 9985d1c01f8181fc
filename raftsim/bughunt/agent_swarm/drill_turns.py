"""Chooses each seed's drill. Seeds take the drills in turn, because a small random sample would miss several of them.

Most drills only test their subject with certain settings. For example, a short retry interval hides a needless wait,
and a fast link delivers a snapshot before any timer expires. Each turn therefore narrows the choices that matter to it.
"""

from dataclasses import dataclass, field
from random import Random
from typing import Any, Final

from raftsim.bughunt.agent_swarm.cluster_setup import BY_HAND, DNS, LISTED, LOCAL, SEED
from raftsim.bughunt.agent_swarm.drills import DRILLS
from raftsim.bughunt.agent_swarm.themes import in_turn
from raftsim.bughunt.plans.arguments import Choices, draw


@dataclass(frozen=True)
class _Turn:
    """A drill, and the values that replace the usual ones for its arguments and for the run's settings."""

    action: str
    arguments: Choices = field(default_factory=dict)
    setup: Choices = field(default_factory=dict)


_ANY: Final = _Turn("")  # The drills share these turns, in turn, with all of their arguments and settings.
_TOLERANT: Final[Choices] = {"servers": (3, 3, 3, 5)}
_REMOVES_DEAD: Final[Choices] = {**_TOLERANT, "autopilot": (True,)}
_CONFIGURED_CLUSTER: Final[Choices] = {"bootstrap": (LISTED, LOCAL), "cluster_id": (True,), "balancer": (False,)}
_KEEP_SEARCHING: Final[Choices] = {"hostnames": (False,), "join_limit": ("none",)}  # A restart forgets old addresses.
# A sync, a transfer, and a lookup that outlast the election timeout or the time to connect. These affect the whole run.
_SLOW_DISKS: Final[Choices] = {"sync_s": (0.5,)}
_SLOW_SNAPSHOTS: Final[Choices] = {"kb_per_s": (40, 100), "snapshot_threshold": (4,)}
_SLOW_DNS: Final[Choices] = {"lookup_s": (5.5,), "hostnames": (True,)}

# The number of turns is prime, so that each turn meets every theme and every way to bootstrap.
_TURNS: Final = (
    # Outages that outlast `dead_after`, the retry interval, or a connection's keepalive
    _Turn("outage", {"fault": ("cut",), "until_dead": (True,)}, {**_REMOVES_DEAD, "short_waits": (False,)}),
    _Turn("outage", {"until_dead": (True,)}, {**_REMOVES_DEAD, "short_waits": (True,)}),
    _Turn("lose_client", {"connections": (100,)}, _SLOW_DISKS),
    _Turn("second_outage", {}, {**_TOLERANT, **_SLOW_SNAPSHOTS, "short_waits": (False,)}),
    _Turn("degraded", {}, _TOLERANT),
    _Turn("survive_errors", {}, {"snapshot_threshold": (4, 10), "acl": (True,)}),
    _ANY,
    # Servers whose settings no longer describe the cluster. An operator who updated them would hide that.
    _Turn("recover", {"survivors": (1, 1, 2)}, {**_TOLERANT, **_CONFIGURED_CLUSTER}),
    _Turn("interrupt_bootstrap", {}, {**_TOLERANT, "bootstrap": (SEED, DNS), **_KEEP_SEARCHING}),
    _Turn("wipe_first_server", {}, {**_TOLERANT, "bootstrap": (SEED, BY_HAND), "raft_protocol": (3,)}),
    _Turn("rebuild", {"fresh_backup": (True,)}, _SLOW_DNS),
    _Turn("replace_leader", {}, _TOLERANT),
    _ANY,
)


def draw_drill(seed: int) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the seed's drill, and the settings that it needs."""
    rng = Random(f"{seed}/drill")
    rounds, position = divmod(seed, len(_TURNS))
    turn = _TURNS[position]
    earlier_free_turns = rounds * _TURNS.count(_ANY) + _TURNS[:position].count(_ANY)
    action = turn.action or in_turn(list(DRILLS), earlier_free_turns)
    return {"action": action, **draw({**DRILLS[action].parameters, **turn.arguments}, rng)}, draw(turn.setup, rng)
