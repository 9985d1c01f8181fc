"""Converts the recorded actions of a swarm run to scenario steps."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from raftsim.bughunt.shrink.recorded_action import ADD, APPEND_CHANGE, LEAD, RecordedAction, fault_or_repair
from raftsim.bughunt.shrink.swarm_replay import CONVERGE_S, TAIL_S
from raftsim.faults.table import Repair
from raftsim.scenario.language.write_faults import fault_steps, repair_step
from raftsim.scenario.language.yaml_output import Document, Step, duration
from raftsim.scenario.model.operator_calls import CHANGES
from raftsim.scenario.steps.run_report import DURABILITY, LIVENESS

_KEYWORDS: Final = {op: keyword for keyword, op in CHANGES.items()}


def scenario_of(head: Document, actions: Sequence[RecordedAction], failed_check: str) -> Document:
    """Return a scenario that performs the same actions at the same times, then asserts what `failed_check` checks."""
    names = [f"n{number + 1}" for number in range(head["cluster"]["nodes"])]
    steps: list[Step] = []
    now_s = 0.0
    for action in actions:
        if action.time_s > now_s and action.verb != LEAD:
            steps.append({"run": duration(action.time_s - now_s)})
        now_s = max(now_s, action.time_s)
        if action.verb == ADD:
            names += action.args
        new_steps = _steps_of(action, names)
        if action.verb == "put" and steps and "put" in steps[-1] and steps[-1]["via"] == action.args[0]:
            put = steps.pop()["put"]
            count = int(put["count"] if isinstance(put, dict) else put) + 1
            new_steps = [{**new_steps[0], "put": {"count": count, "clients": count}}]
        steps += new_steps
    if failed_check in (LIVENESS, DURABILITY):
        steps.append({"until": {"converged": True}, "within": duration(CONVERGE_S)})
    else:
        steps.append({"run": duration(TAIL_S)})
    document = {**head, "steps": steps}
    if failed_check == DURABILITY:
        document["expect"] = [{"acked": "present"}]
    return document


def _steps_of(action: RecordedAction, names: Sequence[str]) -> list[Step]:
    change = fault_or_repair(action)
    if change is None:
        return _STEPS[action.verb](*action.args)
    return [repair_step(change)] if isinstance(change, Repair) else fault_steps(change, names)


def _request_step(verb: str, value: Any, via: str) -> list[Step]:
    return [{verb: value, "via": via, "wait": False}]


_STEPS: Final[Mapping[str, Callable[..., list[Step]]]] = {
    ADD: lambda name: [{"join": {"ids": [name], "member": False}}],
    LEAD: lambda name: [{"until": {"node": name, "role": "leader"}}],
    APPEND_CHANGE: lambda _: [],  # the preceding `run` step ends at that time
    "put": lambda via: _request_step("put", 1, via),
    "get": lambda via: _request_step("get", {"count": 1, "every": "1s"}, via),
    "transfer": lambda via, name: _request_step("transfer", name, via),
    "change": lambda via, changes: _request_step("change", {name: _KEYWORDS[op] for op, name in changes}, via),
}
