"""Load a scenario from a file or a string, and report all of its errors."""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace

from raftsim.agent import ConfigError
from raftsim.agent.formats.yaml_errors import misread_word
from raftsim.agent.import_state_machine import NamedMachine
from raftsim.base.input import LimitExceeded
from raftsim.base.input.registry import reader
from raftsim.base.input.size import read_file
from raftsim.base.text_files import decode_text, normalize_newlines
from raftsim.scenario.language.problems import BadScenario, FieldError, Problem
from raftsim.scenario.language.python_scenario import program
from raftsim.scenario.language.read_scenario import may_affect, read_scenario
from raftsim.scenario.language.read_steps import ATTEMPT_VERBS
from raftsim.scenario.language.standard_verbs import standardize_verbs
from raftsim.scenario.language.swarm_plans import is_swarm_plan
from raftsim.scenario.language.vary import Choice, check_expansion, draw_values, extremes, read_choices, substitute
from raftsim.scenario.language.yaml_fields import Field, Notes
from raftsim.scenario.language.yaml_parser import compose
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.steps.attempts import AttemptRequest
from raftsim.scenario.steps.basic_actions import Get, Put
from raftsim.scenario.steps.scenario_parts import all_conditions
from raftsim.server.requests import Command, Query
from raftsim.sim.version_pair import require_adapter

PROGRAM = ".py"
MACHINE = "machine"
MAX_BYTES = 256 << 10
_PLACEHOLDER_STEPS = "steps: [{run: 1s}]"


def load(file: str) -> Scenario:
    """Load a scenario file. Raises BadScenario if the file can't be read or contains an error."""
    return with_machine(parse(text_of(file), file))


def with_machine(scenario: Scenario) -> Scenario:
    """Import the scenario's custom state machine, if it has one, and return the scenario.

    `parse` doesn't do this import. Raises BadScenario if the import fails.
    """
    if isinstance(scenario.machine, NamedMachine):
        try:
            if _sends_only_its_own_requests(scenario):
                scenario.machine()
            else:
                scenario.machine.check_for_clients()
        except ConfigError as error:
            raise _bad_key(scenario, MACHINE, error) from None
    if scenario.previous_machine is not None:
        try:
            require_adapter(scenario.previous_machine())
            require_adapter(scenario.machine())
        except (ConfigError, TypeError) as error:
            raise _bad_key(scenario, "previous_machine", error) from None
    return scenario


def _bad_key(scenario: Scenario, key: str, error: Exception) -> BadScenario:
    lines = scenario.text.splitlines()
    line = next((number for number, line in enumerate(lines, 1) if line.startswith(f"{key}:")), 1)
    return BadScenario(scenario.file, [Problem(line, 1, str(error))])


def _sends_only_its_own_requests(scenario: Scenario) -> bool:
    """Return whether a scenario spells out its requests, so that its state machine needs no sample requests."""
    actions = [step.action for step in scenario.steps]
    if scenario.clients or any(isinstance(action, Put | Get) for action in actions):
        return False
    if any(condition.final_checks for condition in all_conditions(scenario)):
        return False
    requests = [action.request for action in actions if isinstance(action, AttemptRequest)]
    has_attempts = any(step.verb in ATTEMPT_VERBS for step in scenario.steps)
    return has_attempts and all(isinstance(request, Command | Query) for request in requests)


@reader(BadScenario, example="name: a", filename="a.yaml")
def text_of(file: str) -> str:
    """Return the contents of a file. Raises BadScenario if it can't be read."""
    try:
        return normalize_newlines(decode_text(read_file(file, MAX_BYTES)))
    except LimitExceeded as error:
        raise BadScenario(file, [Problem.without_position(str(error))]) from None
    except UnicodeDecodeError as error:
        raise BadScenario(file, [_encoding_problem(error)]) from None
    except OSError as error:
        raise BadScenario(file, [Problem.without_position(f"can't read the file: {error.strerror}")]) from None


def _encoding_problem(error: UnicodeDecodeError) -> Problem:
    valid_text = error.object[: error.start].decode()
    return Problem.after(valid_text, f"invalid UTF-8: {error.reason}. Save the file as UTF-8")


@reader(
    BadScenario,
    example="name: a\ncluster: {nodes: 3}\nvary: {t: {uniform: [1s, 2s]}}\nsteps: [{crash: n1, as: b}, {run: $t}]",
    file="a.yaml",
)
def parse(text: str, file: str, seed: int | None = None, *, only: Collection[str] | None = None) -> Scenario:
    """Parse `text` as a scenario. Raises BadScenario if it contains errors.

    `file` is used in error messages, and a `.py` suffix marks a Python scenario. `seed` determines the `vary` values.
    Without a seed, the scenario is validated against every extreme value. With `only`, the other sections are skipped,
    and a placeholder replaces the steps. A key that looks misspelled or misplaced is still an error.
    """
    if file.endswith(PROGRAM):
        return program(text, file)
    if is_swarm_plan(text):
        problem = Problem(1, 1, "this is a swarm plan, which only works with raftsim run, sweep, shrink, and check")
        raise BadScenario(file, [problem])
    problems = Notes()
    root = None
    try:
        root = _document(text, problems, only)
        choices = _choices(root)
        scenario = (
            read_scenario(root, file, text) if choices is None else _read_with_vary(root, choices, file, text, seed)
        )
    except FieldError as mistake:
        raise BadScenario(file, _first_per_position([*_lookalike_problems(root), *problems, mistake.problem])) from None
    if problems:
        raise BadScenario(file, _first_per_position([*_lookalike_problems(root), *problems]))
    return scenario


def resolve_vary(scenario: Scenario, seed: int) -> Scenario:
    """Return the scenario with its `vary` values chosen for this seed."""
    return parse(scenario.text, scenario.file, seed) if scenario.varies else scenario


def vary_choices(scenario: Scenario) -> dict[str, Choice]:
    """Return the entries in the scenario's `vary` section."""
    return (_choices(_document(scenario.text, Notes(), None)) or {}) if scenario.varies else {}


def _lookalike_problems(root: Field | None) -> Iterator[Problem]:
    """Yield a problem if a word contains an unusual space character or a typographic quote.

    This is only reported along with another error. Otherwise, the word is treated as an ordinary string.
    """
    if root is not None and (misread := misread_word(root.node)):
        mark, name = misread
        yield Problem(mark.line + 1, mark.column + 1, name)


def _first_per_position(problems: Iterable[Problem]) -> list[Problem]:
    """Keep only the first problem at each position.

    The rest are consequences of the first. For example, an unknown `$name` also isn't a valid duration.
    """
    first: dict[tuple[int, int], Problem] = {}
    for problem in problems:
        first.setdefault((problem.line, problem.column), problem)
    return [*first.values()]


def _document(text: str, problems: Notes, only: Collection[str] | None) -> Field:
    """Return the root of the single YAML document in `text`. Raises FieldError if it's empty or malformed."""
    root = compose(text)
    if root is None:
        raise FieldError(Problem(1, 1, "the file is empty"))
    document = Field(root, problems)
    if only is not None and document.is_mapping:
        kept = [(key, value) for key, value in root.value if may_affect(Field(key, problems).word, only)]
        root.value = [*kept, *compose(_PLACEHOLDER_STEPS).value]
    standardize_verbs(document, text)
    return document


def _choices(root: Field) -> dict[str, Choice] | None:
    """Return the choices in the `vary` section, or None if there is no such section."""
    entries = root.node.value if root.is_mapping else ()
    vary = next((value for key, value in entries if key.value == "vary"), None)
    return None if vary is None else read_choices(Field(vary, root.problems))


def _read_with_vary(root: Field, choices: dict[str, Choice], file: str, text: str, seed: int | None) -> Scenario:
    check_expansion(root, choices)
    if seed is None:
        first, *_ = [read_scenario(substitute(root, values), file, text) for values in extremes(choices)]
        return replace(first, varies=dict.fromkeys(choices, ""))
    values = draw_values(choices, seed)
    rendered = {name: Field(node, root.problems).render() for name, node in values.items()}
    return replace(read_scenario(substitute(root, values), file, text), varies=rendered)
