"""Loads a scenario from a file or a string, and reports all errors in it."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path

from raftsim.agent import ConfigError
from raftsim.agent.formats.yaml_errors import misread_word
from raftsim.agent.import_state_machine import NamedMachine
from raftsim.base.text_files import decode_text, with_plain_line_ends
from raftsim.scenario.language.problems import BadScenario, Mistake, Problem
from raftsim.scenario.language.python_scenario import program
from raftsim.scenario.language.read_scenario import read_scenario
from raftsim.scenario.language.vary import Choice, draw_values, extremes, filled_in, read_choices
from raftsim.scenario.language.yaml_fields import Field, Notes
from raftsim.scenario.language.yaml_parser import compose
from raftsim.scenario.model.scenario_model import Scenario

PROGRAM = ".py"
MACHINE = "machine"
MAX_BYTES = 256 << 10


def load(file: str) -> Scenario:
    """Read a scenario. Raises BadScenario if the file cannot be read or has a mistake."""
    return with_machine(parse(text_of(file), file))


def with_machine(scenario: Scenario) -> Scenario:
    """The same scenario. Imports its own state machine, which `parse` does not do. Raises BadScenario if that fails."""
    if isinstance(scenario.machine, NamedMachine):
        try:
            scenario.machine.for_clients()
        except ConfigError as error:
            lines = scenario.text.splitlines()
            line = next((number for number, line in enumerate(lines, 1) if line.startswith(f"{MACHINE}:")), 1)
            raise BadScenario(scenario.file, [Problem(line, 1, str(error))]) from None
    return scenario


def text_of(file: str) -> str:
    """The text of a file. Raises BadScenario if it cannot be read."""
    try:
        if os.stat(file).st_size > MAX_BYTES:
            raise BadScenario(file, [Problem(1, 1, f"larger than {MAX_BYTES >> 10} KiB")])
        return with_plain_line_ends(decode_text(Path(file).read_bytes()))
    except UnicodeDecodeError as error:
        raise BadScenario(file, [Problem(1, 1, f"not UTF-8 text: {error.reason} at byte {error.start}")]) from None
    except OSError as error:
        raise BadScenario(file, [Problem(1, 1, f"cannot be read: {error.strerror}")]) from None


def parse(text: str, file: str, seed: int | None = None) -> Scenario:
    """The scenario in `text`. Raises BadScenario.

    `file` is for messages; a name that ends in `.py` means a Python scenario. `seed` draws the values of `vary`;
    without a seed, the file is checked with every extreme value.
    """
    if file.endswith(PROGRAM):
        return program(text, file)
    noted = Notes()
    root = None
    try:
        root = _document(text, noted)
        choices = _choices(root)
        scenario = read_scenario(root, file, text) if choices is None else _varied(root, choices, file, text, seed)
    except Mistake as mistake:
        raise BadScenario(file, _first_ones([*_misread(root), *noted, mistake.problem])) from None
    if noted:
        raise BadScenario(file, _first_ones([*_misread(root), *noted]))
    return scenario


def drawn(scenario: Scenario, seed: int) -> Scenario:
    """The scenario with the values that this seed draws for `vary`."""
    return parse(scenario.text, scenario.file, seed) if scenario.varies else scenario


def _misread(root: Field | None) -> Iterator[Problem]:
    """A word that a special space or a typographic quote has spoiled. Without another mistake it is a text."""
    if root is not None and (misread := misread_word(root.node)):
        mark, name = misread
        yield Problem(mark.line + 1, mark.column + 1, name)


def _first_ones(problems: Iterable[Problem]) -> list[Problem]:
    """The first problem at each place. Others follow from it: an unknown `$name` is no duration either."""
    first: dict[tuple[int, int], Problem] = {}
    for problem in problems:
        first.setdefault((problem.line, problem.column), problem)
    return [*first.values()]


def _document(text: str, noted: Notes) -> Field:
    """The root of the one YAML document in `text`. Raises Mistake."""
    root = compose(text)
    if root is None:
        raise Mistake(Problem(1, 1, "the file is empty"))
    return Field(root, noted)


def _choices(root: Field) -> dict[str, Choice] | None:
    """The choices under `vary`, None without that key."""
    entries = root.node.value if root.is_mapping else ()
    vary = next((value for key, value in entries if key.value == "vary"), None)
    return None if vary is None else read_choices(Field(vary, root.noted))


def _varied(root: Field, choices: dict[str, Choice], file: str, text: str, seed: int | None) -> Scenario:
    if seed is None:
        first, *_ = [read_scenario(filled_in(root, values), file, text) for values in extremes(choices)]
        return replace(first, varies=dict.fromkeys(choices, ""))
    values = draw_values(choices, seed)
    shown = {name: Field(node, root.noted).render() for name, node in values.items()}
    return replace(read_scenario(filled_in(root, values), file, text), varies=shown)
