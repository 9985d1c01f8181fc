"""Fail a stateful test in which no example had a command acknowledged, because such a test proves nothing."""

from collections.abc import Callable
from functools import wraps
from typing import Final
from unittest import TestCase

from hypothesis.errors import FailedHealthCheck

# Hypothesis disables random rules in each example, so a few examples without a command are normal.
_IDLE_EXAMPLES: Final = 50


class CommandCoverage:
    """Counts the examples of the test class `name` until one of them has an acknowledged command or fails."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._idle_examples = 0
        self._is_satisfied = False

    def add_example(self, *, is_idle: bool) -> None:
        """Count an example. This can fail early, because `run_state_machine_as_test` has no hook for a test's end."""
        self._is_satisfied |= not is_idle
        self._idle_examples += is_idle
        if self._idle_examples >= _IDLE_EXAMPLES:
            self._check()

    def checking[Test: TestCase](self, run_test: Callable[[Test], None]) -> Callable[[Test], None]:
        """Wrap a test method, so that it fails at the end if all of its examples were idle."""

        @wraps(run_test)
        def run_and_check(test: Test) -> None:
            self._idle_examples = 0
            self._is_satisfied = False
            run_test(test)
            self._check()

        return run_and_check

    def _check(self) -> None:
        if self._idle_examples and not self._is_satisfied:
            raise FailedHealthCheck(  # Hypothesis doesn't try to shrink or reproduce this error.
                f"{self._name} didn't test its state machine: no command was acknowledged in any example "
                f"({self._idle_examples} ran). Add a rule that calls self.cluster.command(), or set derive_calls for a "
                "Replicated class. If you have such a rule, check the reason in its outcome, or raise max_examples."
            )
