"""The types that the client returns for variables and watch events."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from raftsim.machine.variable_types import VariableData


@dataclass(frozen=True, slots=True)
class Variable:
    """A variable and its metadata. `items` is empty in results from `Client.list`."""

    namespace: str
    path: str
    create_index: int
    create_time_ns: int
    modify_index: int
    modify_time_ns: int
    items: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Put:
    """A variable was created or updated, or already existed when the watch started."""

    variable: Variable


@dataclass(frozen=True, slots=True)
class Deleted:
    """A variable was deleted."""

    namespace: str
    path: str


def from_plain(plain: VariableData) -> Variable:
    """Build a Variable from a state machine result."""
    return Variable(
        namespace=plain["Namespace"],
        path=plain["Path"],
        create_index=plain["CreateIndex"],
        create_time_ns=plain["CreateTime"],
        modify_index=plain["ModifyIndex"],
        modify_time_ns=plain["ModifyTime"],
        items=plain.get("Items", {}),
    )
