"""Rewrite a scenario file's synonyms and shorthand, such as `kill` and `reboot`, as standard steps.

This happens on the YAML nodes, so errors still point at the user's text and other code only sees the standard verbs.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

from raftsim.scenario.language.inline_syntax import parse_step
from raftsim.scenario.language.operator_shorthand import FILE_SHORTHAND, UNSUPPORTED, Translator, with_patient_promotion
from raftsim.scenario.language.problems import BadScenario, FieldError
from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.scenario.language.read_steps import VERBS
from raftsim.scenario.language.synonyms import SYNONYMS
from raftsim.scenario.language.yaml_fields import Block, Field, Notes
from raftsim.scenario.language.yaml_parser import compose


def standardize_verbs(root: Field) -> None:
    """Rewrite the steps of the scenario at `root` in place. Errors are added to the field's problems."""
    steps = _child(root, "steps")
    if steps is None:
        return
    has_shorthand = False
    for step in _all_steps(steps):
        _replace_synonym(step)
        has_shorthand |= _verb(step) in (*FILE_SHORTHAND, *UNSUPPORTED)
    if has_shorthand:
        _expand_shorthand(steps, _translator(root))


def _child(field: Field, name: str) -> Field | None:
    entries = field.node.value if field.is_mapping else ()
    return next((Field(value, field.problems) for key, value in entries if key.value == name), None)


def _all_steps(steps: Field) -> Iterator[Field]:
    """Yield every step that's a mapping, including the steps inside `repeat`."""
    for step in steps.one_or_more() if steps.is_sequence else ():
        if step.is_mapping:
            yield step
        if inner := _child(step, "steps"):
            yield from _all_steps(inner)


def _verb(step: Field) -> str:
    """Return the key that names the step's action, or "" if there isn't one."""
    keys = [Field(key, step.problems).word for key, _ in step.node.value] if step.is_mapping else []
    verbs = [key for key in keys if key in VERBS or key in SYNONYMS or key in FILE_SHORTHAND or key in UNSUPPORTED]
    # `wait` is also an option of other steps, so it's only the verb if nothing else is.
    return min(verbs, key=lambda verb: verb == "wait", default="")


def _replace_synonym(step: Field) -> None:
    verb = _verb(step)
    for key, value in step.node.value:
        if verb in SYNONYMS and key.value == verb:
            waits_for_condition = verb == "wait" and value.id == "mapping"
            key.value = "until" if waits_for_condition else SYNONYMS[verb]


def _translator(root: Field) -> Translator:
    """Return a translator that knows the scenario's servers, unless they depend on `vary` or contain an error."""
    section = _child(root, "cluster")
    try:
        head = {"name": "head"} if section is None else {"name": "head", "cluster": _plain(section)}
        cluster = scenario_from_head(head, "").cluster
    except (BadScenario, FieldError):
        return Translator((), (), {})
    return Translator(cluster.names, cluster.down, cluster.zone_of)


def _plain(field: Field) -> Any:
    return Field(field.node, Notes()).plain()


def _expand_shorthand(steps: Field, translator: Translator) -> None:
    if not steps.is_sequence:
        return
    nodes = []
    for step in steps.one_or_more():
        verb = _verb(step)
        if verb in FILE_SHORTHAND or verb in UNSUPPORTED:
            try:
                nodes += _expansion(step, verb, translator)
            except FieldError as error:
                step.problems.append(error.problem)
            continue
        nodes.append(step.node)
        if inner := _child(step, "steps"):
            _expand_shorthand(inner, translator)
        elif value := _child(step, verb):
            translator.track([verb, *_servers(value)])
    steps.node.value = nodes


def _servers(value: Field) -> list[str]:
    return [item.render() if item.is_mapping else item.word for item in value.one_or_more()]


def _expansion(step: Field, verb: str, translator: Translator) -> list[Any]:
    """Return the nodes of the standard steps for a shorthand step. Raises FieldError if it's invalid."""
    if verb in UNSUPPORTED:
        raise step.problem(UNSUPPORTED[verb])
    block = step.block(repr(verb), FILE_SHORTHAND[verb]["properties"])
    lines = []
    try:
        for words in _inline_forms(block, verb):
            lines += translator.steps(words, ()) or [" ".join(words)]
        return [_node_at(parse_step(line), step.node.start_mark) for line in with_patient_promotion(verb, lines)]
    except (ValueError, FieldError) as error:
        raise step.problem(str(error)) from None


def _inline_forms(block: Block, verb: str) -> list[list[str]]:
    """Return the words that express the same step in `-do`."""
    servers = [server for server in _servers(block.entries[verb][1]) if server]
    if not servers:
        raise ValueError(f"{verb!r} requires a server name")
    zone = ["zone", block.entries["zone"][1].word] if "zone" in block else []
    if verb == "add":
        return [[verb, *servers, *zone, *(["voter"] if block.get("voter", Field.boolean, default=False) else [])]]
    if verb == "replace":
        if "with" not in block:
            raise ValueError("'replace' requires 'with' to name the new server")
        return [[verb, *servers, "with", block.entries["with"][1].word, *zone]]
    return [[verb, server] for server in servers]  # one server at a time


def _node_at(step: dict[str, Any], mark: Any) -> Any:
    """Return a node for `step`, in which everything is positioned at `mark`."""
    root = compose(json.dumps(step))
    pending = [root]
    while pending:
        node = pending.pop()
        node.start_mark = node.end_mark = mark
        if node.id == "mapping":
            pending += [child for pair in node.value for child in pair]
        elif node.id == "sequence":
            pending += node.value
    return root
