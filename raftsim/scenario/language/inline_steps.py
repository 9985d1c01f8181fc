"""`raftsim run -do='crash leader; until leader one'`: parses a scenario on the command line.

A step is its verb, its value, and further keys, all without punctuation. A value of several words is a mapping:
`until leader one, committed 20` is `until: {leader: one, committed: 20}`. A value in brackets is YAML as in a file.
A value with only one choice may be missing: `heal`, `until converged`. `add n6` starts a server and adds it without a
vote, `add n6 voter` with one; `add n6 n7 zone eu` adds two in a zone. `stop n1 n2` is `stop: [n1, n2]`. The words in
`operator_words.py` stand for several steps. A line that starts with a verb starts a step; any other line continues one.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from typing import Any, Final

from raftsim.scenario.language.load import parse
from raftsim.scenario.language.operator_words import WORDS, Translator, harmless_hint
from raftsim.scenario.language.problems import BadScenario, Mistake, Problem
from raftsim.scenario.language.read_steps import VERBS
from raftsim.scenario.language.yaml_fields import Field, Notes
from raftsim.scenario.language.yaml_output import flow
from raftsim.scenario.language.yaml_parser import compose
from raftsim.scenario.model.scenario_model import Scenario

# Starts the name of an inline scenario, so that the name is also a valid option of `raftsim run`.
PREFIX: Final = "-do="
_WAIT: Final = "  - until: {leader: one}\n"
_HEAD: Final = f"name: one-line\nsteps:\n{_WAIT}"
_BRACKETS: Final = {"[": 1, "{": 1, "]": -1, "}": -1}
# Quoted text, which begins after a space or punctuation, or a single character
_TOKEN: Final = re.compile(r"""(?<![^\s\[{,:])(?:"(?:[^"\\]|\\.)*"|'(?:[^']|'')*')|.""", re.DOTALL)
_YAML: Final = (*_BRACKETS, '"', "'")  # a value that begins so is read as YAML
_SPACES: Final = " \t\r\n"
_SEPARATORS: Final = ";\n"


def scenario_of(text: str, head: str = _HEAD, *, planned: bool = False) -> Scenario:
    """The scenario of `text`. Raises BadScenario with columns of `text`.

    `head`: the text of a scenario, to which the steps are added. By default its only step waits for a leader.
    `planned`: the steps are meant for a real cluster, so no hint proposes a harmful one.
    """
    typed = _steps(text)
    if not typed:
        raise BadScenario("-do", [Problem(1, 1, "there is no step")])
    cluster = parse(head if head.endswith(_WAIT) else head + _WAIT, "").cluster
    translator = Translator(cluster.names, cluster.down, cluster.zone_of)
    lines = []
    steps = []
    for column, step in typed:
        try:
            for translated in _translated(step, translator, planned=planned):
                lines.append(f"  - {flow(_step(translated))}\n")
                steps.append((column, step))
        except Mistake as mistake:
            raise BadScenario("-do", [_problem(text, column, step, mistake.problem.text)]) from None
    try:
        return parse(head + "".join(lines), PREFIX + shlex.quote(text))
    except BadScenario as bad:
        first = head.count("\n") + 1
        places = {first + count: place for count, place in enumerate(steps)}
        problems = [_problem(text, *places.get(problem.line, (1, "")), problem.text) for problem in bad.problems]
        raise BadScenario("-do", problems) from None


def _translated(step: str, translator: Translator, *, planned: bool) -> list[str]:
    """The steps that `step` stands for, or itself. Raises Mistake."""
    words = _words(step)
    verb = words[0] if words else ""
    if planned and verb not in {"add", *WORDS, *VERBS}:
        raise Mistake(Problem(1, 1, f"unknown step {verb!r}{harmless_hint(verb, VERBS)}"))
    if not words or (verb in VERBS and not planned):
        return [step]  # only in plans does `restart` stop a running server
    if verb in WORDS and _is_several(step):
        raise Mistake(Problem(1, 1, ""))
    try:
        return translator.steps(words, VERBS[verb].keys if verb in VERBS else ()) or [step]
    except ValueError as error:
        raise Mistake(Problem(1, 1, str(error))) from None


def _steps(text: str) -> list[tuple[int, str]]:
    """The steps, each with the column at which it begins."""
    steps: list[tuple[int, str]] = []
    for column, part in _split(text, _SEPARATORS):
        begin = column - 1 - (len(part) - len(part.lstrip()))
        if steps and text[begin - 1] == "\n" and _continues(steps[-1][1], part):
            steps[-1] = steps[-1][0], f"{steps[-1][1]}\n{part}"
        else:
            steps.append((column, part))
    return [(column, step) for column, step in steps if step.strip()]


def _continues(step: str, line: str) -> bool:
    """Whether `line` belongs to the step before it: it begins with no verb, or with a key of that step."""
    step_words = _words(step)
    if not step_words:
        return False
    line_words = _words(line)
    return not line_words or line_words[0] not in _other_verbs(step_words[0])


def _problem(text: str, column: int, step: str, message: str) -> Problem:
    """The problem of a step that begins at `column` of `text`."""
    if _is_several(step):
        message = "';' separates steps, as in 'stop n2; start n2'"
    before = text[: column - 1]
    return Problem(before.count("\n") + 1, column - 1 - before.rfind("\n"), message)


def _is_several(text: str) -> bool:
    """Whether a step on servers contains another verb, as in `stop n2, start n2`."""
    words = _words(text)
    if not words:
        return False
    verb, *values = words
    on_servers = verb == "add" or verb in WORDS or (verb in VERBS and VERBS[verb].names_servers)
    return on_servers and not _other_verbs(verb).isdisjoint(values)


def _other_verbs(verb: str) -> set[str]:
    """The verbs that begin a new step after `verb`: all but those that are keys of its step."""
    return {"add", *WORDS, *VERBS}.difference(VERBS[verb].keys if verb in VERBS else ())


def _step(text: str) -> dict[str, Any]:
    """The step of `text` as in a file. Raises Mistake for a number that JSON does not have, and for `add` alone."""
    verb, *words = [word for _, word in _split(text, _SPACES) if word]
    if verb == "add":
        return _added(words)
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
    """The words between spaces and commas."""
    return [word for _, word in _split(text, f"{_SPACES},") if word]


def _added(words: list[str]) -> dict[str, Any]:
    """The step `join` for `n6 n7 zone eu voter`. Raises Mistake."""
    votes = len(words) > 1 and words[-1] == "voter"
    words = words[:-1] if votes else words
    at = words.index("zone") if "zone" in words else len(words)
    names, zones = words[:at], words[at + 1 :]
    if not names:
        raise Mistake(Problem(1, 1, "'add' needs the name of a server"))
    if at < len(words) and len(zones) not in (1, len(names)):
        raise Mistake(Problem(1, 1, "'zone' needs the name of one zone, or of one for each server"))
    if len(zones) == 1:
        zones *= len(names)
    join: dict[str, Any] = {"ids": names}
    if zones:
        join["zones"] = zones
    join["voter"] = votes
    return {"join": join}


def _value(text: str) -> Any:
    if text[:1] in _YAML:
        return _yaml(text)
    if " " not in text or not text[0].isalpha():  # one word, or a comparison such as >= 20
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
    """The YAML value of `text`. Malformed YAML stays text, which the parser of steps then rejects."""
    try:
        node = compose(text)
    except Mistake:
        return text
    return Field(node, Notes()).plain()


def _split(text: str, separators: str) -> Iterator[tuple[int, str]]:
    """The parts between separators outside brackets and quotes, each with the column of its first letter."""
    depth = start = 0
    for token in _TOKEN.finditer(f"{text}{separators[0]}"):
        depth += _BRACKETS.get(token[0], 0)
        if token[0] in separators and (depth <= 0 or token.start() == len(text)):
            part = text[start : token.start()]
            yield start + len(part) - len(part.lstrip()) + 1, part
            start = token.end()
