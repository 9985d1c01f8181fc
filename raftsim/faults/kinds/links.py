"""Faults in the links between servers. Each link has one direction."""

from abc import abstractmethod
from collections.abc import Collection, Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import permutations
from random import Random
from typing import Any, Protocol, Self

from raftsim.faults.fault import AnyFault, Fault, Needs, ServerFault
from raftsim.faults.parameters import Parameter, Probability, RandomChoice, parameter
from raftsim.faults.partition_shapes import SHAPES, Link, links_around

LinkChanges = Mapping[Link, Mapping[str, Any]]  # the `NetworkModel` fields to override for each link


class CuttableLinks(Protocol):
    @property
    def names(self) -> tuple[str, ...]: ...

    def cut_links(self, links: Collection[Link]) -> None:
        """Cut these links, in addition to any that are already cut."""

    def heal(self, but: Collection[Link] = ()) -> None:
        """Heal every cut link except those in `but`."""


class Links(CuttableLinks, Protocol):
    def change_links(self, changes: LinkChanges) -> None:
        """Replace all earlier changes to the links' properties."""

    def clog_links(self, links: Collection[Link], for_s: float, *, may_shorten: bool) -> None:
        """Hold back all messages on these links for `for_s` seconds, then deliver them."""

    def end_clogs(self, but: Collection[Link] = ()) -> None:
        """End the clog on every link except those in `but`, and deliver the messages that it held back."""


@dataclass(frozen=True)
class LinkFault[W: CuttableLinks](Fault[W]):
    needs = Needs.ANY_SERVER

    @property
    def location(self) -> str:
        return ""  # Even an isolation overlaps with the faults of other servers.

    @abstractmethod
    def links(self, names: Sequence[str], /) -> Collection[Link]:
        """Return the links that the fault affects in a cluster of these servers."""


@dataclass(frozen=True)
class Cut(LinkFault[CuttableLinks]):
    """The faults that drop every message on some links."""

    name = "cuts"

    def inject(self, world: CuttableLinks, _earlier: Sequence[Cut], /) -> None:
        world.cut_links(self.links(world.names))

    @classmethod
    def clear(cls, world: CuttableLinks, _location: str, remaining: Sequence[Cut], /) -> None:
        world.heal(but={link for fault in remaining for link in fault.links(world.names)})


@dataclass(frozen=True)
class Isolate(Cut, ServerFault[CuttableLinks]):
    """Isolate servers from all other servers, in both directions. Clients can still reach them."""

    name = "isolate"
    interrupts_service = True

    def links(self, names: Sequence[str], /) -> Collection[Link]:
        return links_around([self.server], {self.server, *names})  # A client's host isn't among the names.


@dataclass(frozen=True)
class Partition(Cut):
    """Partition the network in one of the predefined shapes.

    `servers` lists the servers in the order of their positions in the shape.
    """

    name = "partition"

    shape: str
    servers: tuple[str, ...]

    def links(self, _names: Sequence[str], /) -> Collection[Link]:
        return SHAPES[self.shape](self.servers)

    def unmet_precondition(self, _world: CuttableLinks, /) -> str:
        return "" if len(self.servers) > 1 else "a partition needs at least two servers"

    def describe(self) -> str:
        return f"{self.shape} = {' '.join(self.servers)}"

    @classmethod
    def background_parameters(cls) -> dict[str, Parameter]:
        return {"shapes": RandomChoice("split", tuple(SHAPES))}

    @classmethod
    def for_background(cls, rng: Random, servers: Sequence[str], values: Mapping[str, Any], /) -> Self:
        return cls(rng.choice(values["shapes"]), tuple(rng.sample(servers, len(servers))))


@dataclass(frozen=True)
class CutLinks(Cut):
    """Cut the given links."""

    name = "cut"
    in_background = False

    targets: frozenset[Link]
    is_partition: bool = field(default=False, compare=False, repr=False)

    @property
    def label(self) -> str:
        return Partition.name if self.is_partition else self.name

    def links(self, _names: Sequence[str], /) -> Collection[Link]:
        return self.targets


@dataclass(frozen=True)
class ClogLinks(LinkFault[Links]):
    """Hold back the messages on some links for a time. With `may_shorten`, this replaces a longer clog."""

    name = "clog"
    in_background = False

    targets: frozenset[Link]
    for_s: float
    may_shorten: bool = False

    @property
    def scope(self) -> Hashable:
        return frozenset(self.targets)

    def links(self, _names: Sequence[str], /) -> Collection[Link]:
        return self.targets

    def inject(self, world: Links, _earlier: Sequence[AnyFault], /) -> None:
        world.clog_links(self.targets, self.for_s, may_shorten=self.may_shorten)

    @classmethod
    def clear(cls, world: Links, _location: str, remaining: Sequence[ClogLinks], /) -> None:
        world.end_clogs(but={link for fault in remaining for link in fault.targets})


@dataclass(frozen=True)
class LinkChange(LinkFault[Links]):
    """The faults that change properties of links, such as their delay. The latest value of each property applies."""

    name = "link changes"

    targets: frozenset[Link]

    @property
    def scope(self) -> Hashable:
        return frozenset(self.targets), frozenset(self.properties())

    def links(self, _names: Sequence[str], /) -> Collection[Link]:
        return self.targets

    @abstractmethod
    def properties(self) -> Mapping[str, Any]:
        """Return the `NetworkModel` fields to override."""

    def settings(self, _now_s: float, /) -> Mapping[str, object]:
        return self.properties()

    def inject(self, world: Links, earlier: Sequence[LinkChange], /) -> None:
        world.change_links(_combined_changes([*earlier, self]))

    @classmethod
    def clear(cls, world: Links, _location: str, remaining: Sequence[LinkChange], /) -> None:
        world.change_links(_combined_changes(remaining))


@dataclass(frozen=True)
class ChangeLinks(LinkChange):
    """Change any properties of the given links."""

    name = "link"
    in_background = False

    changes: Mapping[str, Any]

    def properties(self) -> Mapping[str, Any]:
        return self.changes


@dataclass(frozen=True)
class _MessageFault(LinkChange):
    """A fault that affects a fraction of the messages. TCP would hide it from a real product's servers."""

    needs = Needs.RAFTSIM_SERVER

    rate: float = field(metadata=parameter(Probability("rate")))

    def describe(self) -> str:
        return f"{self.rate:.0%}"

    @classmethod
    def for_background(cls, _rng: Random, servers: Sequence[str], values: Mapping[str, Any], /) -> Self:
        return cls(frozenset(permutations(servers, 2)), **values)


@dataclass(frozen=True)
class DuplicateMessages(_MessageFault):
    """Deliver a fraction of all messages twice."""

    name = "duplicate"

    def properties(self) -> Mapping[str, Any]:
        return {"duplicate": self.rate}


@dataclass(frozen=True)
class LoseMessages(_MessageFault):
    """Drop a fraction of all messages."""

    name = "loss"

    def properties(self) -> Mapping[str, Any]:
        return {"loss": self.rate}


def _combined_changes(faults: Sequence[LinkChange]) -> LinkChanges:
    changes: dict[Link, dict[str, Any]] = {}
    for fault in faults:
        for link in fault.targets:
            changes.setdefault(link, {}).update(fault.properties())
    return changes
