"""Generates simpler variants of a scenario by removing a server, key, or item, or by reducing a number or duration."""

from collections.abc import Iterator
from itertools import combinations
from typing import Any, Final

from raftsim.faults.catalog import FAULTS
from raftsim.faults.parameters import Integer
from raftsim.scenario.language.durations import parse_seconds
from raftsim.scenario.language.yaml_output import ORDER, Document, Step, duration, verb_of, with_steps
from raftsim.scenario.model.scenario_model import ScenarioCluster

CONFIG_KEYS: Final = tuple(
    key
    for key in ORDER
    if key not in ("name", "about", "violates", "require_effects", "machine", "tier", "steps", "expect")
)
_FAULT_COUNTS: Final = [
    parameter.key
    for kind in FAULTS.values()
    for parameter in kind.parameters().values()
    if isinstance(parameter, Integer) and not parameter.is_position
]
COUNTS: Final = ("put", "count", "keys", "clients", "limit", *_FAULT_COUNTS)
SMALL_COUNT: Final = 10
TIMES_S: Final = (0.01, 0.1, 1.0)
_REMOVED: Final = object()


def places(document: Document) -> Iterator[Document]:
    """Yield variants of the document with one item removed or reduced. This never removes whole steps."""
    for key in CONFIG_KEYS:
        if key in document:
            rest = {name: value for name, value in document.items() if name != key}
            if not (key == "cluster" and "nodes" in document[key]):
                yield rest
            for value in _simpler(document[key], key, times=False):
                yield {**document, key: value} if value else rest
    expect = document.get("expect")
    if expect:
        rest = {name: value for name, value in document.items() if name != "expect"}
        yield rest
        yield from ({**document, "expect": value} for value in _simpler(expect, "expect", times=False) if value)
    for number, step in enumerate(document["steps"]):
        for simpler_step in _simpler_steps(step):
            yield {**document, "steps": [*document["steps"][:number], simpler_step, *document["steps"][number + 1 :]]}


def fewer_servers(document: Document) -> Iterator[Document]:
    """Yield variants with one or two fewer servers. The rest are renumbered unless the scenario names its servers."""
    nodes = document.get("cluster", {}).get("nodes", ScenarioCluster().nodes)
    names = list(ScenarioCluster.numbered(nodes)) if isinstance(nodes, int) else [server["id"] for server in nodes]
    for count in (1, 2):
        for removed in combinations(reversed(names), count):
            if len(removed) < len(names):
                yield _without_servers(document, nodes, names, set(removed))


def _without_servers(document: Document, nodes: Any, names: list[str], removed: set[str]) -> Document:
    remaining = [name for name in names if name not in removed]
    renamed = (
        dict(zip(remaining, ScenarioCluster.numbered(len(remaining)), strict=True)) if isinstance(nodes, int) else {}
    )
    steps = [_without(step, removed) for step in document["steps"]]
    smaller = with_steps(document, [step for step in steps if step is not _REMOVED])
    expect = _without(smaller.pop("expect", []), removed)
    if expect and expect is not _REMOVED:
        smaller["expect"] = expect
    smaller = _renamed(smaller, renamed)
    new_nodes = len(remaining) if isinstance(nodes, int) else [server for server in nodes if server["id"] in remaining]
    return {**smaller, "cluster": {**smaller.get("cluster", {}), "nodes": new_nodes}}


def _without(value: Any, removed: set[str]) -> Any:
    """Return the value with all references to these servers removed."""
    if isinstance(value, list):
        reduced = [_without(item, removed) for item in value]
        remaining = [item for item in reduced if item is not _REMOVED]
        return remaining if remaining or not value else _REMOVED
    if isinstance(value, dict):
        items = {key: _without(item, removed) for key, item in value.items() if key not in removed}
        items = {key: item for key, item in items.items() if not (item is _REMOVED and key in ("via", "not"))}
        return items if items and _REMOVED not in items.values() else _REMOVED
    return _REMOVED if value in removed else value


def _renamed(value: Any, names: dict[str, str]) -> Any:
    if isinstance(value, list):
        return [_renamed(item, names) for item in value]
    if isinstance(value, dict):
        return {names.get(key, key): _renamed(item, names) for key, item in value.items()}
    return names.get(value, value) if isinstance(value, str) else value


def _simpler_steps(step: Step) -> Iterator[Step]:
    verb = verb_of(step)
    for key in step:
        if key != verb:
            yield {name: value for name, value in step.items() if name != key}
        yield from ({**step, key: value} for value in _simpler(step[key], key, times=True))


def _simpler(value: Any, key: str, *, times: bool) -> Iterator[Any]:
    """Yield simpler variants of the value at `key`. With `times`, durations are also shortened."""
    if isinstance(value, dict):
        if key == "put" and value.keys() == {"count"}:
            yield value["count"]
        for name in value:
            if name != "nodes":
                yield {other: item for other, item in value.items() if other != name}
        for name, item in value.items():
            yield from ({**value, name: other} for other in _simpler(item, name, times=times))
    elif isinstance(value, list):
        for number, item in enumerate(value):
            if len(value) > 1:
                yield value[:number] + value[number + 1 :]
            yield from ([*value[:number], other, *value[number + 1 :]] for other in _simpler(item, key, times=times))
    elif isinstance(value, int) and not isinstance(value, bool) and key in COUNTS:
        smaller_values = [
            1,
            int(_rounded(value / 2, 1)),
            value - 1 if value <= SMALL_COUNT else int(_rounded(value, 1)),
        ]
        yield from dict.fromkeys(number for number in smaller_values if 0 < number < value)
    elif times and isinstance(value, str) and (seconds := parse_seconds(value) or 0) > 0:
        yield from _shorter(seconds, value)


def _shorter(seconds: float, text: str) -> Iterator[str]:
    """Yield shorter, round durations in ascending order, then the original duration rounded to fewer digits."""
    round_times = [time for time in TIMES_S if time < seconds]
    for time in [*round_times, seconds / 2]:
        shorter_s = _rounded(time, 1)
        if shorter_s < seconds:
            yield duration(shorter_s)
    for digits in (1, 2):
        rounded = duration(_rounded(seconds, digits))
        if len(rounded) < len(text):
            yield rounded


def _rounded(seconds: float, digits: int) -> float:
    return float(f"{seconds:.{digits}g}")
