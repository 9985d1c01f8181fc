"""Distinguishes structs from maps in Nomad's Go client, since both are objects in JSON.

A template can only refer to fields that a struct has, but it can look up any key in a map.
"""

from typing import Any, Final

_MAPS: Final = ("Items", "Labels", "Tags", "config", "stats")  # These fields, and everything nested in them, are maps.
_OMITTED: Final = (  # fields that the server omits when they're empty
    "ExpirationTTL",
    "ExpirationTime",
    "JobACL",
    "Lock",
    "ReadReplicas",
    "RedundancyZones",
    "Upgrade",
)


class Struct(dict[str, Any]):
    """An object with a fixed set of fields."""

    def field(self, name: str) -> Any:
        """Return the value of a field, or raise KeyError.

        Go capitalizes field names, so `Member` also matches the JSON key `member`.
        """
        key = name if name in self else name[:1].lower() + name[1:]
        return self.get(key) if name in _OMITTED else self[key]


def with_structs(document: Any) -> Any:
    """Return `document` with every object that isn't a map converted to a Struct."""
    if isinstance(document, list):
        return [with_structs(entry) for entry in document]
    if not isinstance(document, dict):
        return document
    return Struct({key: value if key in _MAPS else with_structs(value) for key, value in document.items()})
