"""The parser and the schema for each type of fault parameter."""

from collections.abc import Callable, Collection, Mapping
from functools import partial
from math import inf
from typing import Final, NamedTuple

from raftsim.faults.parameters import (
    Choice,
    Duration,
    Integer,
    Number,
    Parameter,
    Probability,
    RandomChoice,
    RandomDuration,
)
from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.read_network import delay
from raftsim.scenario.language.schema import Schema, enum_of, object_with, one_of, one_or_list
from raftsim.scenario.language.yaml_fields import Block, Field

FOREVER: Final = "forever"


class _Syntax(NamedTuple):
    read: Callable[[Field], object]
    schema: Schema


def parameter_schemas(parameters: Mapping[str, Parameter]) -> dict[str, Schema]:
    """Return each parameter's schema, by key."""
    return {parameter.key: _syntax(parameter).schema for parameter in parameters.values()}


def required_keys(parameters: Mapping[str, Parameter], optional: Collection[str]) -> list[str]:
    return [parameter.key for name, parameter in parameters.items() if name not in optional]


def read_parameters(block: Block, parameters: Mapping[str, Parameter], optional: Collection[str]) -> dict[str, object]:
    """Return the values that the block specifies, by field name. Errors are added to the block's problems."""
    return {
        name: block.require(parameter.key, _syntax(parameter).read, None)
        for name, parameter in parameters.items()
        if parameter.key in block or name not in optional
    }


def parameter_reader(parameter: Parameter) -> Callable[[Field], object]:
    return _syntax(parameter).read


def _syntax(parameter: Parameter) -> _Syntax:
    match parameter:
        case Duration(may_be_infinite=True):
            return _Syntax(_duration_or_forever, one_of(schemas.DURATION, {"const": FOREVER}))
        case Duration():
            return _Syntax(partial(Field.duration_s, longest_s=parameter.longest_s), schemas.DURATION)
        case Integer():
            return _Syntax(partial(Field.integer, low=parameter.low, high=parameter.high), schemas.AMOUNT)
        case Number():
            return _Syntax(partial(Field.number, low=parameter.low, high=parameter.high), schemas.AMOUNT)
        case Probability():
            return _Syntax(Field.share, schemas.SHARE)
        case Choice():
            return _Syntax(partial(Field.choice, options=parameter.options), enum_of(parameter.options))
        case RandomChoice():
            choices = one_or_list(enum_of(parameter.options))
            return _Syntax(partial(_choices, parameter), one_of(choices, object_with({"choose": choices})))
        case RandomDuration():
            return _Syntax(delay, schemas.DELAY)
    raise TypeError(f"the scenario language has no syntax for {parameter}")


def _duration_or_forever(field: Field) -> float:
    return inf if field.word == FOREVER else field.duration_s()


def _choices(parameter: RandomChoice, field: Field) -> tuple[str, ...]:
    """Parse one option, a list, or a mapping such as `{choose: [halves, ring]}`."""
    if field.is_mapping:
        return field.block(repr(parameter.key), ("choose",)).require("choose", partial(_choices, parameter), ())
    choices = tuple(item.choice(parameter.options) for item in field.one_or_more())
    if not choices:
        raise field.problem(f"expected at least one of {', '.join(parameter.options)}")
    return choices
