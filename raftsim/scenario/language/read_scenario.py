"""Reads a whole scenario from its YAML document, each key with the reader of its subject."""

from __future__ import annotations

import re
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

from raftsim.agent.import_state_machine import NamedMachine, found_from, is_machine_name
from raftsim.machine.standard import standard_machine
from raftsim.products.facts import keys_of_twin
from raftsim.scenario.language import read_clients, read_cluster, step_table
from raftsim.scenario.language import schema as are
from raftsim.scenario.language.bound_names import Names
from raftsim.scenario.language.read_basic_steps import BasicSteps
from raftsim.scenario.language.read_conditions import condition_schema, conditions
from raftsim.scenario.language.read_faults import FaultSteps
from raftsim.scenario.language.read_operator_steps import REQUEST, OperatorSteps
from raftsim.scenario.language.schema import Schema, an_object, one_of, some
from raftsim.scenario.language.step_table import step, verbs_of
from raftsim.scenario.language.yaml_fields import BadScenario, Block, Field, Mistake, Notes, Problem, did_you_mean
from raftsim.scenario.model.scenario_model import Cluster, Disks, Network, Scenario, Step
from raftsim.scenario.steps.run_phases import Repeat

# Reads steps from YAML. `VERBS` has every step of the language.

MAX_STEPS: Final = 200
_SYNONYMS: Final = {  # words of the page and of other tools
    "freeze": "pause",
    "kill": "crash",
    "read": "get",
    "sleep": "run",
    "wait": "run",
    "write": "put",
}


def _repeat(block: Block, field: Field, names: Names) -> Repeat:
    return Repeat(field.integer(1, MAX_STEPS), block.need("steps", lambda value: steps(value, names), ()))


class ClusterSteps(BasicSteps, OperatorSteps, FaultSteps):
    """All steps, as the methods of `Cluster`."""

    @step(_repeat, are.AMOUNT, "steps")
    def repeat(self, count: int, **beside: Any) -> None:
        """Take the list `steps` several times."""


VERBS: Final = verbs_of(ClusterSteps)


def steps(field: Field, names: Names) -> tuple[Step, ...]:
    read: list[Step] = []
    for item in field.items("'steps'"):
        try:
            taken = read_step(item, names)
            read += taken.action.unrolled if isinstance(taken.action, Repeat) else (taken,)
        except Mistake as mistake:
            field.noted.append(mistake.problem)
            _assume_names(item, names)
        if len(read) > MAX_STEPS:
            raise item.problem(f"at most {MAX_STEPS} steps")
    if not read and not field.noted:
        raise field.problem("a scenario needs at least one step")
    return tuple(read)


def read_step(field: Field, names: Names) -> Step:
    """One mapping. Raises Mistake."""
    if not field.is_mapping or not field.node.value:
        raise field.problem(f"a step is a mapping such as 'crash: leader', got {field.show()}")
    keys = [Field(key, field.noted) for key, _ in field.node.value]
    verbs = [key for key in keys if key.word in VERBS]
    if not verbs:
        word = keys[0].word
        raise keys[0].problem(f"unknown step {word!r}{did_you_mean(_SYNONYMS.get(word, word), VERBS)}")
    name = verbs[0].word
    verb = VERBS[name]
    for other in verbs[1:]:
        if other.word not in verb.keys:
            raise other.problem(f"a step does one thing; {other.word!r} needs a '-' of its own")
    block = field.block(f"{name!r}", (name, *verb.keys))
    action = verb.read(block, block.entries[name][1], names)
    names.taken(name)
    return Step(verbs[0].line, name, action)


def _assume_names(field: Field, names: Names) -> None:
    """Take the name that a broken step binds for bound, so that later steps with that name are no mistakes."""
    for key, value in field.node.value if field.is_mapping else ():
        if key.value == "as":
            names.assume(Field(value, field.noted).word)


FILES: Final = (".yaml", ".yml", ".json", ".py")  # a scenario can also have a name that is no path
NAME = re.compile(r"[a-z0-9][a-z0-9-]{0,63}")
CHOICE_KEYS: Final[dict[str, Schema]] = {  # of a value under `vary`
    **{kind: {"type": "array", "minItems": 1} for kind in ("uniform", "choose", "subset")},
    "at_least": {"type": "integer"},
}
KEYS: Final[dict[str, Schema]] = {
    "name": {"type": "string", "pattern": f"^{NAME.pattern}$"},
    **dict.fromkeys(("about", "paper", "violates"), are.TEXT),
    "vary": are.mapped(an_object(CHOICE_KEYS)),
    "machine": are.TEXT,
    "cluster": an_object(read_cluster.KEYS),
    "settings": an_object(read_cluster.SETTING_KEYS),
    "network": an_object(read_cluster.NETWORK_KEYS),
    "disks": an_object(read_cluster.DISK_KEYS),
    "clock": {"type": "object", "additionalProperties": an_object(read_clients.CLOCK_KEYS)},
    "clients": are.listed(an_object(read_clients.KEYS, required=("name",))),
    "background": an_object(read_clients.BACKGROUND_KEYS, required=("every",)),
    "steps": are.listed(are.reference("step"), maxItems=MAX_STEPS),
    "always": some(are.LOOK),
    "expect": are.CONDITIONS,
}


def schema() -> Schema:
    """The JSON Schema of scenario files, as plain data."""
    looks = {"condition": condition_schema(final=True), "look": condition_schema(final=False)}
    step = one_of(*(verb.schema(name) for name, verb in VERBS.items()))
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "A scenario of raftsim",
        **an_object(KEYS, required=("name", "steps")),
        "$defs": {**are.DEFINITIONS, **looks, "request": an_object(REQUEST), "step": step},
    }


def headed(head: dict[str, Any], file: str, text: str = "", program: Callable[[Any], None] | None = None) -> Scenario:
    """A scenario without steps, from the keys that a file has above them. Raises BadScenario."""
    noted = Notes()
    try:
        if "vary" in head:
            raise Mistake(Problem(1, 1, "a program draws by itself what varies, from 'c.rng'"))
        scenario = read_scenario(step_table.field_of(head, noted), file, text, program or _nothing)
    except (Mistake, TypeError) as error:
        problem = error.problem if isinstance(error, Mistake) else Problem(1, 1, str(error))
        raise BadScenario(file, [*noted, problem]) from None
    if noted:
        raise BadScenario(file, noted)
    return scenario


def _nothing(_: Any) -> None:
    """The program of a scenario whose steps are taken one by one."""


def read_scenario(root: Field, file: str, text: str, program: Callable[[Any], None] | None = None) -> Scenario:
    block = root.block("a scenario", KEYS)
    cluster = block.get("cluster", lambda field: read_cluster.read_cluster(field, keys_of_twin(text)), Cluster())
    machine = block.get("machine", lambda field: _machine(field, file), standard_machine)
    if "machine" in block:
        cluster = read_cluster.with_early_snapshots(cluster)
    cluster = block.get("settings", lambda field: read_cluster.settings(field, cluster), cluster)
    root.noted.election_s = cluster.settings.election_timeout_min_s
    zones = {*cluster.zone_of.values(), *block.get("steps", _zones_of_joining, ())}
    known = Names(cluster.names, zones, cluster)
    return Scenario(
        file=file,
        text=text,
        varies={},
        name=block.need("name", _name, ""),
        about=" ".join(block.get("about", Field.text, "").split()),
        paper=block.get("paper", Field.text, ""),
        violates=block.get("violates", Field.text, ""),
        cluster=cluster,
        network=block.get("network", lambda field: read_cluster.network(field, zones), Network()),
        disks=block.get("disks", read_cluster.disks, Disks()),
        clients=block.get("clients", lambda field: read_clients.clients(field, known), ()),
        clocks=block.get("clock", lambda field: read_clients.clocks(field, known), ()),
        background=block.get("background", lambda field: read_clients.background(field, known), None),
        steps=(block.need if program is None else block.get)("steps", lambda field: steps(field, known), ()),
        program=program,
        # Read last, when every name is bound.
        always=block.get("always", lambda field: conditions(field, known), ()),
        expect=block.get("expect", lambda field: conditions(field, known, final=True), ()),
        machine=machine,
    )


def folder_of(file: str) -> Path:
    """The folder of a scenario, from which the path of its machine is found."""
    return Path(file).parent if file.endswith(FILES) else Path()


def _machine(field: Field, file: str) -> NamedMachine:
    name = field.text()
    if not is_machine_name(name):
        raise field.problem(f"expected a machine such as tickets.py:Tickets, got {field.show()}")
    return NamedMachine(found_from(folder_of(file), name))


def _zones_of_joining(field: Field) -> set[str]:
    """The zones that `join` steps define. Mistakes in these steps are reported when the steps are read."""
    joining: set[str] = set()
    for node in field.node.value if field.is_sequence else ():
        for verb, what in node.value if node.id == "mapping" else ():
            if verb.value == "join" and what.id == "mapping":
                zones = next((value for key, value in what.value if key.value == "zones"), None)
                joining.update(str(zone.value) for zone in (zones.value if zones and zones.id == "sequence" else ()))
    return joining


def _name(field: Field) -> str:
    name = field.text()
    if not NAME.fullmatch(name):
        raise field.problem(f"a scenario's name is made of a-z, 0-9 and '-', got {field.show()}")
    return name
