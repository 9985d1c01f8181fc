"""The settings of a run, and the conditions that are never repaired because a cluster must work despite them.

A plan's `setup` accepts these keys. Without any, a run has three agents with `bootstrap_expect` and `retry_join`,
default settings, healthy hardware, and no users.

- `servers`, `raft_protocol`, `slot_s`: As in the protocol tier.
- `bootstrap`: How the initial servers meet. `retry_join` lists all of them, `serf` their Serf ports, `seed` one server,
  and `dns` one name for all. `by_hand` uses `server join`. `local` uses `raftsim.servers`, and `listed` adds
  `retry_join` to that.
- `hostnames`, `cluster_id`, `acl`, `gossip_key`, `autopilot`, `leave_on_terminate`, `debug_log`: Whether the agents use
  each feature. `acl` implies a gossip key.
- `updates_expect`, `promotes_by_hand`: Whether the operator keeps `bootstrap_expect` equal to the cluster's size, and
  promotes servers without waiting for autopilot.
- `join_limit`: Limits each server's join attempts with `start_join` or `retry_max`. The default is `none`.
- `minority`: Whether the other servers stay `up`, `crash`, `power_off`, or are `cut` off while a majority must serve
  after the storm.
- `balancer`: After the bootstrap, a server starts with only a load balancer's address in its join list. That address
  leads to each running member in turn, including the server itself.
- `strangers`: Starts a server at each vacated address that's in no join list. It's `idle` without a join list, a
  `spare` with `raftsim.join`, or is `bootstrapping` or `running` another cluster. The default is `none`.
- `calm_start`: Starts the first server before the others. A generated plan then leaves time for the bootstrap before
  its first step.
- `snapshot_threshold`: The number of entries between snapshots, or 0 for the default.
- `short_waits`: Shortens `dead_after`, `server_stabilization_time`, and `retry_interval` to a few seconds.
- `delay_s`, `kb_per_s`, `sync_s`, `lookup_s`: The speed of every link, disk, and DNS lookup. The repair doesn't change
  these.
- `final_bootstrap`: Ends the run by wiping every server. The new cluster must elect a leader without waiting for
  `retry_interval`.
- `fast_first_election`: Starts the first election as soon as the servers have connected. It's off unless the plan sets
  it.
- `drill`: An `action` and its arguments, or a list of those. Each must succeed on the repaired cluster.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from math import inf
from random import Random
from typing import Any, Final

from raftsim.bughunt.plans.arguments import Choices, draw
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.sim.disk import DiskModel
from raftsim.sim.keyed_random import SLOT_S
from raftsim.storm.setup_generator import SLOTS_S

# How the servers find each other (see "Initial servers" in docs/reference/startup.md)
RETRY_JOIN: Final = "retry_join"  # bootstrap_expect, and every server in retry_join
SERF: Final = "serf"  # the same through the Serf ports, as in Nomad
SEED: Final = "seed"  # bootstrap_expect, and one server in retry_join
DNS: Final = "dns"  # bootstrap_expect, and one hostname for all servers in retry_join
BY_HAND: Final = "by_hand"  # bootstrap_expect, and `server join`
LISTED: Final = "listed"  # raftsim.servers and retry_join
LOCAL: Final = "local"  # raftsim.servers, and raftsim.join for later servers, as in a local cluster

SERF_PORT: Final = 4648
SOMETIMES: Final = (False, False, True)
_SLOW_SYNC_S: Final = 0.05
_SLOW_LOOKUP_S: Final = 0.3
_BOOTSTRAP_S: Final = 2.5
_TUNED_SHARE: Final = 0.2  # of the runs whose theme and drills don't need tuned settings
_IMPAIRED_SHARE: Final = 0.35

_LAYOUT: Final[Choices] = {
    "servers": (1, 2, *[3] * 14, 4, 4, 5, 5),
    "bootstrap": (RETRY_JOIN, SERF, SEED, DNS, BY_HAND, LISTED, LOCAL),
    "raft_protocol": (2, 3),
    "hostnames": SOMETIMES,
    "cluster_id": SOMETIMES,
    "acl": (False, False, False, True),
    "gossip_key": SOMETIMES,
    "updates_expect": (False, True),
    "promotes_by_hand": SOMETIMES,
    "slot_s": SLOTS_S,
    "join_limit": (*["none"] * 6, "start_join", "retry_max"),
    "minority": ("up", *("crash", "power_off", "cut") * 6),
    "balancer": (False, False, False, True),
    "strangers": ("none", "none", "idle", "idle", "spare", "bootstrapping", "bootstrapping", "running"),
    "calm_start": (False, *[True] * 5),
}
_TUNING: Final[Choices] = {
    "snapshot_threshold": (0, 4, 10, 30),
    "short_waits": (False, True, True),
    "autopilot": (False, True, True),
    "leave_on_terminate": (False, False, False, True),
    "debug_log": (False, False, False, True),
}
_CONDITIONS: Final[Choices] = {
    "delay_s": (0.002, 0.002, 0.01, 0.04),
    "kb_per_s": (0, 40, 100, 500),
    "sync_s": (0.0005, 0.0005, 0.0005, 0.01, 0.05, 0.5),
    "lookup_s": (0.001, 0.001, 0.3, 5.5),
}
CHOICES: Final[Choices] = {
    **_LAYOUT,
    **_TUNING,
    **_CONDITIONS,
    "final_bootstrap": (False, True),
    "fast_first_election": (False, True),
}


@dataclass(frozen=True)
class Setup:
    """The `setup` of a plan. The defaults are the agent's defaults on healthy hardware."""

    servers: int = 3
    bootstrap: str = RETRY_JOIN
    raft_protocol: int = 2
    hostnames: bool = False
    cluster_id: bool = False
    acl: bool = False
    gossip_key: bool = False
    updates_expect: bool = False  # whether bootstrap_expect follows the cluster's size
    promotes_by_hand: bool = False  # instead of waiting for autopilot
    slot_s: float = SLOT_S
    join_limit: str = "none"  # the setting that limits a server's attempts to join
    minority: str = "up"  # what happens to the other servers while a majority must serve
    balancer: bool = False  # whether a load balancer's address replaces the join lists after the bootstrap
    strangers: str = "none"  # the kind of server that takes over vacated addresses
    calm_start: bool = False  # whether the seed server starts first, and the generator lets the bootstrap finish
    snapshot_threshold: int = 0  # 0 for the default
    short_waits: bool = False
    autopilot: bool = True
    leave_on_terminate: bool = False
    debug_log: bool = False
    delay_s: float = 0.002
    kb_per_s: int = 0  # 0 for no limit
    sync_s: float = 0.0005
    lookup_s: float = 0.001
    final_bootstrap: bool = False  # whether the run ends by timing the bootstrap of a new cluster
    fast_first_election: bool = False  # unlike the agent's default, so that plans without this key still replay
    # The `action` to run after the repair and its arguments, or a list of those
    drill: Mapping[str, Any] | list[Mapping[str, Any]] = field(default_factory=list)

    @property
    def drills(self) -> list[Mapping[str, Any]]:
        return [drill for drill in (self.drill if isinstance(self.drill, list) else [self.drill]) if drill]

    @property
    def dead_after_s(self) -> float:
        return 5.0 if self.short_waits else 60.0

    @property
    def retry_interval_s(self) -> float:
        return 2.0 if self.short_waits else 30.0

    @property
    def lookup_outlasts_dead_after(self) -> bool:
        """Whether autopilot may rightly remove a new server before DNS lets it connect."""
        return self.lookup_s > self.dead_after_s

    @property
    def calm_s(self) -> float:
        """When the storm starts. A bootstrap usually takes less time."""
        return (
            round(_BOOTSTRAP_S + 3 * self.lookup_s + 10 * (self.delay_s + self.sync_s), 1) if self.calm_start else 0.0
        )

    @property
    def network(self) -> NetworkModel:
        return NetworkModel(Uniform(self.delay_s / 4, self.delay_s), bytes_per_s=self.kb_per_s * 1000 or inf)

    @property
    def disk(self) -> DiskModel:
        return DiskModel(sync_min_s=0.9 * self.sync_s, sync_max_s=self.sync_s)

    @property
    def has_slow_disks(self) -> bool:
        return self.sync_s > _SLOW_SYNC_S

    @property
    def has_slow_dns(self) -> bool:
        return self.lookup_s > _SLOW_LOOKUP_S

    @property
    def slack_s(self) -> float:
        """The time that the conditions add to a task of a few lookups, round trips, and syncs."""
        return 3 * self.lookup_s + 50 * self.delay_s + 60 * self.sync_s

    def agent_config(self) -> dict[str, Any]:
        """Return the configuration keys that are the same on every server."""
        config: dict[str, Any] = {
            "server.raft_protocol": self.raft_protocol,
            "acl.enabled": self.acl,
            "raftsim.autopilot": self.autopilot,
            "raftsim.fast_first_election": self.fast_first_election,
            "leave_on_terminate": self.leave_on_terminate,
        }
        if self.bootstrap == SERF:
            config["ports.serf"] = SERF_PORT
        if self.cluster_id:
            config["raftsim.cluster_id"] = "swarm"
        if self.gossip_key:
            config["server.encrypt"] = "c3dhcm0gZ29zc2lwIGtleQ=="
        if self.snapshot_threshold:
            config["server.raft_snapshot_threshold"] = self.snapshot_threshold
            config["server.raft_trailing_logs"] = self.snapshot_threshold // 5
        if self.short_waits:
            config["raftsim.dead_after"] = f"{self.dead_after_s:g}s"
            config["autopilot.server_stabilization_time"] = "1s"
            config["server.server_join.retry_interval"] = f"{self.retry_interval_s:g}s"
        if self.has_slow_disks:  # as the manual advises
            config["autopilot.last_contact_threshold"] = f"{0.2 + 2 * self.sync_s:g}s"
        if self.debug_log:
            config["log_level"] = "DEBUG"
        return config


def draw_setup(rng: Random, fixed: Mapping[str, Any]) -> dict[str, Any]:
    """Return the values that differ from the defaults. The `fixed` ones aren't drawn."""
    defaults = Setup()
    values = draw(_LAYOUT, rng)
    needs_tuning = any(fixed[key] != getattr(defaults, key) for key in fixed.keys() & _TUNING.keys())
    if rng.random() < _TUNED_SHARE or needs_tuning:
        values |= draw(_TUNING, rng)
    if rng.random() < _IMPAIRED_SHARE:
        values |= draw(_CONDITIONS, rng)
        values["hostnames"] |= values["lookup_s"] > Setup.lookup_s  # Slow DNS has no effect otherwise.
    values |= fixed
    values["final_bootstrap"] = not values.get("short_waits")  # A short retry interval would hide a needless wait.
    values["fast_first_election"] = rng.choice((False, True))
    return {key: value for key, value in values.items() if value != getattr(defaults, key)}
