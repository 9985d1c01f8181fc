"""The settings of a cluster that Python code creates, whether through `Cluster`, `simulate`, or a pytest marker."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final, Literal

from raftsim.agent.import_state_machine import GivenMachine
from raftsim.scenario.language.head_types import HeadWithMachine
from raftsim.scenario.language.problems import PROGRAM, BadScenario
from raftsim.scenario.language.read_cluster import MAX_NODES
from raftsim.scenario.language.read_scenario import MACHINE_KEYS, scenario_from_head
from raftsim.scenario.model.scenario_model import Scenario, ScenarioCluster
from raftsim.server.discovery_view import MAX_INITIAL_SERVERS


class ClusterSettingKeys(HeadWithMachine, total=False):
    """The keys that precede a scenario's steps, and shorthand for the most common settings inside them."""

    nodes: int | None
    raft_protocol: Literal[2, 3]
    autopilot: bool
    product: str


class ClusterOptions(ClusterSettingKeys, total=False):
    servers: int | None  # another name for `nodes`, which `simulate` also takes by position


_SHORTHAND: Final = {  # option -> its section and key
    "nodes": ("cluster", "nodes"),
    "servers": ("cluster", "nodes"),
    "raft_protocol": ("cluster", "raft_protocol"),
    "product": ("cluster", "product"),
    "autopilot": ("settings", "autopilot"),
}
OPTIONS: Final = ClusterOptions.__optional_keys__


def head_of(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the top-level keys of a scenario with these `ClusterOptions`. Raises BadScenario if two conflict."""
    given = {name: value for name, value in options.items() if value is not None and (name, value) != ("machine", "")}
    if given.keys() >= {"nodes", "servers"}:
        raise BadScenario.because("pass either nodes or servers, but not both")
    head: dict[str, Any] = {"name": PROGRAM} | {name: value for name, value in given.items() if name not in _SHORTHAND}
    for name, (section, key) in _SHORTHAND.items():
        if name in given:
            if key in head.get(section, {}):
                raise BadScenario.because(f"pass {key} either directly or in {section}, but not both")
            head[section] = {**head.get(section, {}), key: given[name]}
    return head


def scenario_of(head: Mapping[str, Any]) -> Scenario:
    """Return a scenario without steps. Raises BadScenario.

    Unlike a file, `head` can have state machines without an importable name, and as many servers as a live cluster.
    """
    factories: dict[str, Any] = {key: GivenMachine(head[key]) for key in MACHINE_KEYS if callable(head.get(key))}
    keys = {**head, **dict.fromkeys(factories, "program:factory")}  # Parsing doesn't import anything.
    count = section.get("nodes") if isinstance(section := head.get("cluster"), Mapping) else None
    if not isinstance(count, int) or 0 < count <= MAX_NODES:
        return replace(scenario_from_head(keys, PROGRAM), **factories)
    if not 0 < count <= MAX_INITIAL_SERVERS:
        raise BadScenario.because(f"nodes must be from 1 to {MAX_INITIAL_SERVERS}, got {count}")
    scenario = scenario_from_head(keys | {"cluster": {**keys["cluster"], "nodes": MAX_NODES}}, PROGRAM)
    return replace(scenario, cluster=replace(scenario.cluster, names=ScenarioCluster.numbered(count)), **factories)
