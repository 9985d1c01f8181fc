"""Parse steps one at a time, for a cluster that's already running."""

import sys
from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import replace
from typing import Any, Final

from raftsim.scenario.language import python_values
from raftsim.scenario.language.bound_names import Names
from raftsim.scenario.language.problems import PROGRAM, BadScenario, FieldError
from raftsim.scenario.language.read_steps import read_step
from raftsim.scenario.language.simulated_only import only_simulated
from raftsim.scenario.language.yaml_fields import Field, Notes
from raftsim.scenario.live.premises import skip_reason
from raftsim.scenario.model.scenario_model import Scenario, Step
from raftsim.scenario.model.target import Target, TargetError
from raftsim.scenario.tiers import tier_problem

_LINK_VERBS: Final = ("isolate", "partition", "link")


class StepParser:
    """Parses Python values as if they appeared in `scenario`, and remembers the names that they bind."""

    def __init__(self, scenario: Scenario, target: Target) -> None:
        self.other_hosts: tuple[str, ...] = ()  # hosts that aren't servers, but whose links can have faults
        self._scenario = scenario
        self._target = target
        self._is_live = target.events() is None
        zones = [*scenario.cluster.zone_of.values(), *(zone for pair in scenario.network.zones for zone in pair)]
        clients = [group.name for group in scenario.clients]
        self._names = Names(target.names, zones, scenario.cluster, clients)

    def step(self, document: dict[str, Any]) -> tuple[Step, Field]:
        """Return a step and its source. Raises BadScenario, or TargetError if the cluster doesn't support the step."""
        self._names.add_servers(self._target.names)
        names_other_hosts = self.other_hosts and document.keys() & _LINK_VERBS
        with self._names.including(self.other_hosts) if names_other_hosts else nullcontext():
            step, field = self.parse(lambda field, names: (read_step(field, names), field), document)
        if self._is_live:
            require_live_support(replace(self._scenario, steps=(step,)))
        elif problem := tier_problem(self._scenario, (step,)):
            raise TargetError(problem)
        return step, field

    def parse[Parsed](self, read: Callable[[Field, Names], Parsed], value: Any) -> Parsed:
        """Parse a value with `read`. Raises BadScenario for any problem, including those that `read` only notes."""
        notes = Notes()
        notes.election_s = self._scenario.cluster.settings.election_timeout_min_s
        notes.within_s = self._scenario.cluster.default_within_s
        try:
            parsed = read(python_values.field_of(value, notes, self.line()), self._names)
        except FieldError as error:
            raise BadScenario(self._scenario.file, [*notes, error.problem]) from None
        if notes:
            raise BadScenario(self._scenario.file, notes)
        return parsed

    def line(self) -> int:
        """Return the line that the Python scenario is currently executing, or 0 if it has no file."""
        if self._scenario.file == PROGRAM:
            return 0
        frame = sys._getframe()
        while frame is not None and frame.f_code.co_filename != self._scenario.file:
            frame = frame.f_back  # type: ignore[assignment]
        return frame.f_lineno if frame is not None else 0


def require_live_support(scenario: Scenario) -> None:
    """Raise TargetError if the scenario requires a simulated cluster, or uses a feature that its product lacks."""
    if keys := only_simulated(scenario):
        raise TargetError(f"live servers don't support {', '.join(keys)} (virtual time only)")
    if reason := skip_reason(scenario):
        raise TargetError(reason)
