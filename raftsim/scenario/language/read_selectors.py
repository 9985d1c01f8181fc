"""Parse selectors such as `leader`, `follower:2`, and `{zone: eu}` from YAML."""

import re
from collections.abc import Callable, Collection
from dataclasses import dataclass
from typing import Final

from raftsim.base.quoting import quoted
from raftsim.scenario.language.yaml_fields import Field
from raftsim.scenario.model import selectors
from raftsim.scenario.model.selectors import Selector

_NO_ZONES: Final = "no server is assigned to a zone. Set 'cluster.nodes' to a list such as [{id: n1, zone: eu}]"


@dataclass(frozen=True, slots=True)
class Zones:
    """The zones that can have servers. `called` returns the zone that a name refers to."""

    names: Collection[str]
    called: Callable[[Field], str]


def read_selector(field: Field, servers: Collection[str], bound: Collection[str], zones: Zones) -> Selector:
    """Parse a selector. Raises FieldError if it's invalid.

    `servers` holds the server names, and `bound` holds the names that earlier steps bound with `as`.
    """
    if field.is_mapping:
        return _by_key(field, servers, bound, zones)
    if field.is_sequence:
        inner = [read_selector(item, servers, bound, zones) for item in field.items("servers")]
        if not inner:
            raise field.problem("expected at least one server")
        return selectors.union(inner)
    text = field.text()
    word, colon, number = text.partition(":")
    if word == "follower" and colon:
        highest = max(len(servers) + len(bound), 2)  # Property tests name two followers, whatever the cluster's size.
        if not number.isascii() or not number.isdigit() or not 0 < int(number[:9]) <= highest:
            raise field.problem(f"expected a follower number starting at 1, as in follower:2, got {field.show()}")
        return selectors.numbered_follower(text, int(number))
    if text in selectors.WORDS:
        return selectors.WORDS[text]
    if text in servers or text in bound:
        return selectors.named(text)
    if member := member_of(text, bound):
        return member
    choices = {*selectors.WORDS, "follower:N", *servers, *bound}
    if not text:
        raise field.problem(f"expected a server (choose from: {', '.join(sorted(choices))})")
    if "," in text:
        raise field.problem(f"use a list to select multiple servers: [{text:.40}]")
    raise field.problem(f"unknown server {quoted(text)}{field.hint(text, choices)}")


def member_of(name: str, bound: Collection[str]) -> Selector | None:
    """Return a selector for one member of a bound group, such as `old.1`, or None if `name` doesn't refer to one."""
    group, dot, number = name.partition(".")
    if dot and group in bound and re.fullmatch(r"\d{1,2}", number, re.ASCII):
        return selectors.member(group, int(number))
    return None


def _by_key(field: Field, servers: Collection[str], bound: Collection[str], zones: Zones) -> Selector:
    """Parse a selector of the form `{others: X}`, `{zone: eu}`, or `{zone_of: X}`."""
    block = field.block("a selector", selectors.KEYS)
    if len(block.entries) != 1:
        raise field.problem("expected 'others', 'zone', or 'zone_of'")
    ((key, (_, value)),) = block.entries.items()
    if key == "others":
        return selectors.others(read_selector(value, servers, bound, zones))
    if not zones.names:
        raise field.problem(_NO_ZONES)
    if key == "zone_of":
        return selectors.zone_of(read_selector(value, servers, bound, zones))
    zone = zones.called(value)
    if zone in zones.names:
        return selectors.in_zone(zone)
    is_server = zone in selectors.WORDS or zone in servers or zone in bound
    hint = f" (to select a server's zone, use {{zone_of: {zone}}})" if is_server else value.hint(zone, zones.names)
    raise value.problem(f"there are no servers in zone {quoted(zone)}{hint}")
