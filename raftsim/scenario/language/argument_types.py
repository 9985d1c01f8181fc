"""The types of the values that Python programs pass to steps."""

from collections.abc import Mapping, Sequence
from collections.abc import Set as AbstractSet
from datetime import timedelta
from typing import Any, Protocol

type Duration = str | float | timedelta
"""A time such as `"1m30s"` or `"2x"` (two election timeouts), a number of seconds, or a `timedelta`."""

type Servers = str | Sequence[Servers] | AbstractSet[str] | Mapping[str, Servers]
"""A selector, such as `"n1"`, `"leader"`, `["n1", "n2"]`, or `{"zone": "eu"}`."""

type Selected = Any
"""The name of the server that a step acted on, or a tuple of names if it selected a group."""


class SelectorStep(Protocol):
    """The method for a fault without parameters."""

    def __call__(self, servers: Servers, *, as_: str | None = None) -> Selected: ...


class MappingStep(Protocol):
    """The method for a fault with parameters."""

    def __call__(self, spec: dict[str, Any], *, as_: str | None = None) -> Selected: ...
