"""Find what kept a local server from starting, so that a repair can remove it."""

import errno
import os
import re
from contextlib import suppress
from pathlib import Path
from typing import Final

from raftsim.agent.peers_json import PEERS_JSON
from raftsim.local_cluster.local_node import CONFIG, ClusterNode

_ADDRESS_IN_USE: Final = re.compile(rf"can't listen for .* on (\S+): {re.escape(os.strerror(errno.EADDRINUSE))}")


def rejected_file(node: ClusterNode) -> Path | None:
    """Return the file that the last start rejected, if it's unchanged and the server can start without it.

    None of these files holds data, and a missing configuration is written again.
    """
    reason = node.stop_reason()
    for path in (node.directory / CONFIG, node.raft_dir / PEERS_JSON, node.faults_path):
        with suppress(OSError):
            if reason.startswith(f"{path}:") and path.stat().st_mtime_ns <= node.log_path.stat().st_mtime_ns:
                return path
    return None


def taken_address(node: ClusterNode) -> str:
    """Return the address that was in use at the last start, or ""."""
    match = _ADDRESS_IN_USE.match(node.stop_reason())
    return match[1] if match else ""
