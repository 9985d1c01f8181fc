"""The autopilot's configuration, as replicated state."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from raftsim.machine.base import Machine
from raftsim.machine.replicated_config import ConfigKind, ReplicatedConfig
from raftsim.machine.scheduler_config import SCHEDULER


@dataclass(frozen=True, slots=True)
class AutopilotConfig:
    """Nomad's autopilot configuration, with Nomad's defaults. The last three flags are stored and have no effect.

    `create_index` and `modify_index` are the log indexes of the entries that made it and that changed it last.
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
    """The command that replaces the configuration, but not its indexes. With `cas`: only if that is `modify_index`."""
    return AUTOPILOT.command(config, cas)


class WithAutopilot(ReplicatedConfig[AutopilotConfig]):
    """Every server puts this around its machine. It adds the configurations of the autopilot and of the scheduler."""

    def __init__(self, machine: Machine) -> None:
        super().__init__(AUTOPILOT, ReplicatedConfig(SCHEDULER, machine))
