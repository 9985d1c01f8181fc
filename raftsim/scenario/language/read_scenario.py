"""Parse a complete scenario from a YAML document by passing each section to its parser."""

import re
from collections.abc import Callable, Collection
from dataclasses import replace
from pathlib import Path
from typing import Any, Final, cast

from raftsim.agent.import_state_machine import NamedMachine, is_machine_name, resolve_from
from raftsim.base.tiers import PROTOCOL, TIERS, Tier
from raftsim.machine.standard import standard_machine
from raftsim.products.needs import Need
from raftsim.products.registry import keys_of_twin
from raftsim.scenario.language import (
    python_values,
    read_background,
    read_clients,
    read_clocks,
    read_cluster,
    read_disks,
    read_network,
    read_settings,
)
from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.bound_names import Names
from raftsim.scenario.language.operator_shorthand import FILE_SHORTHAND
from raftsim.scenario.language.problems import BadScenario, FieldError, Problem
from raftsim.scenario.language.read_conditions import condition_schema, conditions
from raftsim.scenario.language.read_operator_steps import REQUEST
from raftsim.scenario.language.read_steps import MAX_STEPS, VERBS, steps
from raftsim.scenario.language.schema import Schema, object_with, one_of, one_or_list
from raftsim.scenario.language.suggestions import intended
from raftsim.scenario.language.synonyms import SYNONYMS
from raftsim.scenario.language.yaml_fields import Field, Notes
from raftsim.scenario.model.scenario_model import Disks, Network, Scenario, ScenarioCluster
from raftsim.scenario.model.zone_names import zone_called

FILES: Final = (".yaml", ".yml", ".json", ".py")  # a scenario's name isn't always a file path
NAME = re.compile(r"[a-z0-9][a-z0-9-]{0,63}")
CHOICE_KEYS: Final[dict[str, Schema]] = {  # keys of an entry in `vary`
    **{kind: {"type": "array", "minItems": 1} for kind in ("uniform", "choose", "subset")},
    "at_least": {"type": "integer"},
}
MACHINE_KEYS: Final = ("machine", "previous_machine")  # also the names of their fields in `Scenario`
_NEEDS: Final = tuple(need.value for need in Need)
_OPTIONAL: Final = (
    "election",
    "prevote",
    "check_quorum",
    "raft_protocol",
    *(key for key in read_settings.SETTINGS if key not in ("autopilot", "stickiness")),
)
KEYS: Final[dict[str, Schema]] = {
    "name": {"type": "string", "pattern": f"^{NAME.pattern}$"},
    **dict.fromkeys(("about", "paper", "violates"), schemas.TEXT),
    "require_effects": schemas.BOOLEAN,
    "default_within": schemas.DURATION,
    "vary": schemas.map_of(object_with(CHOICE_KEYS)),
    **dict.fromkeys(MACHINE_KEYS, schemas.TEXT),
    "tier": schemas.enum_of(TIERS),
    "cluster": object_with(read_cluster.KEYS),
    "settings": object_with(read_settings.SETTING_KEYS),
    "needs": one_or_list(schemas.enum_of(_NEEDS)),
    "optional": one_or_list(schemas.enum_of(_OPTIONAL)),
    "network": object_with(read_network.NETWORK_KEYS),
    "disks": object_with(read_disks.DISK_KEYS),
    "clock": {"type": "object", "additionalProperties": object_with(read_clocks.CLOCK_KEYS)},
    "clients": schemas.list_of(object_with(read_clients.KEYS, required=("name",))),
    "background": object_with(read_background.BACKGROUND_KEYS, required=("every",)),
    "steps": schemas.list_of(schemas.reference("step"), maxItems=MAX_STEPS),
    "always": one_or_list(schemas.PASSIVE_CONDITION),
    "expect": schemas.CONDITIONS,
}
_PLACES: Final = {  # where the keys that configure a cluster belong, except for words that could mean anything
    **dict.fromkeys(read_network.LINK, "under 'network'"),
    **dict.fromkeys(read_settings.SETTING_KEYS, "under 'settings'"),
    **dict.fromkeys(read_cluster.KEYS.keys() - {"version"}, "under 'cluster'"),
    **dict.fromkeys(KEYS.keys() - {"name"}, "at the top level"),
}


def may_affect(key: str, sections: Collection[str]) -> bool:
    """Return whether a top-level key is one of `sections`, a misspelling of one, or a misplaced cluster setting."""
    meant = key if key in KEYS else intended(key, _PLACES)
    return meant is not None and (meant in sections or meant not in KEYS)


def read_scenario(root: Field, file: str, text: str, program: Callable[[Any], None] | None = None) -> Scenario:
    block = root.with_misplaced(_PLACES).block("a scenario", KEYS)
    cluster = block.get(
        "cluster",
        lambda field: read_cluster.read_cluster(field.with_misplaced(_PLACES), keys_of_twin(text)),
        ScenarioCluster(),
    )
    machine = block.get("machine", lambda field: _machine(field, file), standard_machine)
    if "machine" in block:
        cluster = read_cluster.with_frequent_snapshots(cluster)
    elif cluster.adaptive_snapshots:
        block.entries["cluster"][0].note("'adaptive' snapshots require a custom state machine. Set 'machine'")
    elif "previous_machine" in block:
        block.entries["previous_machine"][0].note("'previous_machine' requires 'machine' for the current version")
    cluster = block.get(
        "settings", lambda field: read_settings.settings(field.with_misplaced(_PLACES), cluster), cluster
    )
    root.problems.election_s = cluster.settings.election_timeout_min_s
    cluster = replace(cluster, given_within_s=block.get("default_within", Field.duration_s, None))
    root.problems.within_s = cluster.default_within_s
    zones = dict.fromkeys(cluster.zone_of.values())
    for zone in block.get("steps", _join_zones, []):
        zones[zone_called(zone, zones, cluster.product_zones)] = None
    names = Names(cluster.names, zones, cluster)
    require_unless_program = block.require if program is None else block.get
    return Scenario(
        file=file,
        text=text,
        varies={},
        name=block.require("name", _name, ""),
        about=" ".join(block.get("about", Field.text, "").split()),
        paper=block.get("paper", Field.text, ""),
        violates=block.get("violates", Field.text, ""),
        cluster=cluster,
        network=block.get(
            "network", lambda field: read_network.network(field, zones, cluster.product_zones), Network()
        ),
        disks=block.get("disks", read_disks.disks, Disks()),
        clients=block.get("clients", lambda field: read_clients.clients(field, names), ()),
        clocks=block.get("clock", lambda field: read_clocks.clocks(field, names), ()),
        background=block.get("background", lambda field: read_background.background(field, names), None),
        steps=require_unless_program("steps", lambda field: steps(field, names), ()),
        program=program,
        # Parse these last, after all names have been bound.
        always=block.get("always", lambda field: conditions(field, names), ()),
        expect=block.get("expect", lambda field: conditions(field, names, final=True), ()),
        machine=machine,
        previous_machine=block.get("previous_machine", lambda field: _machine(field, file), None),
        needs=block.get("needs", lambda field: tuple(map(Need, _choices(field, _NEEDS))), ()),
        optional=block.get("optional", lambda field: _choices(field, _OPTIONAL), ()),
        requires_effects=block.get("require_effects", Field.boolean, default=True),
        tier=block.get("tier", _tier, PROTOCOL),
    )


def schema() -> Schema:
    """Return the JSON Schema for scenario files as plain data."""
    condition_schemas = {"condition": condition_schema(final=True), "look": condition_schema(final=False)}
    verbs = {**VERBS, **{synonym: VERBS[name] for synonym, name in SYNONYMS.items()}}
    step = one_of(
        *(verb.schema(name) for name, verb in verbs.items()), VERBS["until"].schema("wait"), *FILE_SHORTHAND.values()
    )
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "raftsim scenario",
        **object_with(KEYS, required=("name", "steps")),
        "$defs": {**schemas.DEFINITIONS, **condition_schemas, "request": object_with(REQUEST), "step": step},
    }


def scenario_from_head(
    head: dict[str, Any], file: str, text: str = "", program: Callable[[Any], None] | None = None
) -> Scenario:
    """Build a scenario without steps from a file's other top-level keys. Raises BadScenario if they're invalid."""
    problems = Notes()
    try:
        if "vary" in head:
            raise FieldError(
                Problem(1, 1, "Python scenarios don't support 'vary'. Use 'c.rng' to generate random values")
            )
        scenario = read_scenario(python_values.field_of(head, problems), file, text, program or _no_op)
    except (FieldError, TypeError) as error:
        problem = error.problem if isinstance(error, FieldError) else Problem(1, 1, str(error))
        raise BadScenario(file, [*problems, problem]) from None
    if problems:
        raise BadScenario(file, problems)
    return scenario


def _no_op(_: Any) -> None:
    """Do nothing. This is the program for a scenario whose caller runs each step directly."""


def scenario_directory(file: str) -> Path:
    """Return the scenario's directory, which its state machine path is relative to."""
    return Path(file).parent if file.endswith(FILES) else Path()


def _choices(field: Field, choices: tuple[str, ...]) -> tuple[str, ...]:
    items = field.items("the value") if field.is_sequence else [field]
    return tuple(item.choice(choices) for item in items)


def _tier(field: Field) -> Tier:
    return cast("Tier", field.choice(TIERS))


def _machine(field: Field, file: str) -> NamedMachine:
    name = field.text()
    if not is_machine_name(name):
        raise field.problem(f"expected a state machine such as tickets.py:Tickets, got {field.show()}")
    return NamedMachine(resolve_from(scenario_directory(file), name))


def _join_zones(field: Field) -> list[str]:
    """Return the zones that `join` steps introduce. Errors in those steps are reported later, when they're parsed."""
    zones: list[str] = []
    if not field.is_sequence:
        return zones
    for step in field.node.value:
        for join in _values_of(step, "join"):
            zone_lists = _values_of(join, "zones")
            if zone_lists and zone_lists[0].id == "sequence":
                zones.extend(str(zone.value) for zone in zone_lists[0].value)
    return zones


def _values_of(node: Any, key: str) -> list[Any]:
    """Return the values of `key` in a YAML node, or an empty list if the node isn't a mapping."""
    if node.id != "mapping":
        return []
    return [value for name, value in node.value if name.value == key]


def _name(field: Field) -> str:
    name = field.text()
    if not NAME.fullmatch(name):
        raise field.problem(f"a scenario name can only contain a-z, 0-9, and '-', got {field.show()}")
    return name
