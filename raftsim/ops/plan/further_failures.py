"""Lists what else can fail during a plan: a server, its disk, a link, or a whole zone.

A server or a zone fails by losing power, because a silent failure takes longer to notice than a crash.
"""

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
    """A further failure. `number` sets the order of reporting. `servers` has one server, a link's ends, or a zone."""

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
            return [{"power_off": list(self.servers)}]
        (name,) = self.servers
        return [{"power_off": name}] if self.kind == DIES else [{"wipe": name}, {"restart": name}]

    @property
    def repair(self) -> list[Step]:
        """The steps that undo the failure. A lost disk has none, because its server is already restarted."""
        if self.kind == LINK:
            return [{"heal": "all"}]
        return [{"start": list(self.servers)}] if self.kind != DISK else []


def further_failures(servers: Sequence[str], leader: str | None, *, with_disks: bool) -> Iterator[Failure]:
    """Yield the failures of the members that are up. Only the leader's links matter, as followers don't use theirs."""
    links = [pair for pair in combinations(servers, 2) if leader is None or leader in pair]
    failures: list[tuple[str, tuple[str, ...]]] = [(DIES, (name,)) for name in servers]
    failures += [(LINK, pair) for pair in links]
    failures += [(DISK, (name,)) for name in servers if with_disks]
    for number, (kind, names) in enumerate(failures):
        yield Failure(number, kind, names)


def lost_zones(servers: Sequence[str], zone_of: Mapping[str, str | None]) -> Iterator[Failure]:
    """Yield the failure of each zone that has any of these servers."""
    zones = sorted({zone for name in servers if (zone := zone_of.get(name))})
    for number, zone in enumerate(zones):
        yield Failure(number, ZONE, tuple(name for name in servers if zone_of.get(name) == zone), zone)
