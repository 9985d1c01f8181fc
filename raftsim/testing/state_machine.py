"""A base class for stateful property tests, which saves each failure as a scenario."""

from __future__ import annotations

import shlex
import sys
from collections.abc import Callable
from pathlib import Path
from typing import ClassVar, Final

from hypothesis import Phase, note, settings
from hypothesis import strategies as st
from hypothesis.errors import HypothesisException, StopTest
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule

from raftsim.base.tiers import PROTOCOL, Tier
from raftsim.bughunt.mutants.mutant import flag
from raftsim.machine.base import Machine
from raftsim.scenario import Head
from raftsim.scenario.incomplete_machine import require_methods
from raftsim.testing.command_coverage import CommandCoverage
from raftsim.testing.strategies import Step, TestedCluster, clusters, fault_steps, membership_changes

_KEYS: Final = st.sampled_from("abc")
_SERVER_NUMBERS: Final = st.integers(0, 8)
_CLUSTERS: Final = st.runner().flatmap(lambda test: type(test)._clusters())
_NOT_FAILURES: Final = (HypothesisException, StopTest, KeyboardInterrupt)


class ClusterStateMachine(RuleBasedStateMachine):
    """Injects faults into a simulated cluster, changes its membership, and writes and reads variables.

    Subclass it, add rules that use `self.cluster`, and assign the subclass's `TestCase` to a name that starts with
    `Test`. Raft's invariants are checked after every event. Each example ends by repairing the cluster, calling
    `check_final_state`, and running the `verify` step.
    """

    machine: ClassVar[str | Callable[[], Machine]] = ""
    """A custom state machine's class or name. Setting it disables the rules that write and read variables.

    Add a rule that sends commands. The test fails if no example has an acknowledged command.
    """

    nodes: ClassVar[int | None] = None
    """The initial number of servers. By default, each example has three or five."""

    tier: ClassVar[Tier] = PROTOCOL
    """Set this to "agent" to simulate whole agents, which is slower."""

    head: ClassVar[Head] = {}
    """Other top-level scenario keys, such as `network` or `clients`."""

    mutant: ClassVar[str] = ""
    """A known bug to inject into the servers."""

    failure_directory: ClassVar[str | Path] = "raftsim-failures"
    """Where to save the smallest failing example, in a file named after the class."""

    cluster: TestedCluster
    """The current example's cluster."""

    _coverage: ClassVar[CommandCoverage] = CommandCoverage("ClusterStateMachine")

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        inherited = cls.TestCase.settings
        # The explain phase traces every line of the simulator. Reporting one bug makes it the one that's saved.
        cls.TestCase.settings = settings(
            inherited,
            phases=[phase for phase in inherited.phases if phase is not Phase.explain],
            report_multiple_bugs=False,
        )
        cls._coverage = CommandCoverage(cls.__name__)
        cls.TestCase.runTest = cls._coverage.checking(cls.TestCase.runTest)  # type: ignore[assignment]

    def __init__(self) -> None:
        super().__init__()
        if callable(new_machine := type(self).machine):
            require_methods(new_machine())
        self._write_count = 0
        self._outer_error = sys.exception()  # The test itself may be running in an `except` block.

    @classmethod
    def _clusters(cls) -> st.SearchStrategy[TestedCluster]:
        head: Head = cls.head if cls.tier == PROTOCOL else {**cls.head, "tier": cls.tier}
        return clusters(cls.machine, cls.nodes, mutant=cls.mutant, **head)

    @initialize(cluster=_CLUSTERS)
    def start_cluster(self, cluster: TestedCluster) -> None:
        """Wait for a leader, and write a variable so that every example has something to lose."""
        self.cluster = cluster
        cluster.wait_for_leader(within="60s")
        if not type(self).machine:
            cluster.check({"fresh_write": True})
        self.set_up()

    @rule(step=fault_steps())
    def inject_fault(self, step: Step) -> None:
        """Inject or clear a fault, or let time pass."""
        self.cluster.fault(step)

    @rule()
    def recover(self) -> None:
        """Clear all faults and wait for the servers to converge, so that an example isn't spent without a quorum."""
        self.cluster.repair()

    @rule(step=membership_changes())
    def change_membership(self, step: Step) -> None:
        """Try to add, promote, demote, or remove servers."""
        self.cluster.fault(step)

    @precondition(lambda self: not type(self).machine)
    @rule(key=_KEYS, server=_SERVER_NUMBERS)
    def write_variable(self, key: str, server: int) -> None:
        """Try to write a value that no other write has."""
        self._write_count += 1
        self._send({"write": {f"property-test/{key}": f"v{self._write_count}"}}, server)

    @precondition(lambda self: not type(self).machine)
    @rule(key=_KEYS, server=_SERVER_NUMBERS)
    def read_variable(self, key: str, server: int) -> None:
        """Try to read a variable."""
        self._send({"read": f"property-test/{key}"}, server)

    def _send(self, request: Step, server: int) -> None:
        names = self.cluster.names
        self.cluster.attempt(request, via=names[server % len(names)], within="1s")

    def set_up(self) -> None:
        """Override this to prepare an example. The cluster has a leader, and no rule has run yet."""

    def check_final_state(self) -> None:
        """Override this to check the cluster once it has been repaired and has converged."""

    def teardown(self) -> None:
        """Run the final checks, or save the example if it failed. If you override this, call it with `super`."""
        if not hasattr(self, "cluster"):
            return
        try:
            if sys.exception() is self._outer_error:
                self.cluster.repair()
                self.check_final_state()
                # The step is impossible if no command was acknowledged.
                self._coverage.add_example(is_idle=not self.cluster.try_step({"verify": True}))
        finally:
            error = sys.exception()
            if error is not self._outer_error and not isinstance(error, _NOT_FAILURES):
                self._coverage.add_example(is_idle=False)
                self._save()

    def _save(self) -> None:
        """Save this example. Hypothesis runs the smallest one last, so it replaces the others."""
        path = Path(self.failure_directory) / f"{type(self).__name__}.yaml"
        command = f"raftsim run {shlex.quote(str(path))} -seed={self.cluster.seed}{flag(self.mutant)}"
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            self.cluster.save_scenario(path, f"To replay: {command}")
        except (OSError, ValueError) as error:
            note(f"Can't save this example as a scenario: {error}")
        else:
            note(f"To replay: {command}")
            note("The scenario doesn't include your Python assertions. If one of them failed, rerun this test instead.")
