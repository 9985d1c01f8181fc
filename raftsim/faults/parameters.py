"""The types of fault parameters. The scenario language has a parser and a schema for each."""

from dataclasses import KW_ONLY, dataclass
from typing import Final

REPAIR_KEY: Final = "repair"  # the key that clears a disk's faults


@dataclass(frozen=True)
class Parameter:
    """A value that users specify under `key`. `help` describes it, if the fault's summary doesn't."""

    key: str
    _: KW_ONLY
    help: str = ""


@dataclass(frozen=True)
class Duration(Parameter):
    """A number of seconds. `longest_s` replaces the usual limit, for a duration that no one has to wait for."""

    _: KW_ONLY
    may_be_infinite: bool = False
    longest_s: float | None = None


@dataclass(frozen=True)
class Integer(Parameter):
    """A number in a range. The shrinker reduces it, unless it's a position, where a lower one is no simpler."""

    low: int
    high: int
    _: KW_ONLY
    is_position: bool = False


@dataclass(frozen=True)
class Number(Parameter):
    low: float
    high: float


@dataclass(frozen=True)
class Probability(Parameter):
    """A number from 0 to 1."""


@dataclass(frozen=True)
class Choice(Parameter):
    options: tuple[str, ...]


@dataclass(frozen=True)
class RandomChoice(Parameter):
    """One or more of `options`, to choose from for each injection."""

    options: tuple[str, ...]


@dataclass(frozen=True)
class RandomDuration(Parameter):
    """A `Delay` distribution, to draw from for each injection."""


def parameter(definition: Parameter) -> dict[type[Parameter], Parameter]:
    """Return the metadata that makes a dataclass field a parameter. A field with a default is optional."""
    return {Parameter: definition}
