"""Checks that the dashboard's last acknowledged write is still there."""

import json
import threading
from http.client import HTTPException
from typing import Final

from raftsim.local_cluster.credentials import Credentials
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.scenario.model.direct_writes import written_value

_READ_TIMEOUT_S: Final = 1.0  # Without a quorum, the read mustn't hold up the next write for long.


class WriteCheck:
    """Tracks the writes to the variable at the URL path `route`, from any thread.

    Other clients may overwrite the variable, delete it, or restore a snapshot. Each of those raises the index.
    """

    def __init__(self, route: str) -> None:
        self._route = route
        self._lock = threading.Lock()
        self._newest: tuple[int, str] | None = None  # the modify index and value

    def note(self, response: bytes) -> None:
        """Record the response to a successful write."""
        variable = json.loads(response)
        write = variable["ModifyIndex"], written_value(variable) or ""
        with self._lock:
            self._newest = max(write, self._newest or write)

    def lost_value(self, node: ClusterNode, credentials: Credentials) -> str | None:
        """Read the variable, and return the last acknowledged value if the response proves that it was lost."""
        if (newest := self._newest) is None:
            return None
        try:
            status, content, headers = node.send("GET", self._route, None, credentials, _READ_TIMEOUT_S)
            index = int(headers.get("X-Nomad-Index", ""))
            value = written_value(json.loads(content)) if status == 200 else None
        except OSError, HTTPException, ValueError:
            return None
        written_index, written = newest
        if status not in (200, 404) or index > written_index or value == written:
            return None
        with self._lock:
            self._newest = None  # If the cluster has started over, later writes have lower indexes.
        return written
