"""Parse the `background` section, which injects faults at random times."""

from functools import partial
from typing import Final

from raftsim.faults.catalog import BACKGROUND_FAULTS
from raftsim.faults.fault import AnyFault
from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.bound_names import Names
from raftsim.scenario.language.fault_parameters import parameter_schemas, read_parameters, required_keys
from raftsim.scenario.language.read_network import delay
from raftsim.scenario.language.schema import Schema, enum_of, object_with, one_or_list
from raftsim.scenario.language.yaml_fields import Field
from raftsim.scenario.model.scenario_model import Background, BackgroundFaultSpec
from raftsim.scenario.model.selectors import ANY
from raftsim.server.faults.delays import Exponential

DEFAULT_DELAY: Final = Exponential(1.0)


def background(field: Field, names: Names) -> Background:
    block = field.block("'background'", BACKGROUND_KEYS)
    configured = tuple(kind for kind in BACKGROUND_FAULTS if kind in block)
    if not configured:
        raise field.problem(f"'background' requires at least one fault (choose from: {', '.join(BACKGROUND_FAULTS)})")
    picked = block.get("pick", lambda value: tuple(item.choice(configured) for item in value.one_or_more()), configured)
    menu = [block.get(kind, partial(_fault, kind, names=names), None) for kind in picked]
    return Background(
        every=block.require("every", delay, DEFAULT_DELAY),
        menu=tuple(spec for spec in menu if spec is not None),
        use_all="pick" in block,
        keep_quorum=block.get("keep_quorum", Field.boolean, default=True),
        keep_copies=block.get("keep_copies", Field.boolean, default=True),
        min_up_s=block.get("min_up", Field.duration_s, 0.0),
        min_down_s=block.get("min_down", Field.duration_s, 0.0),
    )


def _fault(kind: str, field: Field, names: Names) -> BackgroundFaultSpec:
    block = field.block(f"{kind!r}", BACKGROUND_KEYS[kind]["properties"])
    # The unit of `2x`. Only election timeouts are supported.
    block.get("unit", lambda value: value.choice(("election",)), "")
    server = block.get("node", names.selector, ANY)
    for_s = block.require("for", delay, DEFAULT_DELAY)
    fault = BACKGROUND_FAULTS[kind]
    values = read_parameters(block, fault.background_parameters(), fault.defaults())
    return BackgroundFaultSpec(fault, server, for_s, values)


def _fault_schema(kind: type[AnyFault]) -> Schema:
    parameters = kind.background_parameters()
    common = {"node": schemas.SELECTOR, "for": schemas.DELAY, "unit": enum_of(("election",))}
    return object_with(common | parameter_schemas(parameters), ("for", *required_keys(parameters, kind.defaults())))


BACKGROUND_KEYS: Final = {
    "every": schemas.DELAY,
    "pick": one_or_list(enum_of(BACKGROUND_FAULTS)),
    **dict.fromkeys(("keep_quorum", "keep_copies"), schemas.BOOLEAN),
    **dict.fromkeys(("min_up", "min_down"), schemas.DURATION),
    **{name: _fault_schema(kind) for name, kind in BACKGROUND_FAULTS.items()},
}
