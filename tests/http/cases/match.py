"""Matchers for responses: YAML tags of the case files for parts without a fixed value.

`!any x`, `!like REGEX`, `!above N`, `!is integer`, `!with ELEMENT` (a list with such an element).
"""

import re
from typing import Any, Final

_KINDS: Final[dict[str, tuple[type, ...]]] = {
    "integer": (int,),
    "number": (int, float),
    "string": (str,),
    "boolean": (bool,),
    "object": (dict,),
    "array": (list,),
}


class Mismatch(AssertionError):
    """The response differs from the expectation."""


class Tag:
    """`check` raises Mismatch if a value does not match. `place`: the position of the value in the response."""

    def __init__(self, told: Any) -> None:
        self.told = told

    @classmethod
    def from_yaml(cls, constructor: Any, node: Any) -> Tag:
        if node.id == "scalar":
            return cls(constructor.construct_scalar(node))
        return cls(constructor.construct_mapping(node, deep=True))

    def check(self, value: Any, place: str) -> None:
        raise NotImplementedError

    def __repr__(self) -> str:
        return f"{type(self).__name__} {self.told!r}"


class Anything(Tag):
    yaml_tag = "!any"

    def check(self, value: Any, place: str) -> None:
        """Any value matches."""


class Like(Tag):
    yaml_tag = "!like"

    def check(self, value: Any, place: str) -> None:
        expect(isinstance(value, str) and re.search(self.told, value), place, value, self)


class Above(Tag):
    yaml_tag = "!above"

    def check(self, value: Any, place: str) -> None:
        expect(type(value) in (int, float) and value > float(self.told), place, value, self)


class Is(Tag):
    yaml_tag = "!is"

    def check(self, value: Any, place: str) -> None:
        expect(type(value) in _KINDS[self.told], place, value, self)


class With(Tag):
    yaml_tag = "!with"

    def check(self, value: Any, place: str) -> None:
        expect(isinstance(value, list) and any(_fits(item, self.told) for item in value), place, value, self)


TAGS: Final = (Anything, Like, Above, Is, With)


def expect(right: object, place: str, value: Any, wanted: Any) -> None:
    if not right:
        raise Mismatch(f"{place} is {value!r}, not {wanted!r}")


def check(value: Any, wanted: Any, place: str = "body", *, part: bool = False) -> None:
    """Raises Mismatch unless `value` equals `wanted`. `part`: `value` may have more keys, also in nested objects."""
    if isinstance(wanted, Tag):
        wanted.check(value, place)
    elif isinstance(wanted, dict) and isinstance(value, dict):
        missing = wanted.keys() - value.keys()
        more = set() if part else value.keys() - wanted.keys()
        expect(not missing and not more, place, value, wanted)
        for key in wanted:
            check(value[key], wanted[key], f"{place}.{key}", part=part)
    elif isinstance(wanted, list) and isinstance(value, list):
        expect(len(value) == len(wanted), place, value, wanted)
        for number, (item, want) in enumerate(zip(value, wanted, strict=True)):
            check(item, want, f"{place}[{number}]", part=part)
    else:
        expect(type(value) is type(wanted) and value == wanted, place, value, wanted)


def _fits(value: Any, wanted: Any) -> bool:
    try:
        check(value, wanted, part=True)
    except Mismatch:
        return False
    return True
