"""The base classes for faults.

A fault is an immutable value, such as `Pause("n2")`. It acts on a *world* through the methods of a protocol, which are
called its primitives. The simulator, the grader, and live clusters each implement the primitives that they can.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import MISSING, dataclass, fields
from enum import IntEnum, auto
from random import Random
from typing import Any, ClassVar, Self

from raftsim.faults.parameters import Parameter

EffectCount = Callable[[], int]  # how many times a fault has taken effect, or True if effects aren't counted
Draw = Callable[[Random], tuple[object, ...]]  # returns random values for a fault's parameters


@dataclass(frozen=True)
class Effect:
    """The evidence that a fault affected the cluster. A run proves nothing if one of its faults didn't."""

    count: EffectCount
    no_effect_reason: str


class Needs(IntEnum):
    """How much control over the servers a fault needs. A world that offers one level also offers the lower ones."""

    ANY_SERVER = auto()  # including a real product's
    RAFTSIM_SERVER = auto()
    SIMULATION = auto()


@dataclass(frozen=True)
class Fault[W](ABC):
    """A fault in a world that has the given primitives. The manual shows the first line of a subclass's docstring.

    A class that defines `clear` forms a *family* with its subclasses. The faults in a family can overlap, so `inject`
    and `clear` receive those that are active at the same location, oldest first. They don't receive a fault that a
    later one has replaced (see `scope`).
    """

    name: ClassVar[str]
    aliases: ClassVar[tuple[str, ...]] = ()
    family: ClassVar[type[Fault[Any]]]
    needs: ClassVar[Needs] = Needs.SIMULATION
    needs_files: ClassVar[bool] = False  # whether simulated servers must run the real log code on simulated files
    ended_by: ClassVar[tuple[type[Fault[Any]], ...]] = ()  # faults that end this one if they hit the same server
    interrupts_service: ClassVar[bool] = False  # whether the server no longer counts toward a quorum
    in_background: ClassVar[bool] = True  # whether a scenario's `background` section offers it

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        if "clear" in vars(cls):
            cls.family = cls

    @property
    def label(self) -> str:
        """The name under which the user asked for the fault."""
        return self.name

    @property
    def location(self) -> str:
        """The server whose state the fault changes, or "" for the network."""
        return ""

    @property
    def scope(self) -> Hashable:
        """What the fault changes, or None if it never replaces another fault.

        While it's active, a fault replaces the earlier ones with the same class, location, and scope. This keeps faults
        that are never cleared from slowing down later ones.
        """
        return None

    def unmet_precondition(self, _world: W, /) -> str:
        """Return why the fault can't be injected right now, or "" if it can."""
        return ""

    @abstractmethod
    def inject(self, world: W, earlier: Sequence[Any], /) -> Effect | None:
        """Apply the fault. Return None if its effect is certain, or is measured on the links.

        Raises ValueError if a parameter doesn't fit the world's current state.
        """

    @classmethod
    @abstractmethod
    def clear(cls, world: W, location: str, remaining: Sequence[Any], /) -> None:
        """Undo the family's faults at a location, except the `remaining` ones. There may be nothing to undo."""

    @classmethod
    def needs_repair(cls, _world: W, _location: str, active: Sequence[Any], /) -> bool:
        """Return whether `clear` has anything to undo."""
        return bool(active)

    def settings(self, _now_s: float, /) -> Mapping[str, object]:
        """Return the settings that the fault changes. It has no effect once other faults have overridden them all."""
        return {}

    @staticmethod
    def overrides(current: Any, new: Any, /) -> bool:
        """Return whether a setting's new value makes a difference. `current` is None if the setting has no value."""
        return bool(new != current)

    def describe(self) -> str:
        """Return what a run's output shows after the name of a background fault."""
        return self.location

    @classmethod
    def summary(cls) -> str:
        return (cls.__doc__ or "").partition("\n")[0]

    @classmethod
    def parameters(cls) -> dict[str, Parameter]:
        """Return the parameters, by field name."""
        return {field.name: field.metadata[Parameter] for field in fields(cls) if Parameter in field.metadata}

    @classmethod
    def defaults(cls) -> dict[str, object]:
        """Return the defaults of the optional parameters, by field name."""
        return {field.name: field.default for field in fields(cls) if field.default is not MISSING}

    @classmethod
    def background_parameters(cls) -> dict[str, Parameter]:
        """Return the parameters in a scenario's `background` section."""
        return cls.parameters()

    @classmethod
    def for_background(cls, _rng: Random, _servers: Sequence[str], values: Mapping[str, Any], /) -> Self:
        """Create a background fault from `background_parameters`. A `ServerFault` gets one server, and others all."""
        return cls(**values)


@dataclass(frozen=True)
class ServerFault[W](Fault[W]):
    """A fault that targets one server.

    With `has_step`, it's a scenario step and a method of `Cluster`. Each of the `draws` is one entry in the swarm's
    menu of faults that a cluster must recover from.
    """

    has_step: ClassVar[bool] = True
    requires_a_parameter: ClassVar[bool] = False  # whether the fault does nothing if every parameter has its default
    draws: ClassVar[tuple[Draw, ...]] = ()

    server: str

    @property
    def location(self) -> str:
        return self.server

    def describe(self) -> str:
        return self.server

    @classmethod
    def for_background(cls, _rng: Random, servers: Sequence[str], values: Mapping[str, Any], /) -> Self:
        return cls(servers[0], **values)


@dataclass(frozen=True)
class InstantFault[W](ServerFault[W]):
    """A fault that leaves nothing to clear, so it's never active."""

    @classmethod
    def clear(cls, _world: W, _location: str, _remaining: Sequence[Any], /) -> None:
        """Do nothing."""


AnyFault = Fault[Any]
