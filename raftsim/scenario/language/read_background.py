"""Parse the `background` section, which injects faults at random times."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any, Final

from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.bound_names import Names
from raftsim.scenario.language.read_network import delay
from raftsim.scenario.language.schema import Schema, enum_of, object_with, one_of, one_or_list
from raftsim.scenario.language.yaml_fields import Field
from raftsim.scenario.model.partition_shapes import SHAPES
from raftsim.scenario.model.scenario_model import Background, BackgroundFaultSpec
from raftsim.scenario.model.selectors import ANY
from raftsim.server.faults.delays import Exponential

DEFAULT_DELAY: Final = Exponential(1.0)


def background(field: Field, names: Names) -> Background:
    block = field.block("'background'", BACKGROUND_KEYS)
    configured = tuple(kind for kind in MENU if kind in block)
    if not configured:
        raise field.problem(f"'background' requires at least one fault (choose from: {', '.join(MENU)})")
    picked = block.get("pick", lambda value: tuple(item.choice(configured) for item in value.one_or_more()), configured)
    menu = [block.get(kind, partial(_fault, kind, names=names), None) for kind in picked]
    return Background(
        every=block.require("every", delay, DEFAULT_DELAY),
        menu=tuple(chance for chance in menu if chance is not None),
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
    argument = MENU[kind]
    if argument is None:
        return BackgroundFaultSpec(kind, server, for_s, value=None)
    key, read, _ = argument
    return BackgroundFaultSpec(kind, server, for_s, value=block.require(key, read, None))


def _fault_schema(kind: str) -> Schema:
    argument_schema = {}
    if argument := MENU[kind]:
        key, _, schema = argument
        argument_schema[key] = schema
    return object_with(
        {"node": schemas.SELECTOR, "for": schemas.DELAY, "unit": enum_of(("election",)), **argument_schema},
        ("for", *argument_schema),
    )


def _shapes(field: Field) -> tuple[str, ...]:
    """Parse a single partition shape, or a choice such as `{choose: [halves, ring]}`."""
    if field.is_mapping:
        field = field.block("'split'", ("choose",)).entries["choose"][1]
    return tuple(item.choice(SHAPES) for item in field.one_or_more())


_SHAPES: Final = one_or_list(enum_of(SHAPES))
# Maps each fault to its argument's key, parser, and schema, or to None if it takes no argument.
MENU: Final[dict[str, tuple[str, Callable[[Field], Any], Schema] | None]] = {
    "crash": None,
    "pause": None,
    "isolate": None,
    "partition": ("split", _shapes, one_of(_SHAPES, object_with({"choose": _SHAPES}))),
    "slow_disk": ("fsync", delay, schemas.DELAY),
    "duplicate": ("rate", Field.share, schemas.SHARE),
    "loss": ("rate", Field.share, schemas.SHARE),
    "wipe": None,
}
BACKGROUND_KEYS: Final = {
    "every": schemas.DELAY,
    "pick": one_or_list(enum_of(MENU)),
    **dict.fromkeys(("keep_quorum", "keep_copies"), schemas.BOOLEAN),
    **dict.fromkeys(("min_up", "min_down"), schemas.DURATION),
    **{kind: _fault_schema(kind) for kind in MENU},
}
