"""Warn when another running server has this server's name."""

import logging
from collections.abc import Iterable
from typing import Final

from raftsim.server.failure_detector import ALIVE, KnownServer

_logger: Final = logging.getLogger("raftsim.agent")


class SharedNameLog:
    """Warns once about each server that has this server's name.

    Only this server's own name is checked. Two other servers can both look alive just after one has replaced the other.
    """

    def __init__(self, id: str, name: str) -> None:
        self._id = id
        self._name = name
        self._warned: set[str] = set()

    def update(self, members: Iterable[KnownServer]) -> None:
        others = {member["id"]: member for member in members if member["name"] == self._name}
        self._warned.intersection_update(others)
        for id, other in others.items():
            if id != self._id and id not in self._warned and other["status"] == ALIVE:
                self._warned.add(id)
                _logger.warning(
                    "the server at %s is also named %s, so commands can't tell the two apart by name. "
                    "Give each server a unique name with -node",
                    other["address"],
                    self._name,
                )
