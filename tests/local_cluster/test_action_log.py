"""The names in the action log."""

from raftsim.faults.kinds.links import Isolate
from raftsim.faults.kinds.processes import Crash, Pause, Stop, Wipe
from raftsim.local_cluster import action_log


def test_actions_are_named_after_their_faults() -> None:
    actions = [action_log.CRASH, action_log.STOP, action_log.WIPE, action_log.PAUSE, action_log.ISOLATE]
    assert actions == [fault.name for fault in (Crash, Stop, Wipe, Pause, Isolate)]
