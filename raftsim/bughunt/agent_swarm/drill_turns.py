"""Chooses each seed's drills. Seeds take the drills in turn, because a small random sample would miss several of them.

Most drills only test their subject with certain settings. For example, a short retry interval hides a needless wait,
and a fast link delivers a snapshot before any timer expires. Each turn therefore narrows the choices that matter to it.

A seed takes one turn from each of two lists, which narrow different settings. The lengths of the lists, the number of
ways to bootstrap in a turn, and the number of themes have no common factor, so every combination occurs.
"""

from dataclasses import dataclass, field
from itertools import chain
from random import Random
from typing import Any, Final

from raftsim.bughunt.agent_swarm.cluster_setup import BY_HAND, DNS, LISTED, LOCAL, RETRY_JOIN, SEED, SERF
from raftsim.bughunt.agent_swarm.drills import DRILLS
from raftsim.bughunt.agent_swarm.themes import in_turn
from raftsim.bughunt.plans.arguments import Choices, draw


@dataclass(frozen=True)
class _Turn:
    """A drill, and the values that replace the usual ones for its arguments and for the run's settings.

    Its seeds take the `bootstrap` styles in turn. `on_new_cluster` is the share of them that bootstrap again first,
    because a storm usually retires some of the initial servers, or compacts the entry that lists them.
    """

    action: str
    arguments: Choices = field(default_factory=dict)
    setup: Choices = field(default_factory=dict)
    bootstrap: tuple[str, ...] = ()
    on_new_cluster: float = 0.0


_ANY: Final = _Turn("")  # The drills share this turn, in turn, with all of their arguments and settings.
_CONFIGURED_ID: Final[Choices] = {"cluster_id": (True,), "balancer": (False,)}
_KEEP_SEARCHING: Final[Choices] = {"hostnames": (False,), "join_limit": ("none",)}  # A restart forgets old addresses.
_LONG_CUT: Final[Choices] = {"fault": ("cut",), "until_dead": (True,), "after_retry": (True,)}
_FAST_DNS: Final[Choices] = {"lookup_s": (0.001,)}  # Slow lookups are an excuse for being late.
# A sync, a transfer, and a lookup that outlast the election timeout or the time to connect. These affect the whole run.
_SLOW_DISKS: Final[Choices] = {"sync_s": (0.5,)}
_SLOW_SNAPSHOTS: Final[Choices] = {"kb_per_s": (40,), "snapshot_threshold": (4,)}
_SLOW_DNS: Final[Choices] = {"lookup_s": (5.5,), "hostnames": (True,)}

# Servers whose settings no longer describe the cluster. An operator who updated them would hide that.
_PROCEDURE_TURNS: Final = (
    _Turn("replace_leader", {}, {"short_waits": (False,)}, bootstrap=(RETRY_JOIN, SERF, SERF)),
    _Turn("recover", {"survivors": (1, 1, 2)}, _CONFIGURED_ID, bootstrap=(LISTED, LISTED, LOCAL), on_new_cluster=0.75),
    _Turn("interrupt_bootstrap", {}, _KEEP_SEARCHING, bootstrap=(SEED, DNS, DNS)),
    _Turn("wipe_first_server", {}, {"raft_protocol": (3,), **_FAST_DNS}, bootstrap=(SEED, BY_HAND, BY_HAND)),
    _ANY,
)
# Outages and slow hardware that outlast `dead_after`, the retry interval, a connection's keepalive, or another timeout
_OUTAGE_TURNS: Final = (
    _Turn("outage", _LONG_CUT, {"autopilot": (True,), "short_waits": (False,), **_FAST_DNS}),
    _Turn("outage", {"until_dead": (True,)}, {"autopilot": (True,), "short_waits": (True,)}),
    _Turn("lose_client", {"connections": (100,)}, _SLOW_DISKS),
    _Turn("second_outage", {}, {**_SLOW_SNAPSHOTS, "short_waits": (False,)}),
    _Turn("degraded"),
    _Turn("survive_errors", {}, {"snapshot_threshold": (4, 10), "acl": (True, True, False)}),
    _Turn("rebuild", {"fresh_backup": (True,)}, _SLOW_DNS),
)
# No drill can follow these. One may leave a membership request pending, and the other leaves the clocks hours apart.
FINAL_DRILLS: Final = ("degraded", "survive_errors")
_IDLING: Final = ("replace_leader", "second_outage")  # These idle the users, whose load the other drills need.
_SHARED: Final = [name for name in DRILLS if name not in FINAL_DRILLS]


def draw_drills(seed: int) -> tuple[list[dict[str, Any]], dict[str, Any]]:
    """Return the seed's drills, and the settings that they need."""
    rng = Random(f"{seed}/drill")
    groups: list[list[dict[str, Any]]] = []
    setup: dict[str, Any] = {}
    for turns in (_PROCEDURE_TURNS, _OUTAGE_TURNS):
        turn, rounds = in_turn(turns, seed), seed // len(turns)
        action = turn.action or in_turn(_SHARED, rounds)
        drill = {"action": action, **draw({**DRILLS[action].parameters, **turn.arguments}, rng)}
        groups.append([{"action": "bootstrap"}, drill] if rng.random() < turn.on_new_cluster else [drill])
        setup |= draw(turn.setup, rng)
        if turn.bootstrap:
            setup["bootstrap"] = in_turn(turn.bootstrap, rounds)
    rng.shuffle(groups)  # Only the first finds the cluster as the storm left it.
    return sorted(chain(*groups), key=_rank), setup


def _rank(drill: dict[str, Any]) -> tuple[bool, bool]:
    return drill["action"] in FINAL_DRILLS, drill["action"] in _IDLING
