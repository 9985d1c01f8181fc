"""Run property tests and sweeps.

Random runs differ widely in cost, so each workload repeats similar runs. The growth then reflects their number.
"""

from functools import partial
from pathlib import Path
from typing import Final

from hypothesis import HealthCheck, settings
from hypothesis import strategies as st
from hypothesis.stateful import rule, run_state_machine_as_test

from benchmarks.growth.workload import Operations, repeat_command
from raftsim.testing import ClusterStateMachine

_SETTINGS: Final = settings(database=None, derandomize=True, deadline=None, suppress_health_check=list(HealthCheck))


def _property_test(examples: int, steps: int) -> Operations:
    class Writes(ClusterStateMachine):
        nodes = 3
        inject_fault = change_membership = read_variable = write_variable = recover = None

        @rule(value=st.integers())
        def write(self, value: int) -> None:
            for number in range(steps):
                self.cluster.write("key", f"{value}-{number}").unwrap()

    limits = settings(_SETTINGS, max_examples=examples, stateful_step_count=2)
    while True:
        yield partial(run_state_machine_as_test, Writes, settings=limits)


def run_examples(examples: int) -> Operations:
    return _property_test(examples, steps=5)


def run_long_examples(steps: int) -> Operations:
    return _property_test(examples=2, steps=steps)


def sweep_seeds(seeds: int) -> Operations:
    Path("failover.yaml").write_text("name: failover\nsteps: [put: 1, crash: leader, until: {leader: one}, put: 1]")
    return repeat_command("sweep", "failover.yaml", f"-seeds=1..{seeds}", "-j=1")
