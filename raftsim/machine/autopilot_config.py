"""The autopilot configuration, stored as replicated state."""

from dataclasses import dataclass
from typing import Final

from raftsim.machine.base import Machine
from raftsim.machine.replicated_config import ConfigKind, ReplicatedConfig
from raftsim.machine.scheduler_config import SCHEDULER


@dataclass(frozen=True, slots=True)
class AutopilotConfig:
    """Nomad's autopilot configuration, with Nomad's defaults. The last three flags are stored but have no effect.

    `create_index` and `modify_index` are the indexes of the log entries that created it and last modified it.
    """

    last_contact_threshold_ns: int = 200_000_000
    server_stabilization_time_ns: int = 10_000_000_000
    cleanup_dead_servers: bool = True
    max_trailing_logs: int = 250
    min_quorum: int = 0
    enable_redundancy_zones: bool = False
    disable_upgrade_migration: bool = False
    enable_custom_upgrades: bool = False
    create_index: int = 1
    modify_index: int = 1


_DURATIONS: Final = ("last_contact_threshold_ns", "server_stabilization_time_ns")
AUTOPILOT: Final = ConfigKind("autopilot", AutopilotConfig(), _DURATIONS)


def set_command(config: AutopilotConfig, cas: int | None) -> bytes:
    """Build a command that replaces the configuration, except for its indexes.

    If `cas` is given, the command only applies if `cas` equals the current `modify_index`.
    """
    return AUTOPILOT.command(config, cas)


class WithAutopilot(ReplicatedConfig[AutopilotConfig]):
    """Adds the autopilot and scheduler configurations to a state machine. Every server uses this wrapper."""

    def __init__(self, machine: Machine) -> None:
        super().__init__(AUTOPILOT, ReplicatedConfig(SCHEDULER, machine))
