"""Derive steps from the classes in the fault catalog."""

from collections.abc import Callable
from functools import partial
from typing import Any

from raftsim.faults.catalog import STEP_FAULTS
from raftsim.faults.fault import AnyFault, ServerFault
from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.argument_types import Selected, Servers
from raftsim.scenario.language.bound_names import Names
from raftsim.scenario.language.fault_parameters import parameter_schemas, read_parameters, required_keys
from raftsim.scenario.language.schema import object_with
from raftsim.scenario.language.step_table import StepMethods, for_servers, step
from raftsim.scenario.language.yaml_fields import Block, Field
from raftsim.scenario.model.selectors import ALL
from raftsim.scenario.steps.inject_and_repair import InjectFault


def add_catalog_steps(steps: type[StepMethods]) -> None:
    """Give a class a method for each fault that has a step, unless the class has a handwritten one."""
    for name, kind in STEP_FAULTS.items():
        if not hasattr(steps, name):
            setattr(steps, name, _mapping_step(kind) if kind.parameters() else selector_step(kind))


def selector_step(kind: type[ServerFault[Any]], action: type[InjectFault] = InjectFault) -> Callable[..., Selected]:
    """Return the method for a step such as `pause: leader`."""

    def method(self: StepMethods, servers: Servers, *, as_: str | None = None) -> Selected: ...

    return step(for_servers(partial(action, kind)), schemas.SELECTOR)(_named_after(kind, method))


def _mapping_step(kind: type[ServerFault[Any]]) -> Callable[..., Selected]:
    """Return the method for a step such as `slow: {node: leader, apply: 5ms}`."""
    parameters = kind.parameters()
    keys = {"node": schemas.SELECTOR, **parameter_schemas(parameters)}

    def read(block: Block, field: Field, names: Names) -> InjectFault:
        spec = field.block(repr(kind.name), keys)
        values = read_parameters(spec, parameters, kind.defaults())
        if not values and kind.requires_a_parameter:
            alternatives = " or ".join(repr(parameter.key) for parameter in parameters.values())
            raise field.problem(f"{kind.name!r} requires {alternatives}, got {field.show()}")
        return InjectFault(kind, spec.require("node", names.selector, ALL), names.bind(block), values, field.render())

    def method(self: StepMethods, spec: dict[str, Any], *, as_: str | None = None) -> Selected: ...

    schema = object_with(keys, required=("node", *required_keys(parameters, kind.defaults())))
    return step(read, schema)(_named_after(kind, method))


def _named_after[Method: Callable[..., Selected]](kind: type[AnyFault], method: Method) -> Method:
    method.__name__ = method.__qualname__ = kind.name
    method.__doc__ = kind.summary()
    return method
