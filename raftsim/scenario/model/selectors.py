"""Selectors, which find servers by name, role or zone. They are resolved when a step is taken, since leaders change."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from raftsim.scenario.model.observed_state import View


@dataclass(frozen=True, slots=True)
class Selector:
    """`find` returns the selected servers, none if there are none now. `text`: the selector as in the file.

    `drawn`: the choice is random, so that each call may find another server.
    """

    text: str
    find: Callable[[View], tuple[str, ...]]
    drawn: bool = False


def named(name: str) -> Selector:
    """The server with this name, or the servers that a step bound to it."""
    return Selector(name, lambda view: view.server_groups.bound.get(name, (name,)))


def member(group: str, number: int) -> Selector:
    """One of the servers that a step bound to the name `group`, counted from 0 in the order of the step."""
    return Selector(f"{group}.{number}", lambda view: view.server_groups.bound.get(group, ())[number : number + 1])


def numbered_follower(text: str, number: int) -> Selector:
    """The follower with this number, counted from 1 in the order of names, as in `follower:2`."""
    return Selector(text, lambda view: tuple(view.followers()[number - 1 : number]))


def in_zone(zone: str) -> Selector:
    return Selector(
        f"zone: {zone}", lambda view: tuple(name for name in _all(view) if view.server_groups.zone_of.get(name) == zone)
    )


def others(inner: Selector) -> Selector:
    """All servers except those of `inner`; none if `inner` finds none."""

    def find(view: View) -> tuple[str, ...]:
        but = inner.find(view)
        return tuple(name for name in _all(view) if name not in but) if but else ()

    return Selector(f"others: {inner.text}", find, inner.drawn)


def union(inner: Sequence[Selector]) -> Selector:
    """All servers that one of these selectors finds, in order, each once."""

    def find(view: View) -> tuple[str, ...]:
        return tuple(dict.fromkeys(name for selector in inner for name in selector.find(view)))

    text = ", ".join(selector.text for selector in inner)
    return Selector(f"[{text}]", find, any(selector.drawn for selector in inner))


def _leader(view: View) -> tuple[str, ...]:
    leader = view.leader()
    return () if leader is None else (leader,)


def _one_of(names: Sequence[str], view: View) -> tuple[str, ...]:
    return (view.server_groups.rng.choice(names),) if names else ()


def _majority(view: View) -> tuple[str, ...]:
    """The smallest majority of the leader's members, chosen at random."""
    return _share(view, lambda voters: voters // 2 + 1)


def _minority(view: View) -> tuple[str, ...]:
    """The largest minority of the leader's members, chosen at random."""
    return _share(view, lambda voters: (voters - 1) // 2)


def _share(view: View, size: Callable[[int], int]) -> tuple[str, ...]:
    leader = view.leader()
    names = view.members(leader) if leader is not None else view.server_groups.in_service()
    return tuple(sorted(view.server_groups.rng.sample(names, size(len(names)))))


def _all(view: View) -> tuple[str, ...]:
    return view.server_groups.names


LEADER = Selector("leader", _leader)
ANY = Selector("any", lambda view: _one_of(view.server_groups.in_service(), view), drawn=True)
ALL = Selector("all", _all)
WORDS = {
    "leader": LEADER,
    "follower": Selector("follower", lambda view: _one_of(view.followers(), view), drawn=True),
    "any": ANY,
    "minority": Selector("minority", _minority, drawn=True),
    "majority": Selector("majority", _majority, drawn=True),
    "all": ALL,
}
