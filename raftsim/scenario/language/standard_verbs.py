"""Rewrite a scenario file's synonyms and shorthand, such as `kill` and `reboot`, as standard steps.

This happens on the YAML nodes, so errors still point at the user's text and other code only sees the standard verbs.
Inline steps are converted to YAML first, so a word means the same in `-do` as in a file.
"""

import json
from collections.abc import Iterator
from itertools import zip_longest
from typing import Any

from raftsim.faults.parameters import REPAIR_KEY
from raftsim.products.registry import keys_of_twin
from raftsim.scenario.language.inline_syntax import parse_step
from raftsim.scenario.language.operator_shorthand import FILE_SHORTHAND, PLAN_SHORTHAND, UNSUPPORTED, Translator
from raftsim.scenario.language.problems import BadScenario, FieldError
from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.scenario.language.read_steps import VERBS
from raftsim.scenario.language.saved_format import has_old_format
from raftsim.scenario.language.synonyms import SYNONYMS
from raftsim.scenario.language.yaml_fields import Block, Field, Notes
from raftsim.scenario.language.yaml_parser import compose


def standardize_verbs(root: Field, text: str, *, planned: bool = False) -> None:
    """Rewrite the steps of the scenario at `root` in place. Errors are added to the field's problems.

    `text` is the scenario's source. Set `planned` if the steps are a maintenance plan.
    """
    steps = _child(root, "steps")
    if steps is None:
        return
    has_shorthand = False
    is_old = has_old_format(text)
    if is_old:
        _keep_safeguards(root, text)
    for step in _all_steps(steps):
        _replace_old_keys(step)
        _replace_synonym(step)
        if is_old:
            _keep_old_meaning(step, root, text)
        has_shorthand |= _is_shorthand(step, planned=planned)
    if has_shorthand:
        _expand_shorthand(steps, _translator(root, planned=planned))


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


def _is_shorthand(step: Field, *, planned: bool) -> bool:
    """Return whether a step needs expanding. A regular step that has options never does."""
    verb = _verb(step)
    if verb in PLAN_SHORTHAND:
        return planned and len(step.node.value) == 1
    return verb in FILE_SHORTHAND or verb in UNSUPPORTED


def _replace_old_keys(step: Field) -> None:
    """Rewrite `calm` and a disk's `mend`, which scenarios that were saved before 0.7.0 can contain."""
    for position, (key, value) in enumerate(step.node.value):
        if key.value == "calm" and Field(value, step.problems).word.lower() == "true":
            key.value = "clear_faults"
            step.node.value[position] = key, _node_at({"except": "slow"}, value.start_mark)
        elif key.value == "disk" and value.id == "mapping":
            for fault, _ in value.value:
                if fault.value == "mend":
                    fault.value = REPAIR_KEY


def _keep_safeguards(root: Field, text: str) -> None:
    """Spell out that a product's model had raftsim's rules for removals before 0.7.0."""
    cluster = _child(root, "cluster")
    if cluster and (_child(cluster, "product") or keys_of_twin(text)) and not _child(cluster, "safeguards"):
        cluster.node.value += _node_at({"safeguards": True}, cluster.node.start_mark).value


def _keep_old_meaning(step: Field, root: Field, text: str) -> None:
    """Spell out what a step meant before 0.7.0."""
    for key, value in list(step.node.value):
        if key.value == "partition" and _child(step, "unlisted") is None:
            # Each item was a group, even in a flat list, and each server that wasn't listed was isolated.
            step.node.value += _node_at({"unlisted": "isolated"}, key.start_mark).value
            if value.id == "sequence":
                value.value = [_in_list(item) if item.id == "scalar" else item for item in value.value]
        elif key.value in ("heal", "clear_faults") and "clog" in text and _child(step, "keep_clogs") is None:
            step.node.value += _node_at({"keep_clogs": True}, key.start_mark).value
        elif key.value == "restart" and _child(root, "violates") and "since: restart" not in text:
            key.value = "start"  # A counterexample skipped the step if the server was running.


def _in_list(item: Any) -> Any:
    group = _node_at([], item.start_mark)
    group.value.append(item)
    return group


def _replace_synonym(step: Field) -> None:
    verb = _verb(step)
    for key, value in step.node.value:
        if verb in SYNONYMS and key.value == verb:
            waits_for_condition = verb == "wait" and value.id == "mapping"
            key.value = "until" if waits_for_condition else SYNONYMS[verb]


def _translator(root: Field, *, planned: bool) -> Translator:
    """Return a translator that knows the scenario's servers, unless they contain an error."""
    section = _child(root, "cluster")
    nodes = _child(section, "nodes") if section else None
    try:
        # The section's other keys may depend on `vary`. Protocol 3 accepts every key of a server.
        settings = {"raft_protocol": 3, "nodes": _plain(nodes)} if nodes else {}
        cluster = scenario_from_head({"name": "head", "cluster": settings}, "").cluster
    except BadScenario, FieldError:
        return Translator((), (), {}, planned=planned)
    return Translator(cluster.names, cluster.down, cluster.zone_of, planned=planned)


def _plain(field: Field) -> Any:
    return Field(field.node, Notes()).plain()


def _expand_shorthand(steps: Field, translator: Translator) -> None:
    if not steps.is_sequence:
        return
    nodes = []
    for step in steps.one_or_more():
        if _is_shorthand(step, planned=translator.planned):
            try:
                for node in _expansion(step, translator):
                    nodes.append(node)
                    _track(Field(node, step.problems), translator)
            except FieldError as error:
                step.problems.append(error.problem)
            continue
        nodes.append(step.node)
        if inner := _child(step, "steps"):
            _expand_shorthand(inner, translator)
        else:
            _track(step, translator)
    steps.node.value = nodes


def _track(step: Field, translator: Translator) -> None:
    verb = _verb(step)
    value = _child(step, verb)
    if value is None or _child(value, "client"):
        return
    if verb == "join":
        names, zones = (_words(field) if (field := _child(value, key)) else [] for key in ("ids", "zones"))
        for name, zone in zip_longest(names, zones[: len(names)]):
            translator.track_join(name, zone)
    binding = _child(step, "as")
    translator.track(verb, _words(value), binding.word if binding else "")


def _words(value: Field) -> list[str]:
    return [item.word if item.node.id == "scalar" else item.render() for item in value.one_or_more()]


def _expansion(step: Field, translator: Translator) -> Iterator[Any]:
    """Yield the nodes of the standard steps for a shorthand step. Raises FieldError if it's invalid."""
    verb = _verb(step)
    if verb in UNSUPPORTED:
        raise step.problem(UNSUPPORTED[verb])
    block = step.block(repr(verb), FILE_SHORTHAND[verb]["properties"] if verb in FILE_SHORTHAND else (verb,))
    try:
        for line in _inline_steps(block, verb, translator):
            yield _node_at(parse_step(line), step.node.start_mark)
    except (ValueError, FieldError) as error:
        raise step.problem(str(error)) from None


def _inline_steps(block: Block, verb: str, translator: Translator) -> Iterator[str]:
    """Yield the standard steps in inline syntax."""
    servers = [server for server in _words(block.entries[verb][1]) if server]
    if not servers:
        raise ValueError(f"{verb!r} requires a server name")
    zone = ["zone", block.entries["zone"][1].word] if "zone" in block else []
    if verb == "add":
        yield " ".join(
            [verb, *servers, *zone, *(["voter"] if block.get("voter", Field.boolean, default=False) else [])]
        )
    elif verb == "replace":
        if "with" not in block:
            raise ValueError("'replace' requires 'with' to name the new server")
        yield from translator.replace([verb, *servers, "with", block.entries["with"][1].word, *zone])
    elif verb == "leave":
        yield from translator.leave(servers)
    else:
        yield from translator.restart(verb, servers)


def _node_at(step: object, mark: Any) -> Any:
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
