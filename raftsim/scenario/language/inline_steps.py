"""Parse a scenario from the command line, as in `raftsim run -do='crash leader; until leader one'`.

A step consists of a verb, a value, and optional keys, all written without YAML punctuation.

- A multi-word value is a mapping: `until leader one, committed 20` means `until: {leader: one, committed: 20}`.
- A value in brackets is parsed as YAML, just as it would be in a file.
- A value can be omitted if there is only one choice, as in `heal` or `until converged`.
- `add n6` starts a server and adds it as a non-voter, and `add n6 voter` adds it as a voter. `add n6 n7 zone eu` adds
  two servers to a zone.
- `stop n1 n2` means `stop: [n1, n2]`.
- The shorthand in `operator_shorthand.py` expands to multiple steps.
- A line that starts with a verb starts a new step. Any other line continues the previous step.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from typing import Any, Final

from raftsim.scenario.language.load import parse
from raftsim.scenario.language.operator_shorthand import WORDS, Translator, safe_hint
from raftsim.scenario.language.problems import BadScenario, FieldError, Problem
from raftsim.scenario.language.read_steps import VERBS
from raftsim.scenario.language.yaml_fields import Field, Notes
from raftsim.scenario.language.yaml_output import flow
from raftsim.scenario.language.yaml_parser import compose
from raftsim.scenario.model.scenario_model import Scenario

# The name of an inline scenario starts with this prefix, which makes the name a valid `raftsim run` option.
PREFIX: Final = "-do="
_WAIT: Final = "  - until: {leader: one}\n"
_HEAD: Final = f"name: one-line\nsteps:\n{_WAIT}"
_BRACKETS: Final = {"[": 1, "{": 1, "]": -1, "}": -1}
# Matches either a quoted string that follows a space or punctuation, or a single character.
_TOKEN: Final = re.compile(r"""(?<![^\s\[{,:])(?:"(?:[^"\\]|\\.)*"|'(?:[^']|'')*')|.""", re.DOTALL)
_YAML: Final = (*_BRACKETS, '"', "'")  # a value that starts with one of these is parsed as YAML
_SPACES: Final = " \t\r\n"
_SEPARATORS: Final = ";\n"


def scenario_of(text: str, head: str = _HEAD, *, planned: bool = False) -> Scenario:
    """Parse inline steps into a scenario.

    The steps are appended to the scenario text in `head`. The default has a single step, which waits for a leader. Set
    `planned` if the steps are intended for a real cluster, so that hints never suggest a destructive step.

    Raises BadScenario with positions relative to `text`.
    """
    inline_steps = _split_steps(text)
    if not inline_steps:
        raise BadScenario("-do", [Problem(1, 1, "no steps specified")])
    cluster = parse(head if head.endswith(_WAIT) else head + _WAIT, "").cluster
    translator = Translator(cluster.names, cluster.down, cluster.zone_of)
    lines = []
    steps = []
    for column, step in inline_steps:
        try:
            for translated in _expand(step, translator, planned=planned):
                lines.append(f"  - {flow(_step(translated))}\n")
                steps.append((column, step))
        except FieldError as step_error:
            raise BadScenario("-do", [_problem(text, column, step, step_error.problem.text)]) from None
    try:
        return parse(head + "".join(lines), PREFIX + shlex.quote(text))
    except BadScenario as error:
        first_line = head.count("\n") + 1
        step_by_line = {first_line + count: place for count, place in enumerate(steps)}
        problems = [
            _problem(text, *step_by_line.get(problem.line, (1, "")), problem.text) for problem in error.problems
        ]
        raise BadScenario("-do", problems) from None


def _expand(step: str, translator: Translator, *, planned: bool) -> list[str]:
    """Expand `step` if it is shorthand, or return it unchanged. Raises Mistake if it's invalid."""
    words = _words(step)
    verb = words[0] if words else ""
    if planned and verb not in {"add", *WORDS, *VERBS}:
        raise FieldError(Problem(1, 1, f"unknown step {verb!r}{safe_hint(verb, VERBS)}"))
    if not words or (verb in VERBS and not planned):
        return [step]  # `restart` stops a running server only in plans.
    if verb in WORDS and _has_multiple_steps(step):
        raise FieldError(Problem(1, 1, ""))
    try:
        return translator.steps(words, VERBS[verb].keys if verb in VERBS else ()) or [step]
    except ValueError as error:
        raise FieldError(Problem(1, 1, str(error))) from None


def _split_steps(text: str) -> list[tuple[int, str]]:
    """Split `text` into steps, and return each step with its starting column."""
    steps: list[tuple[int, str]] = []
    for column, part in _split(text, _SEPARATORS):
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
    step_words = _words(step)
    if not step_words:
        return False
    line_words = _words(line)
    return not line_words or line_words[0] not in _other_verbs(step_words[0])


def _problem(text: str, column: int, step: str, message: str) -> Problem:
    """Build a Problem for the step that starts at `column` of `text`."""
    if _has_multiple_steps(step):
        message = "use ';' to separate steps, as in 'stop n2; start n2'"
    before = text[: column - 1]
    return Problem(before.count("\n") + 1, column - 1 - before.rfind("\n"), message)


def _has_multiple_steps(text: str) -> bool:
    """Return whether a step that takes servers contains a second verb, as in `stop n2, start n2`."""
    words = _words(text)
    if not words:
        return False
    verb, *values = words
    on_servers = verb == "add" or verb in WORDS or (verb in VERBS and VERBS[verb].names_servers)
    return on_servers and not _other_verbs(verb).isdisjoint(values)


def _other_verbs(verb: str) -> set[str]:
    """Return the verbs that would start a new step after `verb`, which excludes any that are also its keys."""
    return {"add", *WORDS, *VERBS}.difference(VERBS[verb].keys if verb in VERBS else ())


def _step(text: str) -> dict[str, Any]:
    """Convert an inline step to the mapping that a scenario file would contain.

    Raises Mistake for a number that JSON can't represent, and for `add` without a server.
    """
    verb, *words = [word for _, word in _split(text, _SPACES) if word]
    if verb == "add":
        return _join_step(words)
    row = VERBS.get(verb)
    keys = row.keys if row is not None else ()
    parts: dict[str, list[str]] = {verb: []}
    for word in words:
        if word in keys and word not in parts:
            parts[word] = []
        else:
            parts[list(parts)[-1]].append(word)
    step = {key: _value(" ".join(words)) for key, words in parts.items()}
    servers = _words(" ".join(parts[verb]))
    if row is not None and row.takes_list and len(servers) > 1 and servers[0] not in row.value_keys:
        step[verb] = [_value(server) for server in servers]
    if not parts[verb]:
        step[verb] = "" if row is None or row.default is None else row.default
    elif verb == "until" and isinstance(step[verb], str):
        step[verb] = {step[verb]: True}
    return step


def _words(text: str) -> list[str]:
    """Split `text` on spaces and commas."""
    return [word for _, word in _split(text, f"{_SPACES},") if word]


def _join_step(words: list[str]) -> dict[str, Any]:
    """Build a `join` step from arguments such as `n6 n7 zone eu voter`. Raises Mistake if they're invalid."""
    is_voter = len(words) > 1 and words[-1] == "voter"
    words = words[:-1] if is_voter else words
    zone_index = words.index("zone") if "zone" in words else len(words)
    names, zones = words[:zone_index], words[zone_index + 1 :]
    if not names:
        raise FieldError(Problem(1, 1, "'add' requires a server name"))
    if zone_index < len(words) and len(zones) not in (1, len(names)):
        raise FieldError(Problem(1, 1, "'zone' requires either a single zone name or one per server"))
    if len(zones) == 1:
        zones *= len(names)
    join: dict[str, Any] = {"ids": names}
    if zones:
        join["zones"] = zones
    join["voter"] = is_voter
    return {"join": join}


def _value(text: str) -> Any:
    if text[:1] in _YAML:
        return _yaml(text)
    if " " not in text or not text[0].isalpha():  # a single word, or a comparison such as >= 20
        return _word(text)
    mapping = {}
    for _column, part in _split(text, ","):
        key, _, rest = part.strip().partition(" ")
        mapping[key] = _yaml(rest) if rest[:1] in _YAML else _word(rest.strip() or "true")
    return mapping


def _word(text: str) -> Any:
    if text in {"true", "false"}:
        return text == "true"
    return int(text) if re.fullmatch(r"\d{1,18}", text) else text


def _yaml(text: str) -> Any:
    """Parse `text` as YAML. Malformed YAML is returned as a string, which the step parser then rejects."""
    try:
        node = compose(text)
    except FieldError:
        return text
    return Field(node, Notes()).plain()


def _split(text: str, separators: str) -> Iterator[tuple[int, str]]:
    """Split `text` on separators outside brackets and quotes, and yield each part with its starting column."""
    depth = start = 0
    for token in _TOKEN.finditer(f"{text}{separators[0]}"):
        depth += _BRACKETS.get(token[0], 0)
        if token[0] in separators and (depth <= 0 or token.start() == len(text)):
            part = text[start : token.start()]
            yield start + len(part) - len(part.lstrip()) + 1, part
            start = token.end()
