"""Loads a scenario from a file, reports all mistakes in it, and finds what needs simulated servers."""

from __future__ import annotations

import os
import re
import traceback
from collections.abc import Callable, Iterable, Iterator, Mapping
from copy import copy
from dataclasses import dataclass, replace
from inspect import isasyncgenfunction, iscoroutinefunction, isgeneratorfunction
from itertools import chain
from pathlib import Path
from random import Random
from typing import Any, Final

from raftsim.agent import ConfigError
from raftsim.agent.file_formats import misread_word
from raftsim.agent.import_state_machine import NamedMachine
from raftsim.base.text_files import decode_text, with_plain_line_ends
from raftsim.scenario.language.bound_names import NAME
from raftsim.scenario.language.read_scenario import CHOICE_KEYS, headed, read_scenario
from raftsim.scenario.language.yaml_fields import BadScenario, Field, Mistake, Notes, Problem, compose, did_you_mean
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.selectors import ALL
from raftsim.scenario.steps.actions import Check
from raftsim.scenario.steps.fault_actions import Disk, Hold
from raftsim.scenario.steps.final_checks import Watched
from raftsim.scenario.steps.operator_actions import Join

# Draws the values under `vary` for each seed, and puts them in place of `$name`.
#
# A file is checked with every extreme value, one name after the other, so that no seed finds a mistake in it.

MAX_NAMES: Final = 16
MAX_OPTIONS: Final = 16
USE: Final = re.compile(r"\$([A-Za-z0-9_-]+)")
AMOUNT: Final = re.compile(r"(\d{1,12}(?:\.\d{1,9})?)([a-z%]*)")
FIXED: Final = ("vary", "nodes")  # the set of servers is the same for every seed

Values = Mapping[str, Any]  # name -> YAML node


@dataclass(frozen=True, slots=True)
class Choice:
    """`extremes`: the values with which a file is checked."""

    extremes: tuple[Any, ...]
    draw: Callable[[Random], Any]


def read_choices(field: Field) -> dict[str, Choice]:
    """`{loss: {uniform: [0, 5%]}, size: {choose: [1, 64]}, chaos: {subset: [crash, pause], at_least: 1}}`."""
    pairs = field.pairs("'vary'", "{loss: {uniform: [0, 5%]}}")
    if len(pairs) > MAX_NAMES:
        raise field.problem(f"at most {MAX_NAMES} names can vary, got {len(pairs)}")
    choices = {}
    for name, value in pairs:
        if not NAME.fullmatch(name.word):
            raise name.problem(f"a name is made of a-z, 0-9, '-' and '_' and begins with a letter, got {name.show()}")
        choices[name.word] = _choice(value)
    return choices


def _choice(field: Field) -> Choice:
    block = field.block("a value that varies", CHOICE_KEYS)
    kinds = [key for key in ("uniform", "choose", "subset") if key in block]
    if len(kinds) != 1:
        raise field.problem(f"expected 'uniform', 'choose' or 'subset', got {field.show()}")
    value = block.entries[kinds[0]][1]
    options = list(value.items(f"'{kinds[0]}'"))
    if not 0 < len(options) <= MAX_OPTIONS:
        raise value.problem(f"expected 1 to {MAX_OPTIONS} values, got {len(options)}")
    if kinds[0] == "uniform":
        return _uniform(value, options)
    nodes = [option.node for option in options]
    if kinds[0] == "choose":
        return Choice(tuple(nodes), lambda rng: rng.choice(nodes))
    least = block.get("at_least", lambda each: each.integer(0, len(nodes)), 1)
    return Choice((value.node,), lambda rng: _subset(value.node, rng, least))


def _subset(node: Any, rng: Random, least: int) -> Any:
    """A random number of the items, at least `least`, in their order."""
    count = rng.randint(least, len(node.value))
    chosen = set(rng.sample(range(len(node.value)), count))
    return _with(node, [item for place, item in enumerate(node.value) if place in chosen])


def _uniform(field: Field, ends: list[Field]) -> Choice:
    """A random amount between two amounts of the same unit. Whole numbers stay whole."""
    amounts = [AMOUNT.fullmatch(end.word) for end in ends]
    low, high = amounts if len(amounts) == 2 else (None, None)
    if low is None or high is None or (low[2] != high[2] and float(low[1]) and float(high[1])):
        raise field.problem(f"expected two amounts of one unit, such as [1ms, 5ms], got {field.show()}")
    least, most, unit = float(low[1]), float(high[1]), high[2] or low[2]
    if least > most:
        raise field.problem(f"the first must not be more than the second, got {field.show()}")
    whole = not unit and all(end.is_integer for end in ends)

    def draw(rng: Random) -> Any:
        amount = str(rng.randint(int(least), int(most))) if whole else f"{rng.uniform(least, most):.6f}"
        return _with(ends[1].node, amount + unit)

    return Choice((ends[0].node, ends[1].node), draw)


def extremes(choices: Mapping[str, Choice]) -> Iterator[Values]:
    """The first values of all names; then, for each name, every other extreme value."""
    first = {name: choice.extremes[0] for name, choice in choices.items()}
    yield first
    for name, choice in choices.items():
        yield from ({**first, name: other} for other in choice.extremes[1:])


def draw_values(choices: Mapping[str, Choice], seed: int) -> Values:
    return {name: choice.draw(Random(f"{seed}/vary/{name}")) for name, choice in choices.items()}


def filled_in(root: Field, values: Values) -> Field:
    """The document with values in place of `$name`. An unknown name is noted as a problem, and stays."""
    return Field(_filled(root.node, values, root, fixed=False), root.noted)


def _filled(node: Any, values: Values, root: Field, *, fixed: bool) -> Any:
    if node.id == "mapping":
        pairs = [(key, _filled(value, values, root, fixed=fixed or key.value in FIXED)) for key, value in node.value]
        return _with(node, pairs)
    if node.id == "sequence":
        return _with(node, [_filled(item, values, root, fixed=fixed) for item in node.value])
    use = USE.fullmatch(str(node.value))
    if use is None:
        return node
    field = Field(node, root.noted)
    if fixed or use[1] not in values:
        unknown = f"'vary' has no {use[1]!r}{did_you_mean(use[1], values)}"
        root.noted.append(field.problem("who the servers are does not vary" if fixed else unknown).problem)
        return node
    value = copy(values[use[1]])
    value.start_mark = node.start_mark  # mistakes are reported at the place of `$name`
    return value


def _with(node: Any, value: Any) -> Any:
    changed = copy(node)
    changed.value = value
    return changed


# Reads Python scenarios: files with a function `scenario(c)`, for scenarios that need loops.
#
# The function gets a `Cluster`. The dictionary `HEAD` has the keys that a YAML file has above its steps. The docstring
# of the file describes the scenario.


def program(text: str, file: str) -> Scenario:
    """The scenario in a Python file, which is executed for that. Raises BadScenario."""
    module: dict[str, Any] = {"__name__": Path(file).stem, "__file__": file}
    try:
        exec(compile(text, file, "exec"), module)
    except SyntaxError as error:
        raise BadScenario(file, [Problem(error.lineno or 1, error.offset or 1, f"not Python: {error.msg}")]) from None
    except (Exception, SystemExit) as error:  # noqa: BLE001 - whatever a program does
        raise BadScenario(file, [Problem(line_in(file, error), 1, error_text(error))]) from None
    play, head = module.get("scenario"), module.get("HEAD", {})
    if not callable(play):
        raise BadScenario(file, [Problem(1, 1, "a program needs a function 'scenario', which is given the cluster")])
    if isgeneratorfunction(play) or iscoroutinefunction(play) or isasyncgenfunction(play):
        problem = "'scenario' must be a function without 'async' and 'yield', or its steps are not taken"
        raise BadScenario(file, [Problem(play.__code__.co_firstlineno, 1, problem)])
    if not isinstance(head, dict):
        raise BadScenario(file, [Problem(1, 1, "'HEAD' must be a dictionary, such as {'cluster': {'nodes': 5}}")])
    about = " ".join((module.get("__doc__") or "").split())
    return headed({"name": Path(file).stem.replace("_", "-"), "about": about, **head}, file, text, play)


def error_text(error: BaseException) -> str:
    """The message for an exception in a Python scenario, without its place."""
    return error.told() if isinstance(error, BadScenario) else f"{type(error).__name__}: {error}"


def line_in(file: str, error: BaseException) -> int:
    """The last line of `file` in the traceback of this exception."""
    frames = traceback.extract_tb(error.__traceback__)
    return next((frame.lineno or 1 for frame in reversed(frames) if frame.filename == file), 1)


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
    noted, root = Notes(), None
    try:
        root = _document(text, noted)
        scenario = (
            read_scenario(root, file, text)
            if (choices := _choices(root)) is None
            else _varied(root, choices, file, text, seed)
        )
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


# Finds what a scenario asks for that only a simulated cluster can do.

NOT_LIVE: Final = ("cut_power", "lie", "misdirect")  # faults of simulated disks only


def only_simulated(scenario: Scenario) -> list[str]:
    """The keys of the scenario that real servers do not support."""
    keys = [f"disks.{key}" for key in scenario.disks.given if key == "save"]
    if not scenario.cluster.settings.stickiness:
        keys.append("settings.stickiness")  # then milliseconds decide elections, and no real machine is that exact
    if scenario.cluster.acl:
        keys.append("cluster.acl")
    for step in scenario.steps:
        action = step.action
        if isinstance(action, Disk) and action.fault in NOT_LIVE:
            keys.append(f"disk: {action.fault}")
        if isinstance(action, Join) and action.raft_protocol is not None:
            keys.append("join: raft_protocol")
        # Each server counts the messages that it holds; there is no common count.
        if isinstance(action, Hold) and action.limit is not None and (not action.dst or action.dst[0] is ALL):
            keys.append("hold: a limit without one server in 'to'")
    checks = [step.action.conditions for step in scenario.steps if isinstance(step.action, Check)]
    for condition in chain(scenario.expect, *checks):
        keys += [
            f"invariant: {final_check.invariant}"
            for final_check in condition.final_checks
            if isinstance(final_check, Watched)
        ]
    return list(dict.fromkeys(keys))
