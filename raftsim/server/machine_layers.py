"""The layers around a server's state machine, which add the state that every cluster has.

From the inside out, they are:

- `Boundary`, which guards against the errors of a custom state machine
- `WithAutopilot`, which holds the autopilot and scheduler configurations
- `WithAcl`, which holds tokens, policies, and root keys
- `WithContinuity`, which keeps indexes and leases valid across a restore or a forced recovery
"""

from collections.abc import Callable

from raftsim.machine.acl_machine import WithAcl
from raftsim.machine.autopilot_config import WithAutopilot
from raftsim.machine.base import (
    DecodeAhead,
    Listener,
    Machine,
    SnapshotCheck,
    apply_preparation,
    decoding_ahead,
    lease_keeping,
    leasing,
    snapshot_check,
)
from raftsim.machine.boundary import Boundary, OnError
from raftsim.machine.continuity import WithContinuity
from raftsim.machine.sessions import Sessions
from raftsim.machine.standard import is_standard, report_to
from raftsim.machine.watches import Watches
from raftsim.server.change_events import Events


class MachineLayers:
    """Wraps `machine`, and gives access to the layers and to the optional features that they hide.

    Apply commands only to `continuity`, which is the outermost layer.
    """

    def __init__(
        self,
        machine: Machine,
        listener: Listener | None,
        on_error: OnError | None,
        *,
        copies_results: bool,
    ) -> None:
        self.is_standard = is_standard(machine)
        self.locks = leasing(machine)
        self.sessions = machine if isinstance(machine, Sessions) else None
        self.replay = None if self.sessions is None else self.sessions.replay
        self.prepare_to_apply: Callable[[], bool] = apply_preparation(machine)
        self.check_class_snapshot: SnapshotCheck | None = snapshot_check(machine)

        self.boundary = None if self.is_standard else Boundary(machine, on_error, copies_results=copies_results)
        self.decode_ahead: DecodeAhead | None = None
        if self.boundary is not None and decoding_ahead(machine) is not None:
            self.decode_ahead = self.boundary.decode_ahead
        self.autopilot = WithAutopilot(machine if self.boundary is None else self.boundary)
        watches = Watches()
        report_to(machine, watches)
        self.acl = WithAcl(self.autopilot, watches)
        if listener is not None:
            self.listen(listener)
        configs = self.autopilot if self.is_standard else None
        self.continuity = WithContinuity(self.acl, lease_keeping(machine), watches, configs=configs)

    def listen(self, listener: Listener) -> None:
        """Report the layers' changes to `listener`. The wrapped state machine reports its own."""
        self.acl.listen(listener)
        if isinstance(listener, Events):
            listener.last_change = self._last_change

    def _last_change(self) -> int:
        """Return the index of the latest change to a token, a policy, or the default state machine's variables."""
        index: int = self.acl.query(("acl", ""))["changed"]
        if self.is_standard:
            index = max(index, self.acl.query(("get", "", ""))["index"])
        return index if index > 1 else 0  # Variables that were never written have index 1.
