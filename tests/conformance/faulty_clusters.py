"""Generate the faults under which the tiers' membership requests are compared. The leader is always n1."""

from itertools import combinations, permutations
from math import inf

from raftsim.faults.kinds.disks import StallDisk
from raftsim.faults.kinds.links import CutLinks
from raftsim.faults.kinds.processes import Crash, Pause
from raftsim.faults.partition_shapes import SHAPES, links_around

LEADER = "n1"
SERVER_FAULTS = (Crash, Pause, lambda server: StallDisk(server, inf))


def voters(size):
    return tuple(f"n{number + 1}" for number in range(size))


def faults_among(names):
    """Return every partition of these servers that's worth comparing, and every fault of a single server."""
    cuts = _every_cut(names) if len(names) <= 3 else _typical_cuts(names)
    partitions = [CutLinks(frozenset(links)) for links in sorted({tuple(sorted(links)) for links in cuts if links})]
    return [*partitions, *(fault(name) for fault in SERVER_FAULTS for name in names)]


def faults_of(server, names):
    """Return the faults of a server that isn't one of the voters in `names`."""
    cuts = [links for others in ([LEADER], names[1:], names) for links in _directions([server], [server, *others])]
    return [*(CutLinks(frozenset(links)) for links in cuts), *(fault(server) for fault in SERVER_FAULTS)]


def _every_cut(names):
    links = list(permutations(names, 2))
    return [cut for count in range(len(links) + 1) for cut in combinations(links, count)]


def _typical_cuts(names):
    """Return the predefined shapes in every position, and what only larger clusters can have.

    That's every split in one or both directions, and every set of broken links between the leader's successors.
    """
    shapes = [shape(order) for shape in SHAPES.values() for order in permutations(names)]
    groups = [group for count in range(1, len(names)) for group in combinations(names, count)]
    splits = [links for group in groups for links in _directions(group, names)]
    pairs = list(combinations(names[1:], 2))
    broken = [chosen for count in range(len(pairs) + 1) for chosen in combinations(pairs, count)]
    return [*shapes, *splits, *({link for pair in chosen for link in permutations(pair)} for chosen in broken)]


def _directions(group, names):
    """Return the links around a group, those that leave it, and those that enter it."""
    around = links_around(group, names)
    outgoing = {(src, dst) for src, dst in around if src in group}
    return [around, outgoing, around - outgoing]


def describe(fault, renamed=None):
    """Describe a fault, with the servers' names replaced according to `renamed`."""
    renamed = renamed or {}
    if isinstance(fault, CutLinks):
        return "cut " + " ".join(
            sorted(f"{renamed.get(src, src)}>{renamed.get(dst, dst)}" for src, dst in fault.targets)
        )
    return f"{fault.name} {renamed.get(fault.server, fault.server)}"


def distinct(faults, interchangeable):
    """Omit the faults that only differ from an earlier one in the order of the `interchangeable` servers."""
    renamings = [dict(zip(interchangeable, order, strict=True)) for order in permutations(interchangeable)]
    seen = set()
    for fault in faults:
        if describe(fault) not in seen:
            seen.update(describe(fault, renamed) for renamed in renamings)
            yield fault
