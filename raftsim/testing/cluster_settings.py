"""Named settings for a property test's cluster, which stand for scenario keys."""

from collections.abc import Sequence
from dataclasses import dataclass, fields
from typing import Any, Final, Literal, cast

from raftsim.scenario.language.argument_types import Duration
from raftsim.scenario.language.condition_types import Condition, FinalCondition
from raftsim.scenario.language.head_types import Head

_KEYS: Final = {
    **{name: f"network.{name}" for name in ("loss", "duplicate", "reorder", "delay")},
    **{name: f"cluster.{name}" for name in ("heartbeat", "election", "raft_protocol")},
    "sync": "disks.sync",
    "disk_form": "disks.form",
    "always": "always",
    "expect": "expect",
}


@dataclass(frozen=True, kw_only=True)
class ClusterSettings:
    """The network, disks, and Raft settings of a `ClusterStateMachine`. Assign it to the class's `cluster_settings`.

    - `loss` and `duplicate` are shares of all messages, such as `"1%"`. With `reorder`, messages overtake each other.
    - `delay` is a message's latency or a range of latencies, and `sync` is the range of times for a disk sync.
    - `disk_form="bytes"` runs the real storage code, which faults such as `cut_power` need.
    - `heartbeat` and `election` are Raft's timeouts, and `raft_protocol` is Nomad's setting.
    - `always` must hold after every event, and `expect` must hold at the end of each example.
    """

    loss: str | float | None = None
    duplicate: str | float | None = None
    reorder: bool | None = None
    delay: Duration | tuple[Duration, Duration] | None = None
    sync: tuple[Duration, Duration] | None = None
    disk_form: Literal["records", "bytes"] | None = None
    heartbeat: Duration | None = None
    election: Duration | tuple[Duration, Duration] | None = None
    raft_protocol: Literal[2, 3] | None = None
    always: Condition | Sequence[Condition] | None = None
    expect: Condition | FinalCondition | Sequence[Condition | FinalCondition] | None = None


def combined_head(settings: ClusterSettings, head: Head) -> Head:
    """Return `head` with the settings' keys added. Raises ValueError if both set the same key."""
    combined: dict[str, Any] = dict(head)
    for setting in fields(settings):
        if (value := getattr(settings, setting.name)) is None:
            continue
        path = _KEYS[setting.name]
        section_name, _, key = path.rpartition(".")
        section = combined
        if section_name:
            section = combined[section_name] = dict(combined.get(section_name, {}))
        if key in section:
            raise ValueError(f"cluster_settings sets {setting.name}, but head also sets {path}. Remove one of them")
        section[key] = value
    return cast("Head", combined)
