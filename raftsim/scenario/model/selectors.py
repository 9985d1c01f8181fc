"""Selectors, which match servers by name, role, or zone.

A selector is resolved when its step runs, because leadership can change during a scenario.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Final

from raftsim.scenario.model.observed_state import ObservedState

KEYS: Final = ("others", "zone", "zone_of")  # of the selectors that are mappings


@dataclass(frozen=True, slots=True)
class Selector:
    """A rule for selecting servers.

    `text` is the selector as written in the file. `find` returns the servers that currently match, if any. `is_random`
    means that each call may return different servers.
    """

    text: str
    find: Callable[[ObservedState], tuple[str, ...]]
    is_random: bool = False


def named(name: str) -> Selector:
    """Select the server with this name, or the servers that a step bound to it."""
    return Selector(name, lambda view: view.server_groups.bound.get(name, (name,)))


def member(group: str, number: int) -> Selector:
    """Select one of the servers bound to the name `group`, by its 0-based position in the binding step."""
    return Selector(f"{group}.{number}", lambda view: view.server_groups.bound.get(group, ())[number : number + 1])


def numbered_follower(text: str, number: int) -> Selector:
    """Select a follower by its 1-based position in name order, as in `follower:2`."""
    return Selector(text, lambda view: tuple(view.selectable_followers()[number - 1 : number]))


def in_zone(zone: str) -> Selector:
    return Selector(
        f"zone: {zone}", lambda view: tuple(name for name in _all(view) if view.server_groups.zone_of.get(name) == zone)
    )


def zone_of(inner: Selector) -> Selector:
    """Select all servers in the zones of the servers that `inner` matches."""

    def find(view: ObservedState) -> tuple[str, ...]:
        zone_by_name = view.server_groups.zone_of
        zones = {zone_by_name.get(name) for name in inner.find(view)} - {None}
        return tuple(name for name in _all(view) if zone_by_name.get(name) in zones)

    return Selector(f"zone_of: {inner.text}", find, inner.is_random)


def others(inner: Selector) -> Selector:
    """Select all servers that `inner` doesn't match. If `inner` matches nothing, select nothing."""

    def find(view: ObservedState) -> tuple[str, ...]:
        excluded = inner.find(view)
        return tuple(name for name in _all(view) if name not in excluded) if excluded else ()

    return Selector(f"others: {inner.text}", find, inner.is_random)


def union(inner: Sequence[Selector]) -> Selector:
    """Select every server that matches any of these selectors, in order and without duplicates."""

    def find(view: ObservedState) -> tuple[str, ...]:
        return tuple(dict.fromkeys(name for selector in inner for name in selector.find(view)))

    text = ", ".join(selector.text for selector in inner)
    return Selector(f"[{text}]", find, any(selector.is_random for selector in inner))


def _leader(view: ObservedState) -> tuple[str, ...]:
    leader = view.leader()
    return () if leader is None else (leader,)


def _one_of(names: Sequence[str], view: ObservedState) -> tuple[str, ...]:
    return (view.server_groups.rng.choice(names),) if names else ()


def _majority(view: ObservedState) -> tuple[str, ...]:
    """Randomly choose the smallest majority of the servers in the leader's configuration."""
    return _sample(view, lambda voters: voters // 2 + 1)


def _minority(view: ObservedState) -> tuple[str, ...]:
    """Randomly choose the largest minority of the servers in the leader's configuration."""
    return _sample(view, lambda voters: (voters - 1) // 2)


def _sample(view: ObservedState, size: Callable[[int], int]) -> tuple[str, ...]:
    leader = view.leader()
    names = view.members(leader) if leader is not None else view.server_groups.in_service()
    if not names:
        return ()
    return tuple(sorted(view.server_groups.rng.sample(names, size(len(names)))))


def _all(view: ObservedState) -> tuple[str, ...]:
    return view.server_groups.names


LEADER = Selector("leader", _leader)
ANY = Selector("any", lambda view: _one_of(view.members_in_service(), view), is_random=True)
ALL = Selector("all", _all)
WORDS = {
    "leader": LEADER,
    "follower": Selector("follower", lambda view: _one_of(view.selectable_followers(), view), is_random=True),
    "any": ANY,
    "minority": Selector("minority", _minority, is_random=True),
    "majority": Selector("majority", _majority, is_random=True),
    "all": ALL,
}
