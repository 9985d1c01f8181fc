"""The parameters of the catalog's faults, as the `inject` action of either tier accepts them."""

from typing import Final

from raftsim.bughunt.plans.arguments import SECONDS, Accepted, Parameters, Values, integers, numbers
from raftsim.faults.parameters import Choice, Duration, Integer, Number, Parameter, Probability
from raftsim.storm.fault_menu import DRAWN_FAULTS, FOREVER


def _values(parameter: Parameter) -> Values:
    match parameter:
        case Choice():
            return parameter.options
        case Integer():
            return integers(parameter.low, parameter.high)
        case Number():
            return numbers(parameter.low, parameter.high)
        case Probability():
            return numbers(0, 1)
        case Duration(may_be_infinite=True):
            return Accepted(
                f"{SECONDS.description}, or {FOREVER}", lambda value: value == FOREVER or SECONDS.test(value)
            )
        case Duration():
            return SECONDS
    raise TypeError(f"plans don't support parameters of type {type(parameter).__name__}")


FAULT_PARAMETERS: Final[dict[str, Parameters]] = {
    name: {field: _values(parameter) for field, parameter in kind.parameters().items()}
    for name, kind in DRAWN_FAULTS.items()
}
