"""Variables and their changes, as the client returns them."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True, slots=True)
class Variable:
    """`items` is empty in the results of `Client.list`."""

    namespace: str
    path: str
    create_index: int
    create_time_ns: int
    modify_index: int
    modify_time_ns: int
    items: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Put:
    """A variable was made or changed, or was there when the watch began."""

    variable: Variable


@dataclass(frozen=True, slots=True)
class Deleted:
    """A variable was removed."""

    namespace: str
    path: str


def from_plain(plain: Mapping[str, Any]) -> Variable:
    """A variable from its form in an answer of the machine (raftsim/machine/variable_records.py)."""
    return Variable(
        namespace=plain["Namespace"],
        path=plain["Path"],
        create_index=plain["CreateIndex"],
        create_time_ns=plain["CreateTime"],
        modify_index=plain["ModifyIndex"],
        modify_time_ns=plain["ModifyTime"],
        items=plain.get("Items", {}),
    )
