"""The steps that the strategies in `strategies.py` choose from."""

from typing import Final

from raftsim.faults.kinds.links import Isolate
from raftsim.faults.kinds.processes import Crash, Pause, PowerOff
from raftsim.testing.tested_cluster import Step

_SERVERS: Final = ("leader", "leader", "follower")
_TIMES: Final = ("100ms", "1s")
LISTED_FAULTS: Final[list[Step]] = [
    *({kind.name: server} for server in _SERVERS for kind in (Crash, Isolate, Pause)),
    *({verb: "all"} for verb in ("restart", "restart", "heal", "heal", "resume")),
    *({"run": time} for time in _TIMES),
    *({"disk": {"node": server, "stall": time}} for server in ("leader", "follower") for time in _TIMES),
    {"clock": {"node": "follower", "rate": 1.5}},
    {PowerOff.name: "leader"},
]
# These selectors aren't random, so that deleting a step while shrinking doesn't change the later steps' servers.
_TARGETS: Final = ("leader", "follower:1", "follower:2", ["follower:1", "follower:2"], ["leader", "follower:1"])
SINGLE_FAULTS: Final[list[Step]] = [
    *({"run": time} for time in ("1s", "100ms", "5ms", "1ms")),
    *({verb: "all"} for verb in ("restart", "heal", "resume")),
    *({kind.name: servers} for kind in (Crash, Isolate, Pause) for servers in _TARGETS),
    *({"disk": {"node": servers, "stall": "1s"}} for servers in _TARGETS),
    {"partition": [["leader", "follower:1"], {"others": ["leader", "follower:1"]}]},
    {"clock": {"node": "follower:1", "rate": 1.5}},
    *({PowerOff.name: server} for server in ("leader", "follower:1")),
]
# Changing several voters takes joint consensus. Only `minority` can select servers that are down.
CHANGES: Final[list[Step]] = [
    {"attempt": request, **options}
    for options in ({"within": "2s"}, {"wait": False})
    for request in (
        *({change: servers} for change in ("remove", "demote") for servers in _TARGETS),
        {"add": 1},
        {"add": 2},
        {"promote": "all"},
        {"remove": "minority"},
    )
]
_IDENTITIES: Final = frozenset(map(id, (*LISTED_FAULTS, *SINGLE_FAULTS, *CHANGES)))


def is_generated(step: Step) -> bool:
    """Return whether a step came from a strategy, unlike an equal step that the test's author wrote.

    The steps have no mark, because tests may compare and serialize them as plain dictionaries.
    """
    return id(step) in _IDENTITIES
