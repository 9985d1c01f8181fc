"""Chooses short, distinct display names. They only appear in text, never in commands or as identifiers."""

from collections import Counter
from collections.abc import Sequence

from raftsim.ops.why.roster import Server


def display_names(servers: Sequence[Server]) -> dict[str, str]:
    """Return a name for each server's key, without the region or domain that all names share."""
    full_names = {server.key: server.member.name for server in servers if server.member.name}
    short_names = dict(zip(full_names, _without_shared_suffix(list(full_names.values())), strict=True))
    names = {server.key: short_names.get(server.key) or _fallback(server) for server in servers}
    counts = Counter(names.values())
    return {key: name if counts[name] == 1 or name == key else f"{name} ({key})" for key, name in names.items()}


def _fallback(server: Server) -> str:
    if server.process:
        return server.process.name
    return (server.listed and server.member.address) or server.api_address or server.key


def _without_shared_suffix(names: list[str]) -> list[str]:
    while names:
        parts = [name.rpartition(".") for name in names]
        suffixes = {suffix for _, _, suffix in parts}
        if len(suffixes) > 1 or not all(stem for stem, _, _ in parts) or suffixes.pop().isdecimal():
            break
        names = [stem for stem, _, _ in parts]
    return names
