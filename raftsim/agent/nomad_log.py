"""Log the lines that scripts wait for after they start Nomad, in Nomad's words."""

import logging
from typing import Final

from raftsim.agent.observers import Handlers
from raftsim.raft.output import Committed, RoleChanged
from raftsim.raft.roles import LEADER
from raftsim.trace import events

_logger: Final = logging.getLogger("raftsim.agent")


class NomadLog:
    """Announces leadership once the leader has committed an entry, because it serves no request before that.

    `new_key_id` is the first root key's ID if this server has just bootstrapped its cluster, and otherwise "". As in
    Nomad, only the first leader announces that key.
    """

    def __init__(self, new_key_id: str) -> None:
        self._new_key_id = new_key_id
        self._is_leader = False
        self.acts: Handlers = {events.ROLE: self._role_changed, events.COMMIT: self._committed}

    def _committed(self, commit: Committed) -> None:
        if commit.role == LEADER and not self._is_leader:
            self._is_leader = True
            _log("nomad", "cluster leadership acquired")
            if self._new_key_id:
                _log("nomad.keyring", f"initialized keyring: id={self._new_key_id}")
        self._new_key_id = ""

    def _role_changed(self, change: RoleChanged) -> None:
        if self._is_leader and change.role != LEADER:
            self._is_leader = False
            _log("nomad", "cluster leadership lost")


def _log(module: str, message: str) -> None:
    """Log under the name of Nomad's module, which scripts often include in their patterns."""
    if _logger.isEnabledFor(logging.INFO):
        _logger.handle(_logger.makeRecord(module, logging.INFO, __file__, 0, message, (), None))
