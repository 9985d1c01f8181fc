"""Write Raft events, such as role and configuration changes, to the agent's log."""

import logging
from collections.abc import Callable, Mapping
from typing import Any, Final

from raftsim.base import log_markers
from raftsim.raft.config import Config
from raftsim.raft.output import ConfigChanged, DiskLost, RoleChanged, RolledBack
from raftsim.raft.roles import VOTER
from raftsim.server.membership_planner import PlannedChange
from raftsim.trace import events

RAFT: Final = "raftsim.raft"


class EventLog:
    """Log role, leader, and configuration changes, along with autopilot's actions and the reasons for them.

    `acts` maps each event kind to its handler.
    """

    def __init__(self, logger: logging.Logger | None = None) -> None:
        self._logger = logger or logging.getLogger(RAFT)
        self._role = ""
        self.acts: Mapping[str, Callable[[Any], None]] = {
            events.ROLE: self._role_changed,
            events.CONFIG: self._config_changed,
            events.MEMORY: self._disk_lost,
            events.AUTOPILOT_CHANGE: self._autopilot_acted,
            events.ROLLBACK: self._rolled_back,
        }

    def _disk_lost(self, loss: DiskLost) -> None:
        self._logger.warning(
            "this server has lost its data: %s reports that the cluster predates its disk. "
            "It can't vote until it catches up",
            loss.witness,
        )

    def _autopilot_acted(self, change: PlannedChange) -> None:
        verb = "promoted" if change.op == VOTER else "removed"
        self._logger.info("autopilot %s %s: %s", verb, change.id, change.reason)

    def _rolled_back(self, rollback: RolledBack) -> None:
        self._logger.warning(
            "rolling back a membership change that has no quorum: change-index=%d rollback-index=%d missing-voters=%s",
            rollback.change_index,
            rollback.rollback_index,
            ",".join(rollback.missing_voters),
        )

    def _config_changed(self, change: ConfigChanged) -> None:
        self._logger.info("%s index=%d %s", log_markers.CONFIG_IN_EFFECT, change.index, _format_members(change.config))
        for id in change.config.returning:
            self._logger.warning("%s rejoined without its data and can't vote until it catches up", id)

    def _role_changed(self, change: RoleChanged) -> None:
        leader = change.leader or "none"
        if change.role == self._role:
            self._logger.info("term or leader changed: term=%d leader=%s", change.term, leader)
        else:
            self._logger.info("%s term=%d leader=%s", log_markers.ROLE_ENTERED % change.role, change.term, leader)
        self._role = change.role


def _format_members(config: Config) -> str:
    fields = [f"voters={','.join(config.voters)}"]
    if config.outgoing:
        fields.append(f"outgoing={','.join(config.outgoing)}")
    if config.learners:
        fields.append(f"non-voters={','.join(config.learners)}")
    return " ".join(fields)
