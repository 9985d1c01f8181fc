"""Defines a maintenance plan: a cluster, an operator's steps, and the scenarios that are built from them."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import Any, Final

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.yaml_output import Document, Step, flow, verb_of, write
from raftsim.scenario.model.scenario_model import Scenario, ScenarioCluster
from raftsim.scenario.steps.basic_actions import Run

HEAD: Final = ("name", "vary", "cluster", "settings", "network", "disks", "clock")
# After these steps, both the simulation and the runbook wait for every running member to catch up. `join` isn't one of
# them, because a new server only has to be listed.
STARTING: Final = frozenset({"start", "restart", "readdress"})
# verbs that don't change the cluster
WAITING: Final = frozenset({"until", "run", "check", "pick", "put", "get", "say", "ask", "note"})
REQUESTS: Final = frozenset({"remove", "leave", "change", "transfer", "promote", "demote", "join"})
RETRY_TIME: Final = "10s"  # how long an operator retries a rejected request
ELECTIONS: Final = 20  # the cluster must recover within this many minimum election timeouts
LEADER: Final[Step] = {"until": {"leader": "one"}, "within": f"{ELECTIONS}x"}


@dataclass(frozen=True, slots=True)
class Stage:
    """A step that changes the cluster, and the waits and checks that follow it. `step` is None at the start."""

    step: Step | None
    waits: tuple[Step, ...] = ()
    wait_s: float = 0.0  # the total length of the `run` steps

    @property
    def steps(self) -> tuple[Step, ...]:
        return self.waits if self.step is None else (self.step, *self.waits)


@dataclass(frozen=True, slots=True)
class Plan:
    """`head` has the scenario keys that describe the cluster, and `steps` has steps as in a scenario file."""

    head: Document
    steps: tuple[Step, ...]

    @property
    def name(self) -> str:
        return str(self.head["name"])

    @property
    def cluster(self) -> ScenarioCluster:
        return parse_scenario(self.scenario(())).cluster

    @property
    def stages(self) -> list[Stage]:
        """The stage before the first step, followed by one for each step that changes the cluster."""
        stages = [Stage(None)]
        parsed_steps = parse_scenario(self.scenario(self.steps)).steps[1:-1:2]
        for step, parsed in zip(self.steps, parsed_steps, strict=True):
            if verb_of(step) in WAITING:
                last = stages[-1]
                seconds = parsed.action.for_s if isinstance(parsed.action, Run) else 0.0
                stages[-1] = Stage(last.step, (*last.waits, step), last.wait_s + seconds)
            else:
                stages.append(Stage(step))
        return stages

    @property
    def change_positions(self) -> list[int]:
        """The positions of the steps that change the cluster."""
        return [number for number, step in enumerate(self.steps) if verb_of(step) not in WAITING]

    def steps_through(self, number: int) -> tuple[Step, ...]:
        """Return the first `number` steps that change the cluster, with the waits around them."""
        return self.steps[: self.change_positions[number]] if number < len(self.change_positions) else self.steps

    def truncated(self, number: int) -> Plan:
        """Return the plan without anything after its step `number`, counted from 1."""
        return replace(self, steps=self.steps_through(number))

    def scenario(self, steps: Iterable[Step], end: Sequence[Step] = (LEADER,)) -> str:
        """Return a scenario that waits for a leader before each of `steps`, and finishes with `end`."""
        paced = [part for step in steps for part in (LEADER, step)] or [LEADER]
        return write({**self.head, "steps": [*paced, *end]})


@lru_cache(maxsize=8)
def parse_scenario(text: str) -> Scenario:
    """Parse the result of `Plan.scenario`, which the forecast and every simulation need. Raises BadScenario."""
    return parse(text, "")


def plan_of(document: Document) -> Plan:
    """Return the plan in a valid scenario, with each `repeat` written out. Raises Failure."""
    leader_waits = (LEADER, {"until": {"leader": "one"}})
    steps = (with_retry(step) for step in _unrolled(document["steps"]) if step not in leader_waits)
    return Plan(head_of(document), tuple(steps))


def _unrolled(steps: Iterable[Step] | Step) -> Iterator[Step]:
    for step in [steps] if isinstance(steps, dict) else steps:
        if verb_of(step) == "repeat":
            if not isinstance(step["repeat"], int):
                raise Failure(f"'repeat' in a plan requires a fixed number, got {step['repeat']!r}", code=BAD_INPUT)
            yield from list(_unrolled(step["steps"])) * step["repeat"]
        else:
            yield step


def head_of(document: Document) -> Document:
    """Return the keys that describe the cluster, which must be valid.

    A product's model gets `safeguards`, so that a removal fails if the product would undo it or lose its quorum.
    """
    head: Document = {key: document[key] for key in HEAD if key in document}
    if "product" in head.get("cluster", {}) and not (cluster := Plan(head, ()).cluster).product.is_simulated:
        defaults = {"safeguards": True, "raft_protocol": cluster.raft_protocol}  # The first would change the second.
        head["cluster"] = head["cluster"] | {key: head["cluster"].get(key, value) for key, value in defaults.items()}
    return head


def with_retry(step: Step) -> Step:
    """Make a request retry if it's rejected, as an operator would."""
    if verb_of(step) not in REQUESTS or "retry" in step or step.get("wait") is False:
        return step
    return {**step, "retry": RETRY_TIME}


def operator_verb(step: Step) -> str:
    """Return the verb that an operator types for the step."""
    verb = verb_of(step)
    adds_named_servers = verb == "join" and isinstance(step[verb], dict) and "ids" in step[verb]
    return "add" if adds_named_servers else verb


def format_step(step: Step) -> str:
    """Format the step as an operator types it, such as `stop n2` or `add n6`."""
    verb = verb_of(step)
    value = step[verb]
    if operator_verb(step) == "add":
        zones = as_list(value.get("zones", []))
        vote = " voter" if value.get("voter", True) else ""
        return f"add {_joined(as_list(value['ids']))}" + (f" zone {_joined(zones)}" if zones else "") + vote
    several = isinstance(value, list) and all(isinstance(item, str) for item in value)
    typed_verb = "wait" if verb == "run" else verb
    return f"{typed_verb} {_joined(value if several else [value])}"


def as_list(value: Any) -> list[Any]:
    """Return the items of a scenario value that can be either a list or a single item."""
    return value if isinstance(value, list) else [value]


def _joined(values: Sequence[Any]) -> str:
    return " ".join(value if isinstance(value, str) else flow(value) for value in values)
