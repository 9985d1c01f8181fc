"""Record the steps of the scenario that a user is watching, so that a saved session starts from the same state."""

from collections.abc import Iterable, Iterator
from typing import Any, Final

from raftsim.agent.import_state_machine import NamedMachine, absolute
from raftsim.faults.catalog import STEP_FAULTS
from raftsim.raft.roles import LEADER
from raftsim.scenario.interactive.recorded_steps import ONE_LEADER, RecordedSteps
from raftsim.scenario.language.load import PROGRAM
from raftsim.scenario.language.read_scenario import MACHINE_KEYS
from raftsim.scenario.language.yaml_output import Document, Step, read, verb_of
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.scenario.steps.run_context import Line

# The user's actions may contradict the scenario's claims, and its servers run in the protocol tier.
_NOT_SAVED: Final = frozenset({"name", "about", "paper", "violates", "always", "expect", "vary", "tier", "steps"})
# A scenario that starts with one of these doesn't interfere with the first election, so its winner can be fixed.
_WAIT_FOR_LEADER: Final = ("until", "put")


class WatchedScenario:
    """Adds a scenario's steps to `script` as they start. `head` and `comment` belong in the saved file."""

    def __init__(self, scenario: Scenario, seed: int, target: SimTarget) -> None:
        self._target = target
        is_program = scenario.file.endswith(PROGRAM)
        document = _resolved(read(scenario.text), scenario) if scenario.text and not is_program else {}
        self.head: Document = {key: value for key, value in document.items() if key not in _NOT_SAVED}
        for key in MACHINE_KEYS:  # The saved file may be in another directory.
            if key in self.head and isinstance(machine := getattr(scenario, key), NamedMachine):
                self.head[key] = absolute(machine.name)
        steps = [*_unrolled(document.get("steps", ()))]
        self.script = RecordedSteps([] if steps else [ONE_LEADER])
        self.comment: tuple[str, ...] = ()
        if steps:
            self.comment = (f"It includes the steps of {scenario.name}, which ran with -seed={seed}.",)
        elif is_program:
            self.comment = (f"These actions followed {scenario.file}, whose Python code can't be saved as steps.",)
        self._remaining = iter(steps)
        self._fixed_names = {"all", *(step["as"] for step in steps if "as" in step)}
        self._unpinned: Step | None = None
        self._first_leader = ""

    def start_step(self) -> None:
        self._unpinned = next(self._remaining, None)
        if self._unpinned is not None:
            self.script.add_scripted(self._unpinned, self._target.now())

    def observe(self, line: Line) -> None:
        """Name the server that a fault selected. Another seed could select a different one."""
        if line.role == LEADER and not self._first_leader:
            self._first_leader = self._target.leader() or ""
        step = self._unpinned
        if step is None or line.verb not in STEP_FAULTS or len(line.servers) != 1 or self.script.steps[-1:] != [step]:
            return
        self._unpinned = None
        selector, (server,) = step.get(line.verb), line.servers
        if isinstance(selector, str) and selector != server and selector not in self._fixed_names:
            leader = server if selector == "leader" else self._target.leader()
            self.script.pin_scripted({**step, line.verb: server}, leader)
            if self._first_leader and verb_of(self.script.steps[0]) in _WAIT_FOR_LEADER:
                self.head["cluster"] = {"leader": self._first_leader, **self.head.get("cluster", {})}

    def end(self) -> None:
        if self.script.steps != [ONE_LEADER]:
            self.script.end_scripted(self._target.now())


def _unrolled(steps: Iterable[Step]) -> Iterator[Step]:
    for step in steps:
        if verb_of(step) == "repeat":
            yield from [*_unrolled(step["steps"])] * step["repeat"]
        else:
            yield step


def _resolved(value: Any, scenario: Scenario) -> Any:
    """Replace each `$name` with the value that `vary` chose for this run."""
    if isinstance(value, dict):
        return {key: _resolved(item, scenario) for key, item in value.items()}
    if isinstance(value, list):
        return [_resolved(item, scenario) for item in value]
    if isinstance(value, str) and value.startswith("$") and value[1:] in scenario.varies:
        return read(scenario.varies[value[1:]])
    return value
