"""Network partition shapes. Each shape maps an ordered list of servers to the one-way links to cut."""

from collections.abc import Callable, Collection, Iterable, Sequence
from itertools import permutations
from typing import Final

Link = tuple[str, str]  # the names of the sender and the receiver
LinkSet = set[Link]


def links_between_groups(names: Collection[str], groups: Iterable[Collection[str]]) -> LinkSet:
    """Return all links between servers that don't share a group."""
    together = {pair for group in groups for pair in permutations(group, 2)}
    return set(permutations(names, 2)) - together


def with_unlisted(
    groups: Sequence[tuple[str, ...]], names: Iterable[str], *, isolated: bool = False
) -> list[tuple[str, ...]]:
    """Return the groups, plus one for all the servers that they don't list, or one for each if they're `isolated`."""
    unlisted = tuple(name for name in names if not any(name in group for group in groups))
    added = [(name,) for name in unlisted] if isolated else [unlisted]
    return [group for group in (*groups, *added) if group]


def links_around(group: Collection[str], names: Collection[str]) -> LinkSet:
    """Return all links between a group and the other servers."""
    return {(src, dst) for src, dst in permutations(names, 2) if (src in group) != (dst in group)}


def is_partial(names: Collection[str], cuts: Collection[Link]) -> bool:
    """Return whether some server is still connected to both ends of a cut link."""
    broken = {frozenset(link) for link in cuts}
    return any(
        name not in ends and all(frozenset((name, end)) not in broken for end in ends)
        for ends in broken
        for name in names
    )


def _halves(names: Sequence[str]) -> LinkSet:
    half = len(names) // 2
    return links_between_groups(names, [names[:half], names[half:]])


def _bridge(names: Sequence[str]) -> LinkSet:
    """Split the servers into two halves that both include the first server."""
    half = (len(names) + 1) // 2
    return links_between_groups(names, [names[:half], [names[0], *names[half:]]])


def _ring(names: Sequence[str]) -> LinkSet:
    """Arrange the servers in a ring, where each one only hears from the smallest majority centered on itself."""
    size = len(names)
    majority = size // 2 + 1
    offsets = range(-((majority - 1) // 2), majority // 2 + 1)
    neighbors = {names[position]: {names[(position + offset) % size] for offset in offsets} for position in range(size)}
    return {(src, dst) for src, dst in permutations(names, 2) if src not in neighbors[dst]}


def _one_way(names: Sequence[str]) -> LinkSet:
    """Cut the first server's outgoing links, so that it can receive messages but not send them."""
    return {(names[0], other) for other in names[1:]}


SHAPES: Final[dict[str, Callable[[Sequence[str]], LinkSet]]] = {
    "isolate_one": lambda names: links_around(names[:1], names),
    "halves": _halves,
    "bridge": _bridge,
    "ring": _ring,
    "one_way": _one_way,
}
