"""The base class for rules, which detect the cause of a failure even in runs where it does no harm.

For example, a stale read needs a bad confirmation, a new leader, and a new write, all within moments of each other. The
bad confirmation alone is far more common. Unlike invariants, rules also read the servers' clocks and state, so they
can't be checked on a trace. They never change a run.
"""

from collections.abc import Callable
from typing import Final

from raftsim.check.violation import Violation
from raftsim.raft.raft import Raft
from raftsim.sim.world import World

ROUNDING_S: Final = 1e-6


class Rules:
    """Observes a cluster from its start, and keeps the first `violation` of the check `name`."""

    def __init__(self, world: World, name: str) -> None:
        self.violation: Violation | None = None
        self.on_violation: Callable[[Violation], None] = lambda _: None
        self._world = world
        self._name = name

    def _report(self, server: str, problem: str) -> None:
        if self.violation is None:
            self.violation = Violation(self._name, self._world.now, server, f"{server} {problem}")
            self.on_violation(self.violation)

    def _raft(self, server: str) -> Raft:
        node = self._world.hosts[server].node
        assert node is not None, server
        return node.raft

    def _clock(self, server: str) -> float:
        return self._world.hosts[server].clock.now()
