"""The values that a plan's arguments and settings accept. A list of values serves both to draw and to validate."""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from random import Random
from typing import Any, Final

from raftsim.base.quoting import quoted

_LONGEST_S: Final = 3600


@dataclass(frozen=True)
class Accepted:
    """Values that a generator chooses in its own way. `description` completes the phrase "must be"."""

    description: str
    test: Callable[[Any], bool]


@dataclass(frozen=True)
class Variants:
    """One of several names, each of which requires further arguments."""

    parameters: Mapping[str, Parameters]


@dataclass(frozen=True)
class Nested:
    """A mapping with its own keys."""

    parameters: Parameters


# In a list, repeating a value makes it more likely. A list of numbers also accepts the numbers in between.
type Values = Sequence[Any] | Accepted | Variants | Nested
type Parameters = Mapping[str, Values]
type Choices = Mapping[str, Sequence[Any]]


def integers(low: int, high: int) -> Accepted:
    return Accepted(f"an integer from {low} to {high}", lambda value: type(value) is int and low <= value <= high)


def numbers(low: float, high: float, noun: str = "a number") -> Accepted:
    return Accepted(
        f"{noun} from {low:g} to {high:g}", lambda value: type(value) in (int, float) and low <= value <= high
    )


FLAG: Final = Accepted("true or false", lambda value: isinstance(value, bool))
SECONDS: Final = numbers(0, _LONGEST_S, "a number of seconds")


def draw(parameters: Parameters, rng: Random) -> dict[str, Any]:
    """Return a random value for each parameter that lists its values."""
    return {key: rng.choice(values) for key, values in parameters.items() if isinstance(values, Sequence)}


def check_settings(parameters: Parameters, settings: Mapping[str, Any]) -> None:
    """Raise ValueError unless every setting is known and valid. All of them are optional."""
    for key, value in settings.items():
        require_known("key", key, parameters)
        _check_value(key, value, parameters[key])


def check_arguments(
    owner: str, parameters: Parameters, arguments: Mapping[str, Any], optional: Collection[str] = ()
) -> None:
    """Raise ValueError if one of `owner`'s arguments is unknown, invalid, or missing."""
    expected = dict(parameters)
    for key, values in parameters.items():
        if isinstance(values, Variants):
            _check_value(key, arguments.get(key), values)
            expected.update(values.parameters[arguments[key]])
    for key, value in arguments.items():
        require_known("argument", key, expected)
        _check_value(key, value, expected[key])
    for key in expected:
        if key not in arguments and key not in optional:
            raise ValueError(f"{owner} requires {key!r}")


def require_known(noun: str, word: str, known: Collection[str]) -> None:
    if word not in known:
        hint = f" (choose from: {', '.join(sorted(known))})" if known else ""
        raise ValueError(f"unknown {noun} {quoted(word)}{hint}")


def _check_value(key: str, value: Any, values: Values) -> None:
    accepted = _accepted(values)
    if not accepted.test(value):
        raise ValueError(f"{key} must be {accepted.description}, got {quoted(value)}")
    if isinstance(values, Nested):
        check_arguments(key, values.parameters, value)


def _accepted(values: Values) -> Accepted:
    if isinstance(values, Accepted):
        return values
    if isinstance(values, Nested):
        return Accepted("a mapping", lambda value: isinstance(value, Mapping))
    options: list[Any] = list(values.parameters if isinstance(values, Variants) else dict.fromkeys(values))
    if type(options[0]) is int:
        return integers(min(options), max(options))
    if type(options[0]) is float:
        return numbers(min(options), max(options))
    return Accepted(f"one of {', '.join(map(str, options))}", lambda value: value in options)
