"""Apply `-set key=value` overrides to the text of a scenario file.

Traces, reports, and worker processes all receive the modified text, so they see the same scenario. To preserve line
numbers, a value that replaces several lines is padded with blank lines.
"""

import json
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from raftsim.agent.import_state_machine import NamedMachine
from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.base.input.registry import reader
from raftsim.base.quoting import quoted
from raftsim.base.tiers import Tier
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import FieldError
from raftsim.scenario.language.read_scenario import MACHINE_KEYS
from raftsim.scenario.language.yaml_output import flow, read
from raftsim.scenario.language.yaml_parser import MAX_DEPTH, compose
from raftsim.scenario.model.scenario_model import Scenario


def with_resolved_machine_path(text: str, file: str) -> str:
    """Return the scenario text with its custom state machines' paths resolved for the working directory."""
    scenario = parse(text, file)
    machines = {key: getattr(scenario, key) for key in MACHINE_KEYS}
    paths = [f"{key}={json.dumps(each.name)}" for key, each in machines.items() if isinstance(each, NamedMachine)]
    return override(text, paths) if paths else text


def in_tier(scenario: Scenario, tier: Tier | None) -> Scenario:
    """Return the scenario with its `tier` key set, or unchanged if `tier` is None."""
    if tier in (None, scenario.tier):
        return scenario
    if scenario.program is None:
        return parse(override(scenario.text, [f"tier={tier}"]), scenario.file)
    return parse(f'{scenario.text}\nHEAD = dict(globals().get("HEAD", {{}}), tier="{tier}")\n', scenario.file)


def override(text: str, settings: Sequence[str]) -> str:
    """Apply settings such as `cluster.nodes=5` to the scenario text, and return the result.

    Raises Failure for a malformed setting. The values themselves aren't validated until the new text is parsed.
    """
    for setting in settings:
        text = _apply(setting, text)
    return text


def alternatives(setting: str) -> list[str]:
    """Split a setting with several values, such as `cluster.nodes=3,5`, into one setting for each value.

    Commas in brackets, braces, or quotes belong to a value. `override` reports a malformed setting.
    """
    path, _, values = setting.partition("=")
    text = f"[{values}]"
    with suppress(FieldError):
        root = compose(text)
        if root.id == "sequence" and len(root.value) > 1:
            return [f"{path}={text[item.start_mark.index : item.end_mark.index]}" for item in root.value]
    return [setting]


@reader(Failure, example="steps.1.run=2s", text="name: a\nsteps:\n  - run: 1s\n")
def _apply(setting: str, text: str) -> str:
    path, equals, value = setting.partition("=")
    keys = path.split(".")
    if not equals or not all(keys):
        raise Failure(f"-set: expected key=value, such as cluster.nodes=5, got {quoted(setting)}", code=BAD_INPUT)
    if len(keys) > MAX_DEPTH:
        raise Failure(f"-set: the key is nested more than {MAX_DEPTH} levels deep", code=BAD_INPUT)
    with failing(FieldError, f"-set: {setting}", code=BAD_INPUT):
        return _set(text, keys, read(value))


def _set(text: str, keys: Sequence[str], value: Any) -> str:
    root = node = compose(text)
    for depth, key in enumerate(keys):
        child = _child(node, key)
        if child is None:
            for missing in reversed(keys[depth + 1 :]):
                value = {missing: value}
            if node is root and not root.flow_style:
                return f"{text.rstrip()}\n{flow(key)}: {flow(value)}\n"
            node_text = " " * node.start_mark.column + text[node.start_mark.index : node.end_mark.index]
            old = read(node_text)
            value = {**old, key: value} if isinstance(old, dict) else {key: value}
            break
        node = child
    start, end = node.start_mark.index, node.end_mark.index
    old_text = text[start:end]
    trailing_space = old_text[len(old_text.rstrip()) :]
    removed_lines = old_text.count("\n") - trailing_space.count("\n")
    return text[:start] + flow(value) + "\n" * removed_lines + trailing_space + text[end:]


def _child(node: Any, key: str) -> Any:
    """Return the child of a mapping by key, or of a list by 1-based index. Return None if it doesn't exist."""
    if node.id == "mapping":
        return next((value for name, value in node.value if str(name.value) == key), None)
    if node.id == "sequence" and key.isascii() and key.isdigit() and 0 < int(key[:9]) <= len(node.value):
        return node.value[int(key[:9]) - 1]
    return None
