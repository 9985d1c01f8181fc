"""Read the replicated autopilot or scheduler configuration."""

from collections.abc import Generator
from typing import Any, Final

from raftsim.http.server_interface import ServerInfo
from raftsim.machine.replicated_config import INDEX, ConfigKind
from raftsim.server.requests import Outcome, Query

_INITIAL_WRITE_WAIT_S: Final = 2.0  # allows for slow disks


def read_config(kind: ConfigKind[Any], info: ServerInfo, *, stale: bool) -> Generator[Query, Outcome, dict[str, Any]]:
    """Return the configuration's fields.

    A new cluster's leader serves reads slightly before it has committed the initial configuration from its settings.
    Wait for that write, so that a client never sees the default first.
    """
    config: dict[str, Any] = (yield Query((kind.name,), stale)).value
    unchanged_index = kind.default.modify_index
    if not stale and config["modify_index"] == unchanged_index and info.node.has_initial_config(kind.name):
        yield wait_for_initial_write(kind, stale=stale)
        config = (yield Query((kind.name,), stale)).value
    return config


def wait_for_initial_write(kind: ConfigKind[Any], *, stale: bool) -> Query:
    """Return a query that blocks briefly if the configuration has never been written."""
    return Query((kind.name, INDEX), stale, kind.default.modify_index, _INITIAL_WRITE_WAIT_S)
