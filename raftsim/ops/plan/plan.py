"""Defines a maintenance plan: a cluster, an operator's steps, and the scenarios that are made from them."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any, Final

from raftsim.scenario.language.load import parse
from raftsim.scenario.language.read_cluster import UNKNOWN
from raftsim.scenario.language.yaml_output import Document, Step, flow, verb_of, write
from raftsim.scenario.model.scenario_model import ScenarioCluster

HEAD: Final = ("name", "vary", "cluster", "settings", "network", "disks", "clock")
WAITING: Final = frozenset({"until", "run", "check", "pick", "put", "get"})  # verbs that change nothing
# requests of an operator
ORDERS: Final = frozenset({"remove", "leave", "change", "transfer", "promote", "demote", "join"})
PATIENCE: Final = "10s"  # an operator repeats a refused request for this time
ELECTIONS: Final = 20  # the cluster must work again within so many of the shortest election timeouts
LEADER: Final[Step] = {"until": {"leader": "one"}, "within": f"{ELECTIONS}x"}


@dataclass(frozen=True, slots=True)
class Plan:
    """`head`: the keys of the scenario that describe the cluster. `steps`: as in a scenario file."""

    head: Document
    steps: tuple[Step, ...]

    @property
    def name(self) -> str:
        return str(self.head["name"])

    @property
    def cluster(self) -> ScenarioCluster:
        return parse(self.scenario(()), "").cluster

    @property
    def assumed_up(self) -> list[str]:
        """The servers of which the file does not know whether they are up."""
        nodes = self.head.get("cluster", {}).get("nodes", 3)
        return [node["id"] for node in nodes if node.get("up") == UNKNOWN] if isinstance(nodes, list) else []

    @property
    def acts(self) -> list[int]:
        """The positions of the steps that change the cluster."""
        return [number for number, step in enumerate(self.steps) if verb_of(step) not in WAITING]

    def taken(self, number: int) -> tuple[Step, ...]:
        """The steps before the act `number`, counted from 0; all steps behind the last act."""
        return self.steps[: self.acts[number]] if number < len(self.acts) else self.steps

    def scenario(self, steps: Iterable[Step], end: Sequence[Step] = (LEADER,)) -> str:
        """The text of the scenario of these steps. Before each step the operator waits for a leader; `end` follows."""
        taken = [one for step in steps for one in (LEADER, step)] or [LEADER]
        return write({**self.head, "steps": [*taken, *end]})


def plan_of(document: Document) -> Plan:
    """The plan in a scenario. The operator repeats refused requests."""
    steps = (_patient(step) for step in document["steps"] if step not in (LEADER, {"until": {"leader": "one"}}))
    return Plan(head_of(document), tuple(steps))


def head_of(document: Document) -> Document:
    """The keys that describe the cluster."""
    return {key: document[key] for key in HEAD if key in document}


def _patient(step: Step) -> Step:
    if verb_of(step) not in ORDERS or "retry" in step or step.get("wait") is False:
        return step
    return {**step, "retry": PATIENCE}


def operator_verb(step: Step) -> str:
    """Return the verb that an operator types for the step."""
    verb = verb_of(step)
    adds_named_servers = verb == "join" and isinstance(step[verb], dict) and "ids" in step[verb]
    return "add" if adds_named_servers else verb


def words(step: Step) -> str:
    """The step as an operator types it: `stop n2`, `add n6`."""
    verb = verb_of(step)
    value = step[verb]
    if operator_verb(step) == "add":
        zones = value.get("zones", [])
        vote = " voter" if value.get("voter", True) else ""
        return f"add {_joined(value['ids'])}" + (f" zone {_joined(zones)}" if zones else "") + vote
    several = isinstance(value, list) and all(isinstance(one, str) for one in value)
    return f"{verb} {_joined(value if several else [value])}"


def named_servers(step: Step) -> frozenset[str]:
    """Return the names that the step lists directly, without resolving selectors."""
    value = step[verb_of(step)]
    if operator_verb(step) == "add":
        value = value["ids"]
    values = value if isinstance(value, list) else [value]
    return frozenset(name for name in values if isinstance(name, str))


def _joined(values: Sequence[Any]) -> str:
    return " ".join(value if isinstance(value, str) else flow(value) for value in values)
