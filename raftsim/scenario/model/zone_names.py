"""Decide which zone a name refers to, wherever the name appears."""

import re
from collections.abc import Collection, Mapping
from typing import Final

_PUNCTUATION: Final = re.compile(r"[\W_]+")
_OPTIONAL_HYPHEN: Final = re.compile(r"(?<!\d)-|-(?!\d)")


def zone_called(name: str, zones: Collection[str], product_zones: Mapping[str, str]) -> str:
    """Return the entry of `zones` that `name` refers to, or `name` itself if it's a new zone.

    Case and punctuation don't matter, so `us-east-1a` is `useast1a`. `product_zones` maps other names to zones.
    """
    if name in zones:
        return name
    by_key = {_key(zone): zone for zone in zones} | {_key(other): zone for other, zone in product_zones.items()}
    key = _key(name)
    return by_key.get(key) or by_key.get(key.replace("-", "")) or name


def _key(name: str) -> str:
    """Drop the case and the punctuation, except between digits, because `rack-1-11` isn't `rack-11-1`."""
    return _OPTIONAL_HYPHEN.sub("", _PUNCTUATION.sub("-", name.casefold())) or name
