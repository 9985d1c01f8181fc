"""Group the faults on individual links into the faults that a user would name, such as an isolated server."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import permutations
from typing import Final, Literal

CUT: Final = "cut"
Link = tuple[str, str]  # the names of the source and the target
LinkFaults = Mapping[Link, str]  # each link's CUT, or a description of its fault


@dataclass(frozen=True, slots=True)
class LinkFaultGroup:
    """One fault and the links that it affects.

    `sides` holds the isolated server, the groups of a partition, or the source and the target of a link.
    """

    kind: Literal["isolated", "partition", "cut", "degraded"]
    sides: tuple[tuple[str, ...], ...]
    links: frozenset[Link]
    setting: str = CUT  # for a degraded link, a description such as "loss 0.1"

    @property
    def is_two_way(self) -> bool:
        return len(self.links) > 1

    def is_in_effect(self, faults: LinkFaults) -> bool:
        """Return whether all of this group's links still have a fault, which may now be part of a larger group."""
        return all(faults.get(link) == CUT if self.setting == CUT else link in faults for link in self.links)


def group_link_faults(faults: LinkFaults, names: Sequence[str]) -> list[LinkFaultGroup]:
    """Return groups that cover all of the `faults` between the servers in `names`."""
    cuts = {link for link, setting in faults.items() if setting == CUT}
    groups = list(_isolated_servers(cuts, names))
    isolated = {group.sides[0][0] for group in groups}
    groups += _partition(cuts, [name for name in names if name not in isolated])
    covered = {link for group in groups for link in group.links}
    return [*groups, *_single_links({link: setting for link, setting in faults.items() if link not in covered})]


def _isolated_servers(cuts: set[Link], names: Sequence[str]) -> Iterator[LinkFaultGroup]:
    for name in names:
        links = frozenset(link for link in permutations(names, 2) if name in link)
        if links and links <= cuts:
            yield LinkFaultGroup("isolated", ((name,),), links)


def _partition(cuts: Collection[Link], names: Sequence[str]) -> Iterator[LinkFaultGroup]:
    """Yield a partition if the cuts split `names` into groups that are fully connected and can't reach each other."""
    side_of = {name: tuple(other for other in names if (name, other) not in cuts) for name in names}
    crossing = frozenset((src, dst) for src, dst in permutations(names, 2) if side_of[src] != side_of[dst])
    if crossing and crossing == {link for link in permutations(names, 2) if link in cuts}:
        yield LinkFaultGroup("partition", tuple(dict.fromkeys(side_of.values())), crossing)


def _single_links(faults: LinkFaults) -> Iterator[LinkFaultGroup]:
    for (src, dst), setting in sorted(faults.items()):
        is_two_way = faults.get((dst, src)) == setting
        if not is_two_way or src < dst:
            links = frozenset({(src, dst), (dst, src)} if is_two_way else {(src, dst)})
            yield LinkFaultGroup("cut" if setting == CUT else "degraded", ((src,), (dst,)), links, setting)
