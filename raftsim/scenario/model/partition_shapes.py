"""Network partition shapes. Each shape maps an ordered list of servers to the one-way links to cut."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from itertools import permutations
from typing import Final

LinkSet = set[tuple[str, str]]


def links_between_groups(names: Collection[str], groups: Iterable[Collection[str]]) -> LinkSet:
    """Return all links between servers that don't share a group."""
    together = {pair for group in groups for pair in permutations(group, 2)}
    return set(permutations(names, 2)) - together


def links_of_server(name: str, names: Collection[str]) -> LinkSet:
    """Return all links to and from a server."""
    return {link for link in permutations(names, 2) if name in link}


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
    "isolate_one": lambda names: links_of_server(names[0], names),
    "halves": _halves,
    "bridge": _bridge,
    "ring": _ring,
    "one_way": _one_way,
}
