"""Derive distinct names for servers and zones that scenario files accept. These names are never used as IDs."""

import re
from collections.abc import Collection, Sequence
from itertools import count
from typing import Final

from raftsim.products.observed_cluster import Server
from raftsim.scenario.model import selectors

_MAX_NAME_CHARS: Final = 32
_MAX_ZONE_CHARS: Final = 16


def server_names(servers: Sequence[Server]) -> dict[str, str]:
    """Return each server's name in the scenario, by ID. No server gets another server's real name."""
    preferred = _preferred_names(servers)
    owners = {server.name: server.id for server in reversed(servers)}
    names: dict[str, str] = {}
    for number, server in enumerate(servers, 1):
        name = preferred.get(server.id, "")
        is_taken = name in names.values() or name in selectors.WORDS or owners.get(name, server.id) != server.id
        if not name or is_taken:
            stem = f"{name[: _MAX_NAME_CHARS - 3]}-" if name else "n"
            name = _numbered(stem, number, taken={*preferred.values(), *names.values(), *owners})
        names[server.id] = name
    return names


def zone_names(servers: Sequence[Server]) -> dict[str, str]:
    """Return each real zone's name in the scenario."""
    names: dict[str, str] = {}
    for zone in dict.fromkeys(server.zone for server in servers if server.zone):
        name = re.sub(r"[^a-z0-9]", "", zone.lower())[:_MAX_ZONE_CHARS]
        if not name or name in names.values():
            name = _numbered(name[: _MAX_ZONE_CHARS - 2] or "zone", len(names) + 1, taken=names.values())
        names[zone] = name
    return names


def _preferred_names(servers: Sequence[Server]) -> dict[str, str]:
    """Simplify the real names, and drop the domain or region that all of them end with."""
    labels = {server.id: server.name.lower().split(".") for server in servers if server.name}
    while _share_a_suffix(labels.values()):
        labels = {id: parts[:-1] for id, parts in labels.items()}
    return {id: _simplify("-".join(parts)) for id, parts in labels.items()}


def _share_a_suffix(names: Collection[list[str]]) -> bool:
    """Return whether all names end with the same label. The last part of an IP address doesn't count."""
    have_suffixes = all(len(labels) > 1 and not labels[-1].isdecimal() for labels in names)
    return have_suffixes and len({labels[-1] for labels in names}) == 1


def _simplify(name: str) -> str:
    """Reduce a name to the characters that scenario files allow. The result can be empty."""
    simple = re.sub(r"[^a-z0-9_]+", "-", name).strip("-")
    return (simple if simple[:1].isalpha() or not simple else f"n{simple}")[:_MAX_NAME_CHARS]


def _numbered(stem: str, first_number: int, *, taken: Collection[str]) -> str:
    return next(name for number in count(first_number) if (name := f"{stem}{number}") not in taken)
