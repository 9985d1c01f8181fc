"""Conversion of fault models to and from JSON. Input is validated because it can come from any client."""

from collections.abc import Mapping
from dataclasses import fields
from math import inf
from typing import Any, Final

from raftsim.server.faults.delays import Delay, Exponential, LongTail, Normal, Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.faults.message_match import KINDS, OPERATORS, Comparison, Match

DELAYS: Final[dict[str, type[Uniform | Normal | Exponential | LongTail]]] = {
    "uniform": Uniform,
    "normal": Normal,
    "exponential": Exponential,
    "long_tail": LongTail,
}
_MAX_S: Final = 3600.0
_NUMBERS: Final = {"loss": 1.0, "duplicate": 1.0, "bytes_per_s": inf, "queue_bytes": 1 << 40}


def plain_delay(delay: Delay) -> dict[str, list[float]]:
    """Return the distribution's name and parameters, such as `{"uniform": [0.001, 0.002]}`."""
    for name, kind in DELAYS.items():
        if isinstance(delay, kind):
            return {name: [getattr(delay, field.name) for field in fields(kind)]}
    raise TypeError(f"unknown delay distribution: {delay!r}")


def parse_delay(value: object) -> Delay:
    """Parse a delay distribution. Raises ValueError if it's invalid."""
    if not isinstance(value, dict) or len(value) != 1 or not DELAYS.keys() >= value.keys():
        raise ValueError(f"a delay must be one of {', '.join(DELAYS)}, with its parameters")
    ((name, numbers),) = value.items()
    kind = DELAYS[name]
    if not isinstance(numbers, list) or not 1 <= len(numbers) <= len(fields(kind)):
        raise ValueError(f"{name} takes the parameters {', '.join(field.name for field in fields(kind))}")
    try:
        return kind(*(expect_number(number, _MAX_S) for number in numbers))
    except TypeError:
        raise ValueError(f"{name} takes the parameters {', '.join(field.name for field in fields(kind))}") from None


def plain_model(model: NetworkModel) -> dict[str, Any]:
    """Return a link's delay, plus any other properties that differ from a perfect link."""
    plain: dict[str, Any] = {"delay": plain_delay(model.delay), "fifo": model.fifo}
    for name in _NUMBERS:
        value = getattr(model, name)
        if value not in {0, inf}:
            plain[name] = value
    return plain


def difference(model: NetworkModel, usual: NetworkModel) -> str:
    """Describe how a link differs from its usual model, such as `delay 0.3 s, loss 0.1`."""
    parts = []
    if model.delay != usual.delay:
        ((kind, numbers),) = plain_delay(model.delay).items()
        values = " ".join(f"{number:g}" for number in dict.fromkeys(numbers))
        is_constant = len(set(numbers)) <= 1
        parts.append(f"delay {values} s" if is_constant else f"delay {kind} {values} s")
    changed = [name for name in ("loss", "duplicate", "bytes_per_s") if getattr(model, name) != getattr(usual, name)]
    return ", ".join(parts + [f"{name} {getattr(model, name):g}" for name in changed])


def parse_model(value: object) -> NetworkModel:
    """Parse a link model. Raises ValueError if it's invalid.

    Missing properties default to a perfect link with no delay.
    """
    properties = expect_mapping(value, ("delay", "fifo", *_NUMBERS))
    numbers: dict[str, Any] = {
        name: expect_number(properties[name], maximum) for name, maximum in _NUMBERS.items() if name in properties
    }
    delay = parse_delay(properties["delay"]) if "delay" in properties else Uniform(0.0, 0.0)
    return NetworkModel(delay=delay, fifo=properties.get("fifo") is True, **numbers)


def parse_match(value: object) -> Match:
    """Parse a message filter. Raises ValueError if it's invalid.

    The format is `{"kinds": [...], "src": [ids], "dst": [ids], "term": ">= 3", "index": "== 7"}`. Every key is
    optional.
    """
    properties = expect_mapping(value, ("kinds", "src", "dst", "term", "index"))
    conditions: dict[str, Any] = {
        key: frozenset(expect_strings(properties[key])) for key in ("kinds", "src", "dst") if key in properties
    }
    unknown = conditions.get("kinds", frozenset()) - set(KINDS)
    if unknown:
        raise ValueError(f"unknown message kind: {', '.join(sorted(unknown))}")
    conditions |= {key: _comparison(properties[key]).holds for key in ("term", "index") if key in properties}
    return Match(**conditions)


def _comparison(value: object) -> Comparison:
    sign, _, number = str(value).partition(" ")
    if sign not in OPERATORS or not (number.isascii() and number.isdigit() and len(number) < 20):
        raise ValueError(f"expected a comparison such as '>= 3', got {str(value)[:40]!r}")
    return Comparison(sign, int(number))


def expect_mapping(value: object, keys: tuple[str, ...]) -> Mapping[str, Any]:
    """Return `value` if it's a mapping that uses only the given keys. Otherwise, raise ValueError."""
    if not isinstance(value, dict) or not value.keys() <= set(keys):
        raise ValueError(f"expected an object whose keys are among {', '.join(keys)}")
    return value


def expect_strings(value: object) -> list[str]:
    """Return `value` if it's a list of strings. Otherwise, raise ValueError."""
    if not isinstance(value, list) or not all(isinstance(item, str) for item in value):
        raise ValueError("expected a list of strings")
    return value


def expect_number(value: object, maximum: float = inf) -> float:
    """Return `value` if it's a number from 0 to `maximum`. Otherwise, raise ValueError."""
    if isinstance(value, bool) or not isinstance(value, int | float) or not 0 <= value <= maximum:
        raise ValueError(f"expected a number from 0 to {maximum:g}, got {str(value)[:40]}")
    return value
