"""Distinguishes the structs of Nomad's Go client from its maps, which are both objects in JSON.

A template may only refer to fields that a struct has, while a map may lack any key.
"""

from __future__ import annotations

from typing import Any, Final

_MAPS: Final = ("Items", "Labels", "Tags", "config", "stats")  # fields whose objects are maps, with all below them
_OMITTED: Final = (  # fields that a server leaves out when they are empty
    "ExpirationTTL",
    "ExpirationTime",
    "JobACL",
    "Lock",
    "ReadReplicas",
    "RedundancyZones",
    "Upgrade",
)


class Struct(dict[str, Any]):
    """An object with fixed fields."""

    def field(self, name: str) -> Any:
        """The value of a field. Go's name for the JSON key `member` is `Member`. Raises KeyError."""
        key = name if name in self else name[:1].lower() + name[1:]
        return self.get(key) if name in _OMITTED else self[key]


def with_structs(document: Any) -> Any:
    """`document` with a Struct for each object that is no map."""
    if isinstance(document, list):
        return [with_structs(entry) for entry in document]
    if not isinstance(document, dict):
        return document
    return Struct({key: value if key in _MAPS else with_structs(value) for key, value in document.items()})
