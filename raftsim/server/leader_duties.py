"""The work that a leader does without a request. Each duty proposes ordinary entries, so Raft doesn't depend on any."""

from raftsim.raft.raft import Raft
from raftsim.server.autopilot import Autopilot
from raftsim.server.initial_config import InitialConfig
from raftsim.server.lock_expiry import LockExpiry
from raftsim.server.machine_layers import MachineLayers
from raftsim.server.node_settings import NodeSettings
from raftsim.server.operator_restore import RestoreBuffer
from raftsim.server.ports import Clock
from raftsim.server.reconciliation import Reconciliation
from raftsim.server.requests import Submit
from raftsim.server.restore_expiry import RestoreExpiry
from raftsim.server.root_key_activation import RootKeyActivation
from raftsim.server.token_expiry import TokenExpiry


class LeaderDuties:
    """Runs the duties in a fixed order. `submit` sends a request to the local node."""

    def __init__(
        self,
        raft: Raft,
        layers: MachineLayers,
        autopilot: Autopilot,
        reconciliation: Reconciliation,
        restore_buffer: RestoreBuffer,
        clock: Clock,
        settings: NodeSettings,
        submit: Submit,
    ) -> None:
        self._raft = raft
        self.initial_config = InitialConfig(layers.autopilot, settings, submit)
        self._autopilot = autopilot
        self._reconciliation = reconciliation
        self.lock_expiry = LockExpiry(raft, layers.locks, layers.continuity, clock, submit)
        self._restore_expiry = RestoreExpiry(restore_buffer, submit)
        self._token_expiry = TokenExpiry(layers.acl, clock, submit)
        self._root_key_activation = RootKeyActivation(layers.acl, clock, submit)

    def tick(self, now: float) -> None:
        """Do whatever is due. Call this in every turn while the server is a ready leader."""
        self.initial_config.tick(self._raft.term)
        self._autopilot.tick(now)
        self._reconciliation.tick(now)
        self.lock_expiry.tick(now)
        self._restore_expiry.tick(now)
        self._token_expiry.tick(now)
        self._root_key_activation.tick(now)
