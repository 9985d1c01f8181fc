"""Parse a scenario from the command line, as in `raftsim run -do='crash leader; until leader one'`.

A step consists of a verb, a value, and optional keys, all written without YAML punctuation.

- A multi-word value is a mapping: `until leader one, committed 20` means `until: {leader: one, committed: 20}`.
- A value in brackets is parsed as YAML, just as it would be in a file.
- A value can be omitted if there is only one choice, as in `heal` or `until converged`.
- `add n6` starts a server and adds it as a non-voter, and `add n6 voter` adds it as a voter. `add n6 n7 zone eu` adds
  two servers to a zone.
- `stop n1 n2` means `stop: [n1, n2]`.
- The shorthand in `operator_shorthand.py` becomes the same shorthand as in a file.
- A line that starts with a verb starts a new step. Any other line continues the previous step.
"""

import shlex
from typing import Any, Final

from raftsim.base.input.registry import reader
from raftsim.base.quoting import quoted
from raftsim.scenario.language import INLINE_PREFIX
from raftsim.scenario.language.inline_syntax import parse_step, split, words_of
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.operator_shorthand import RESTARTS, UNSUPPORTED, WORDS, arguments_of, safe_hint
from raftsim.scenario.language.problems import BadScenario, FieldError, Problem
from raftsim.scenario.language.read_conditions import KEYS as CONDITION_KEYS
from raftsim.scenario.language.read_steps import ATTEMPT_VERBS, VERBS
from raftsim.scenario.language.synonyms import SYNONYMS
from raftsim.scenario.language.yaml_output import flow
from raftsim.scenario.model.scenario_model import Scenario

_WAIT: Final = "  - until: {leader: one}\n"
_HEAD: Final = f"name: one-line\nsteps:\n{_WAIT}"
_SEPARATORS: Final = ";\n"


@reader(BadScenario, example="crash leader as a; partition [[n1], [n2, n3]]; run 1s; until leader one within 5s")
def scenario_of(text: str, head: str = _HEAD, *, planned: bool = False) -> Scenario:
    """Parse inline steps into a scenario.

    The steps are appended to the scenario text in `head`. The default has a single step, which waits for a leader. Set
    `planned` if the steps are intended for a real cluster, so that hints never suggest a destructive step.

    Raises BadScenario with positions relative to `text`.
    """
    inline_steps = _split_steps(text)
    if not inline_steps:
        raise BadScenario("-do", [Problem(1, 1, "no steps specified")])
    parse(head if head.endswith(_WAIT) else head + _WAIT, "")  # An error in the head has no position in `text`.
    lines = []
    for column, step in inline_steps:
        try:
            lines.append(f"  - {flow(_as_in_file(step, planned=planned))}\n")
        except FieldError as step_error:
            raise BadScenario("-do", [_problem(text, column, step, step_error.problem.text)]) from None
    try:
        return parse(head + "".join(lines), INLINE_PREFIX + shlex.quote(text))
    except BadScenario as error:
        first_line = head.count("\n") + 1
        step_by_line = {first_line + count: place for count, place in enumerate(inline_steps)}
        problems = [
            _problem(text, *step_by_line.get(problem.line, (1, "")), problem.text) for problem in error.problems
        ]
        raise BadScenario("-do", problems) from None


def _as_in_file(step: str, *, planned: bool) -> dict[str, Any]:
    """Return the mapping that a file would have for `step`. Raises FieldError if it's invalid."""
    step = _without_synonym(step)
    verb, *values = words_of(step) or [""]
    if planned and verb not in {"add", *WORDS, *VERBS}:
        raise FieldError(Problem(1, 1, f"unknown step {quoted(verb)}{safe_hint(verb, VERBS)}"))
    if verb in VERBS or verb not in WORDS:
        return parse_step(step)
    if _has_multiple_steps(step):
        raise FieldError(Problem(1, 1, ""))
    if verb in UNSUPPORTED or verb in RESTARTS:
        return {verb: _servers(values)}
    try:
        _, arguments = arguments_of([verb, *values])
    except ValueError as error:
        raise FieldError(Problem(1, 1, str(error))) from None
    if verb == "wait":
        return parse_step(f"run {arguments['TIME']}")
    zone = {"zone": arguments["ZONE"]} if "ZONE" in arguments else {}
    return {verb: _servers([arguments["OLD"]]), "with": arguments["NEW"], **zone}


def _servers(words: list[str]) -> Any:
    """Parse selectors as a regular step would. `resume` has no options that a word could be taken for."""
    return parse_step(" ".join(["resume", *words]))["resume"] if words else ""


def _without_synonym(step: str) -> str:
    """Return `step` with a verb such as `kill` replaced by the verb that it stands for."""
    verb, *values = words_of(step) or [""]
    is_condition = verb == "wait" and bool(values) and values[0] in CONDITION_KEYS
    if is_condition:
        return step.replace(verb, "until", 1)
    return step.replace(verb, SYNONYMS[verb], 1) if verb in SYNONYMS and verb not in WORDS else step


def _split_steps(text: str) -> list[tuple[int, str]]:
    """Split `text` into steps, and return each step with its starting column."""
    steps: list[tuple[int, str]] = []
    for column, part in split(text, _SEPARATORS):
        start = column - 1 - (len(part) - len(part.lstrip()))
        if steps and text[start - 1] == "\n" and _continues(steps[-1][1], part):
            steps[-1] = steps[-1][0], f"{steps[-1][1]}\n{part}"
        else:
            steps.append((column, part))
    return [(column, step) for column, step in steps if step.strip()]


def _continues(step: str, line: str) -> bool:
    """Return whether `line` continues `step`.

    A line starts a new step only if it begins with a verb that isn't also one of the current step's keys.
    """
    step_words = words_of(_without_synonym(step))
    if not step_words:
        return False
    line_words = words_of(_without_synonym(line))
    return not line_words or line_words[0] not in _other_verbs(step_words[0])


def _problem(text: str, column: int, step: str, message: str) -> Problem:
    """Build a Problem for the step that starts at `column` of `text`."""
    if _has_multiple_steps(step):
        message = "use ';' to separate steps, as in 'stop n2; start n2'"
    before = text[: column - 1]
    return Problem(before.count("\n") + 1, column - 1 - before.rfind("\n"), message)


def _has_multiple_steps(text: str) -> bool:
    """Return whether a step that takes servers contains a second verb, as in `stop n2, start n2`."""
    words = words_of(_without_synonym(text))
    if not words:
        return False
    verb, *values = words
    on_servers = verb == "add" or verb in WORDS or (verb in VERBS and VERBS[verb].names_servers)
    return on_servers and not _other_verbs(verb).isdisjoint(values)


def _other_verbs(verb: str) -> set[str]:
    """Return the verbs that would start a new step after `verb`, which excludes any that are also its keys."""
    # Commands written for earlier releases may use the newer verbs as names.
    verbs = {"add", *WORDS, *VERBS} - {*ATTEMPT_VERBS, "deploy"}
    return verbs.difference(VERBS[verb].keys if verb in VERBS else ())
