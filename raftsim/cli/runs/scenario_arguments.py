"""Arguments that `run`, `sweep`, `shrink` and others share: scenarios, seeds and `-mutant`."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from math import inf
from secrets import randbelow
from typing import TYPE_CHECKING, Any, Final

import click

from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.cli.arguments import shell_completion
from raftsim.cli.arguments.file_arguments import check_report_file, check_writable
from raftsim.cli.arguments.go_style_options import closest, option
from raftsim.cli.printing.run_output import PREFIX

if TYPE_CHECKING:
    from raftsim.scenario.model.scenario_model import Scenario
    from raftsim.scenario.steps.run_report import Report

MAX_SEED: Final = (1 << 63) - 1
LECTURE_SEED: Final = 5  # a class can tell the timers of the bundled lectures apart

mutant_option = option(
    "mutant",
    value="ID",
    default="",
    shell_complete=shell_completion.mutants,
    help="Plant this bug first; 'raftsim mutants' lists them.",
)
do_option = partial(option, "do", value="STEPS", multiple=True, callback=lambda _context, _option, do: "; ".join(do))
machine_option = option(
    "machine",
    value="NAME",
    default="",
    help="Test your own state machine, such as tickets.py:Tickets, in place of Nomad's variables.",
)


def program_of(on: str) -> str:
    """The path of the program that -on names, "" for raftsim itself. Raises Failure."""
    if on in ("", "raftsim"):
        return ""
    from raftsim.local_cluster.state_folder import ClusterError
    from raftsim.products import find_program

    with failing(ClusterError, "-on", code=BAD_INPUT):
        return find_program(on)


on_option = option(
    "on",
    value="PRODUCT",
    default="",
    callback=lambda _context, _option, on: program_of(on),
    help="Start the real servers of nomad, consul, vault or etcd: a program on the PATH, or its path.",
)


def check_machine(name: str) -> None:
    """Fail with wrong usage unless the value of -machine is empty or has the form of a machine's name."""
    from raftsim.agent.import_state_machine import is_machine_name

    if name and not is_machine_name(name):
        click.get_current_context().fail(f"-machine: expected file.py:Class or package.module:factory, got {name!r}")


def own_machine(name: str) -> dict[str, str]:
    """The settings with which all servers of a local cluster run this state machine. Raises Failure.

    The machine is imported once, so that a mistake is reported at once. The servers find it from any folder.
    """
    if not name:
        return {}
    from raftsim.agent import ConfigError
    from raftsim.agent.import_state_machine import absolute, import_state_machine
    from raftsim.local_cluster.cluster_spec import MACHINE

    check_machine(name)
    with failing(ConfigError, code=BAD_INPUT):
        import_state_machine(name)
    return {MACHINE: absolute(name)}


def check_clients_of(machine: str) -> None:
    """Import an own state machine, if one is named. Raises Failure if clients cannot use it."""
    from raftsim.agent import ConfigError
    from raftsim.agent.import_state_machine import NamedMachine

    if machine:
        with failing(ConfigError, code=BAD_INPUT):
            NamedMachine(machine).for_clients()


def check_mutant(id: str) -> None:
    """Fail with wrong usage unless the id is empty or in the catalogue."""
    if not id:
        return
    from raftsim.bughunt.mutants.catalogue import CATALOGUE

    if id not in CATALOGUE:
        guess = closest(id, list(CATALOGUE))
        end = f" (did you mean {guess}?)" if guess else "; 'raftsim mutants' lists them"
        click.get_current_context().fail(f"-mutant: there is no mutant {id!r}{end}")


def load_all(
    files: Sequence[str], *, live: bool, settings: Sequence[str] = (), machine: str = "", on: str = ""
) -> list[Scenario]:
    """The scenarios of `files`, which are paths, names or inline steps. Raises Failure with all problems found.

    `settings` such as `cluster.nodes=5` replace values of the files. `machine`, `on`: the values of these options.
    """
    from raftsim.scenario.language.problems import BadScenario
    from raftsim.scenario.language.simulated_only import only_simulated

    scenarios, problems = [], []
    for file in files:
        try:
            scenario = load_one(file, settings, machine)
        except BadScenario as bad:
            problems += bad.lines()
            continue
        if on:
            from raftsim.scenario.live.on_product import on_product, refusal

            scenario = on_product(scenario, on)
            if reason := refusal(scenario):
                problems.append(f"{scenario.file}: error: {reason}")
        scenarios.append(scenario)
        if live and (keys := only_simulated(scenario)):
            problems.append(
                f"{scenario.file}: error: {', '.join(keys)} cannot be done with -live, only in virtual time"
            )
    if problems:
        raise bad_input(problems, "nothing was run")
    return scenarios


def load_one(file: str, settings: Sequence[str] = (), machine: str = "") -> Scenario:
    """The scenario of one argument. Raises BadScenario, and Failure for an invalid setting."""
    from raftsim.cli.runs.inline_steps import scenario_of
    from raftsim.scenario.language.load import load, parse, with_machine
    from raftsim.scenario.language.problems import BadScenario
    from raftsim.scenario.library import find

    if file.startswith(PREFIX):
        scenario = scenario_of(file.removeprefix(PREFIX))
    else:
        path, name = find(file)
        scenario = replace(load(str(path)), file=name)
    if not (settings or machine):
        return scenario
    option = "-set" if settings else "-machine"
    if scenario.program is not None:
        raise Failure(f"{option}: {scenario.file} is a program; its HEAD says what {option} would", code=BAD_INPUT)
    from raftsim.agent.import_state_machine import relative_to
    from raftsim.scenario.language.read_scenario import folder_of

    if machine:
        settings = (*settings, f"machine={json.dumps(relative_to(folder_of(scenario.file), machine))}")
    try:
        return with_machine(parse(override(scenario.text, settings), scenario.file))
    except BadScenario as bad:
        raise BadScenario(f"{scenario.file} with {option}", bad.problems) from None


def text_from_here(text: str, file: str) -> str:
    """The text of the scenario `file`, whose own state machine is named from the working directory."""
    from raftsim.agent.import_state_machine import NamedMachine
    from raftsim.scenario.language.load import parse

    machine = parse(text, file).machine
    return override(text, [f"machine={json.dumps(machine.name)}"]) if isinstance(machine, NamedMachine) else text


def bad_input(problems: Iterable[str], end: str) -> Failure:
    """A failure that lists the problems, counts them, and ends with the consequence `end`."""
    lines = list(problems)
    return Failure("\n".join([*lines, f"{len(lines)} error{'s' * (len(lines) > 1)}, {end}"]), code=BAD_INPUT)


# Reads the options of `raftsim run`, and rejects combinations that make no sense.

MAX_SPEED: Final = 1000.0
_CLASHES: Final = (  # (option, option that excludes it, message)
    ("mutant", "live", "-mutant is of virtual time: no real server gets a bug planted"),
    ("trace", "live", "-trace is of virtual time: with -live nobody sees every event"),
    ("speed", "live", "-speed is of virtual time: real servers have their own"),
    ("trace", "many", "-trace takes one scenario at a time"),
    ("trace", "until", "-trace keeps whole runs, which -until does not leave"),
    ("as_json", "watch", "-json is for programs, which do not need -watch"),
    ("as_json", "speed", "-json is for programs, which do not need -speed"),
)


def is_lecture(scenario: Scenario) -> bool:
    from raftsim.scenario.steps.basic_actions import Caption

    return any(isinstance(step.action, Caption) for step in scenario.steps)


@dataclass(frozen=True, slots=True)
class RunOptions:
    """The options that all runs of one command share.

    `seed`: None draws a new one for each run, but the page of a lecture is always the same.
    `flags` are the options that a replay line repeats.
    """

    seed: int | None = None
    live: bool = False
    slack: float = 1.0
    until_s: float = inf
    mutant: str = ""
    trace: str | None = None
    report: str | None = None
    flags: str = ""
    digested: bool = True  # False: the digest is not shown, so only a trace computes it

    def draw_seed(self, scenario: Scenario) -> int:
        if self.seed is not None:
            return self.seed
        return LECTURE_SEED if self.report and is_lecture(scenario) else randbelow(1 << 32)

    def replay(self, report: Report) -> str:
        """The command line that repeats a run."""
        from raftsim.scenario.library import shell_word

        return f"raftsim run {shell_word(report.file)} -seed={report.seed}{self.flags}"


def run_options(given: Mapping[str, Any], *, many: bool) -> RunOptions:
    """Check the options, which are `given` by name. Fails with wrong usage."""
    fail = click.get_current_context().fail
    check_mutant(given["mutant"])
    check_machine(given["machine"])
    present = {name for name, value in {**given, "many": many}.items() if value not in (None, False, "", ())}
    for one, other, why in _CLASHES:
        if {one, other} <= present:
            fail(why)
    if given["report"] is not None:
        check_report_file(given["report"])
    if given["junit"]:
        check_writable("junit", given["junit"])
    if given["on"] and not given["live"]:
        fail("-on needs -live: virtual time has raftsim's own servers")
    if given["slack"] is not None and not given["live"]:
        fail("-slack needs -live: virtual time is never slow")
    flags = [
        " -live" * given["live"],
        f" -on={shlex.quote(given['on'])}" * bool(given["on"]),
        f" -mutant={given['mutant']}" * bool(given["mutant"]),
        f" -until={given['until']}" * bool(given["until"]),
        f" -machine={shlex.quote(given['machine'])}" * bool(given["machine"]),
        *(f" -set={shlex.quote(setting)}" for setting in given["set"]),
    ]
    return RunOptions(
        seed=given["seed"],
        live=given["live"],
        slack=given["slack"] or 1.0,
        until_s=inf if given["until"] is None else seconds_of("until", given["until"]),
        mutant=given["mutant"],
        trace=given["trace"],
        report=given["report"],
        digested=given["as_json"],
        flags="".join(flags),
    )


def speed_of(given: Mapping[str, Any]) -> float:
    """The value of -speed: seconds of virtual time in a real second, inf for no limit."""
    text = given["speed"]
    if text is None:
        return 1.0 if given["watch"] and not given["live"] else inf
    match = re.fullmatch(r"(\d{1,4}(?:\.\d{1,4})?)x?", text)
    speed = float(match[1]) if match else 0.0
    if not 0 < speed <= MAX_SPEED:
        click.get_current_context().fail(f"-speed: expected 1x, 0.5x, or up to {MAX_SPEED:g}x, got {text!r}")
    return speed


def seconds_of(option: str, text: str, most_s: float = inf) -> float:
    """The seconds of an option whose value is a duration. Fails with wrong usage."""
    from raftsim.agent.config_values import parse_duration

    try:
        seconds = parse_duration(text)
    except ValueError as error:
        click.get_current_context().fail(f"-{option}: {error}")
    if seconds <= 0:
        click.get_current_context().fail(f"-{option}: must be more than 0s, got {text}")
    if seconds > most_s:
        click.get_current_context().fail(f"-{option}: must be at most {most_s / 3600:g}h, got {text}")
    return seconds


# `-set key=value`: replaces values in the text of a scenario file.
#
# Traces, reports and worker processes get this text, so all of them see the same scenario. Lines keep their numbers:
# empty lines fill the place of a value that took several.


def override(text: str, settings: Sequence[str]) -> str:
    """The scenario `text` with the `settings`, such as `cluster.nodes=5`. Raises Failure for a malformed setting.

    The values themselves are checked when the new text is parsed.
    """
    from raftsim.scenario.language.problems import Mistake
    from raftsim.scenario.language.yaml_output import read

    for setting in settings:
        path, equals, value = setting.partition("=")
        keys = path.split(".")
        if not equals or not all(keys):
            raise Failure(f"-set: expected key=value, such as cluster.nodes=5, got {setting!r}", code=BAD_INPUT)
        with failing(Mistake, f"-set: {setting}", code=BAD_INPUT):
            data = read(value)
        text = _set(text, keys, data)
    return text


def _set(text: str, keys: Sequence[str], value: Any) -> str:
    from raftsim.scenario.language.yaml_output import flow, read
    from raftsim.scenario.language.yaml_parser import compose

    root = node = compose(text)
    for depth, key in enumerate(keys):
        below = _child(node, key)
        if below is None:
            for missing in reversed(keys[depth + 1 :]):
                value = {missing: value}
            if node is root:
                return f"{text.rstrip()}\n{flow(key)}: {flow(value)}\n"
            whole = " " * node.start_mark.column + text[node.start_mark.index : node.end_mark.index]
            old = read(whole)
            value = {**old, key: value} if isinstance(old, dict) else {key: value}
            break
        node = below
    start, end = node.start_mark.index, node.end_mark.index
    old_text = text[start:end]
    rest = old_text[len(old_text.rstrip()) :]
    lost = old_text.count("\n") - rest.count("\n")
    return text[:start] + flow(value) + "\n" * lost + rest + text[end:]


def _child(node: Any, key: str) -> Any:
    """The value of this key, or the element of this number, counted from 1; None if there is none."""
    if node.id == "mapping":
        return next((value for name, value in node.value if str(name.value) == key), None)
    if node.id == "sequence" and key.isascii() and key.isdigit() and 0 < int(key[:9]) <= len(node.value):
        return node.value[int(key[:9]) - 1]
    return None
