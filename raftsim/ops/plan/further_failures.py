"""Lists what else can fail during a plan: a server, its disk, a link, or a whole zone."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import combinations
from typing import Final

from raftsim.scenario.language.yaml_output import Step

DIES: Final = "dies"
LINK: Final = "link"
DISK: Final = "disk"
ZONE: Final = "zone"


@dataclass(frozen=True, slots=True, order=True)
class Failure:
    """`number`: the order in which failures are told. `servers`: one, the two ends of a link, or those of `zone`."""

    number: int
    kind: str
    servers: tuple[str, ...]
    zone: str = ""

    @property
    def steps(self) -> list[Step]:
        """The failure as steps of a scenario."""
        if self.kind == LINK:
            ends = list(self.servers)
            return [{"link": {"from": ends, "to": ends, "cut": True}}]
        if self.kind == ZONE:
            return [{"crash": list(self.servers)}]
        (name,) = self.servers
        return [{"crash": name}] if self.kind == DIES else [{"wipe": name}, {"restart": name}]

    @property
    def repair(self) -> list[Step]:
        """The steps that undo the failure; none for a lost disk, whose server is started again anyway."""
        if self.kind == LINK:
            return [{"heal": "all"}]
        return [{"restart": list(self.servers)}] if self.kind != DISK else []


def further_failures(servers: Sequence[str], leader: str | None) -> Iterator[Failure]:
    """`servers`: the members that are up. While a leader leads, its followers send each other nothing."""
    links = [pair for pair in combinations(servers, 2) if leader is None or leader in pair]
    failures: list[tuple[str, tuple[str, ...]]] = [(DIES, (name,)) for name in servers]
    failures += [(LINK, pair) for pair in links]
    failures += [(DISK, (name,)) for name in servers]
    for number, (kind, names) in enumerate(failures):
        yield Failure(number, kind, names)


def lost_zones(servers: Sequence[str], zone_of: Mapping[str, str | None]) -> Iterator[Failure]:
    """The failure of each zone in which several of the servers are. `servers`: the members that are up."""
    zones = sorted({zone for name in servers if (zone := zone_of.get(name))})
    for number, zone in enumerate(zones):
        if len(inside := tuple(name for name in servers if zone_of.get(name) == zone)) > 1:
            yield Failure(number, ZONE, inside, zone)
