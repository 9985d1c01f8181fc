"""Converts the recorded actions of a swarm run to scenario steps."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from itertools import combinations, permutations
from math import isinf
from typing import Any, Final

from raftsim.bughunt.shrink.swarm_recording import APPEND_CHANGE, LEAD, MERGED, Act
from raftsim.bughunt.shrink.swarm_replay import CONVERGE_S, TAIL_S
from raftsim.scenario.language.yaml_output import Document, Step, duration
from raftsim.scenario.model.operator_calls import CHANGES
from raftsim.scenario.steps.run_report import DURABILITY, LIVENESS

_KEYWORDS: Final = {op: keyword for keyword, op in CHANGES.items()}


def scenario_of(head: Document, acts: Sequence[Act], failed_check: str) -> Document:
    """Return a scenario that performs the same actions at the same times, then asserts what `failed_check` checks."""
    names = [f"n{number + 1}" for number in range(head["cluster"]["nodes"])]
    steps: list[Step] = []
    now_s = 0.0
    for act in acts:
        if act.time_s > now_s and act.verb != LEAD:
            steps.append({"run": duration(act.time_s - now_s)})
        now_s = max(now_s, act.time_s)
        if act.verb == "add":
            names += act.args
        new_steps = _steps_of(act, names)
        if act.verb == "put" and steps and "put" in steps[-1] and steps[-1]["via"] == act.args[0]:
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


def _steps_of(act: Act, names: Sequence[str]) -> list[Step]:
    if act.verb in MERGED:
        return list(_MERGED_STEPS[act.verb](names, act.args))
    return _STEPS[act.verb](*act.args)


def _cut(names: Sequence[str], pairs: Sequence[tuple[str, str]]) -> Iterator[Step]:
    """Yield a partition step if the cuts separate one or two servers from the rest. Otherwise, cut each link."""
    for group in [*combinations(names, 1), *combinations(names, 2)]:
        rest = [name for name in names if name not in group]
        crossing_links = {pair for pair in permutations(names, 2) if (pair[0] in group) != (pair[1] in group)}
        if rest and crossing_links == set(pairs):
            yield {"partition": [list(group), rest]}
            return
    for src, dst in pairs:
        if {src, dst} <= set(names):
            yield {"link": {"from": src, "to": dst, "cut": True}}


def _repair_disks(names: Sequence[str], repaired: Sequence[str]) -> Iterator[Step]:
    known = [name for name in names if name in repaired]
    targets = ["all"] if known == names else known
    for target in targets:
        yield {"disk": {"node": target, "mend": True}}


def _disk(name: str, fault: str, value: Any) -> list[Step]:
    if fault == "stall":
        value = "forever" if isinf(value) else duration(value)
    return [{"disk": {"node": name, fault: value}}]


def _on_server(verb: str, name: str) -> list[Step]:
    return [{verb: name}]


def _request_step(verb: str, value: Any, via: str) -> list[Step]:
    return [{verb: value, "via": via, "wait": False}]


_MERGED_STEPS: Final[Mapping[str, Callable[[Sequence[str], Any], Iterator[Step]]]] = {
    "cut": _cut,
    "mend": _repair_disks,
}
_STEPS: Final[Mapping[str, Callable[..., list[Step]]]] = {
    **{verb: partial(_on_server, verb) for verb in ("crash", "restart", "wipe", "pause", "resume")},
    "add": lambda name: [{"join": {"ids": [name], "member": False}}],
    LEAD: lambda name: [{"until": {"node": name, "role": "leader"}}],
    APPEND_CHANGE: lambda _: [],  # the preceding `run` step ends at that time
    "heal": lambda: [{"heal": "all"}],
    "clog": lambda src, dst, for_s: [{"link": {"from": src, "to": dst, "clog": duration(for_s)}}],
    "disk": _disk,
    "clock": lambda name, rate: [{"clock": {"node": name, "rate": rate}}],
    "put": lambda via: _request_step("put", 1, via),
    "get": lambda via: _request_step("get", {"count": 1, "every": "1s"}, via),
    "transfer": lambda via, name: _request_step("transfer", name, via),
    "change": lambda via, changes: _request_step("change", {name: _KEYWORDS[op] for op, name in changes}, via),
}
