"""Read the replicated autopilot or scheduler configuration."""

from __future__ import annotations

from collections.abc import Generator
from typing import Any, Final

from raftsim.http.server_interface import ServerInfo
from raftsim.machine.replicated_config import INDEX, ConfigKind
from raftsim.server.requests import Outcome, Query

_INITIAL_WRITE_WAIT_S: Final = 1.0


def read_config(kind: ConfigKind[Any], info: ServerInfo, *, stale: bool) -> Generator[Query, Outcome, dict[str, Any]]:
    """Return the configuration's fields.

    A new cluster's leader serves reads slightly before it has committed the initial configuration from its settings.
    Wait for that write, so that a client never sees the default first.
    """
    config: dict[str, Any] = (yield Query((kind.name,), stale)).value
    unchanged_index = kind.default.modify_index
    if not stale and config["modify_index"] == unchanged_index and info.node.has_initial_config(kind.name):
        yield Query((kind.name, INDEX), stale, unchanged_index, _INITIAL_WRITE_WAIT_S)
        config = (yield Query((kind.name,), stale)).value
    return config
