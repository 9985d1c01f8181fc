"""Record a Python program's calls as a scenario file that replays the same run."""

from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import Any

from raftsim.agent import ConfigError
from raftsim.agent.import_state_machine import name_of, relative_to
from raftsim.scenario.language import python_values
from raftsim.scenario.language.load import MAX_BYTES, parse
from raftsim.scenario.language.problems import FieldError
from raftsim.scenario.language.read_scenario import MACHINE_KEYS, read_scenario
from raftsim.scenario.language.read_steps import MAX_STEPS
from raftsim.scenario.language.yaml_fields import Notes
from raftsim.scenario.language.yaml_output import Step, write


class Recording:
    """The steps that a program has run. `head` has the keys that precede the steps, and `machine` may be a class."""

    def __init__(self, head: Mapping[str, Any]) -> None:
        self._head = head
        self._steps: list[Callable[[], Step]] = []
        self._replayable = MAX_STEPS  # how many steps a replay would run

    def add(self, step: Callable[[], Step], *, failed: bool = False) -> None:
        """Record a step. It's only converted to plain data if the recording is saved."""
        if len(self._steps) <= MAX_STEPS:
            self._steps.append(step)
        if failed:
            self._replayable = min(self._replayable, len(self._steps))

    def allow_faults_without_effect(self) -> None:
        """Let the saved scenario pass even if a fault has no effect, as random faults often do."""
        self._head = {**self._head, "require_effects": False}

    def text(self, directory: Path, comment: Iterable[str]) -> str:
        """Return the text of a scenario file in `directory`. Raises ValueError if a file can't express the run."""
        if not 0 < len(self._steps) <= MAX_STEPS:
            raise ValueError(f"a scenario must have 1 to {MAX_STEPS} steps")
        if len(self._steps) > self._replayable:
            raise ValueError(
                f"the program continued after step {self._replayable} failed, but a replay would stop there"
            )
        head = dict(self._head)
        try:
            head |= {key: relative_to(directory, name_of(head[key])) for key in MACHINE_KEYS if key in head}
            steps = [_spelled_out(step()) for step in self._steps]
        except (ConfigError, FieldError, OverflowError, TypeError) as error:
            raise ValueError(str(error)) from None
        root = python_values.field_of(head, Notes())
        read_scenario(root, "", "", lambda _: None)  # adds units to the durations
        text = write({**root.plain(), "steps": steps}, comment)
        if len(text.encode()) > MAX_BYTES:
            raise ValueError(f"a scenario can't be larger than {MAX_BYTES >> 10} KiB")
        parse(text, "")  # Requests aren't validated when they're sent.
        return text


def _spelled_out(step: Step) -> Step:
    """Make a partition keep its groups even if someone replaces the header, which names the file's format."""
    is_implicit = isinstance(step.get("partition"), list) and "unlisted" not in step
    return {**step, "unlisted": "together"} if is_implicit else step
