"""A server's guess about its own removal, while a member may run a release whose log can't record removals.

Without a record, the leader would admit any server that asks. So a server that sees its removal stays out, unless it
was suspended or stalled at the time. Delete this module when 0.4.0 is no longer supported.
"""

from math import inf

from raftsim.raft.config import Config
from raftsim.raft.raft import Raft
from raftsim.server.failure_detector import SILENCE_S
from raftsim.server.rolling_upgrades import UpgradeGate


class UnrecordedRemoval:
    def __init__(self, raft: Raft, gate: UpgradeGate) -> None:
        self._raft = raft
        self._gate = gate
        self._config = raft.config
        self._config_index = raft.config_index
        self._removed_at: float | None = None
        self._absent_at = -inf
        self._last_tick = inf

    @property
    def keeps_out(self) -> bool:
        """Whether an operator seems to have removed this server. An upgrade of the members doesn't undo that."""
        return self._removed_at is not None

    def config_changed(self, now: float) -> None:
        raft = self._raft
        if raft.config.address(raft.id) is not None:
            self._removed_at = None
        elif self._was_removed_from(self._config) and not self._could_be_recorded(self._config):
            self._removed_at = now
        self._config, self._config_index = raft.config, raft.config_index

    def _was_removed_from(self, previous: Config) -> bool:
        """Return whether this server was a member, and not only by a join that has now been undone.

        A new leader may truncate a join. A rollback gives the address back to the server that the join replaced.
        """
        raft = self._raft
        address = previous.address(raft.id)
        if address is None or raft.config_index <= self._config_index:
            return False
        return all(server.address != address or server in previous.servers for server in raft.config.servers)

    def _could_be_recorded(self, previous: Config) -> bool:
        return bool(self._raft.config.removed) or self._gate.allows_removal_records((), previous)

    def tick(self, now: float, *, is_stalled: bool) -> None:
        """Call this with every round of pings."""
        if now - self._last_tick > SILENCE_S or is_stalled:
            self._absent_at = now
        self._last_tick = now
        if self._removed_at is not None and abs(self._removed_at - self._absent_at) < SILENCE_S / 2:
            self._removed_at = None
