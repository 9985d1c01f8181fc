"""What a storm starts with. Seeds take the themes in turn, because a small random sample would miss several of them."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from raftsim.storm import milestones


@dataclass(frozen=True)
class Theme:
    """The first procedures, the milestones that they lead to, and the settings that they need.

    Each procedure has the arguments that aren't random.
    """

    procedures: Mapping[str, Mapping[str, Any]]
    milestones: Sequence[str]
    setup: Mapping[str, Any] = field(default_factory=dict)


def in_turn[T](choices: Sequence[T], number: int) -> T:
    return choices[number % len(choices)]


_SNAPSHOTS: Final = {"snapshot_threshold": 4}
_LARGE_STATE: Final = {"count": 5, "size": 60_000}

THEMES: Final = (
    Theme({"recover": {}}, [milestones.RESTART]),
    Theme({"replace": {"joint": True}}, [milestones.JOINT], _SNAPSHOTS),
    Theme({"back_up": {}, "restore": {}}, [milestones.SNAPSHOT]),
    Theme({"load_data": _LARGE_STATE, "replace_disk": {}}, [milestones.CHUNK, milestones.INSTALL], _SNAPSHOTS),
    Theme({"move": {}}, [milestones.CHANGE]),
    Theme({"rolling_restart": {}}, [milestones.TRANSFER]),
    Theme({"rebuild": {}, "start_old_disk": {}}, [milestones.VOTE]),
    Theme({"remove": {"server": "leader"}, "start_retired_server": {}}, [milestones.SELF_REMOVAL]),
    Theme({"remove": {}, "recover": {}}, [milestones.CHANGE_COMMIT]),
    Theme({"replace": {"joint": True, "servers": "leader"}}, [milestones.JOINT, milestones.JOINT_COMMIT]),
    Theme({"reuse_address": {}}, [milestones.ELECTION]),
    Theme({"load_data": _LARGE_STATE, "grow": {}}, [milestones.CHUNK], {**_SNAPSHOTS, "short_waits": True}),
    Theme({"recover_without_wiping": {}}, [milestones.CAMPAIGN]),
    Theme({"transfer": {}, "make_spare": {}}, [milestones.TRANSFER]),
    Theme({"replace_disk": {}, "start_old_disk": {}}, [milestones.LOST_DISK]),
    Theme({"demote": {}, "remove_wrong_peer": {}}, [milestones.CHANGE, milestones.NARROWING]),
)
