"""Read and change one server's injected faults, whether it's running, paused, or down.

Faults are the sections of a request to /v1/raftsim/fault, plus `blocked`, the peers of /v1/raftsim/fault/link. A server
reads faults.json when it starts. A paused server's changes wait in DIRECTORY/pending-faults.json until it's resumed.
"""

import json
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from raftsim.agent.process import DEAD, PAUSED, RUNNING
from raftsim.base import system
from raftsim.local_cluster.atomic_files import write_atomically
from raftsim.local_cluster.credentials import Credentials
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import (
    BLOCKED,
    ClusterNode,
    blocked_peers,
    faults_file_of,
    read_object,
)
from raftsim.network.interception_files import InterceptionFiles

Sections = Mapping[str, Any]

NO_LINK_FAULTS: Final[Sections] = {"links": {}, "blocked": []}
NO_FAULTS: Final[Sections] = {**NO_LINK_FAULTS, "holds": {}, "disk": {}, "clock": {}, "apply_s": 0}
EXIT_TIMEOUT_S: Final = 10.0  # how long a process may take to exit after it stops serving


def read_faults(node: ClusterNode, credentials: Credentials) -> Sections:
    """Return the server's faults. If it's down, these are the faults that it will start with.

    Only a server that responds reports the faults that were sent directly to its API.
    """
    state = node.state()
    if state == RUNNING and not node.runs_product:
        with suppress(ClusterError):
            return node.active_faults(credentials)
    stored = {section: value for section, value in faults_file_of(node).items() if section in NO_FAULTS}
    return stored if state == DEAD else {**stored, "blocked": blocked_peers(node), **read_object(_pending_path(node))}


def store_faults(node: ClusterNode, sections: Sections) -> None:
    """Replace these sections of the file that the server reads when it starts."""
    lasting = {section: value for section, value in sections.items() if section != "blocked"}
    if lasting and (any(lasting.values()) or node.faults_path.exists()):
        node.faults_path.parent.mkdir(parents=True, exist_ok=True)
        write_atomically(node.faults_path, json.dumps({**faults_file_of(node), **lasting}))


def send_faults(node: ClusterNode, sections: Sections, credentials: Credentials) -> dict[str, Any] | None:
    """Replace these sections in the server's process, and return its report of their effects, if it gives one.

    Raises ClusterError, unless the server is exiting, as it does after a disk failure.
    """
    state, path = node.state(), _pending_path(node)
    changes = {**read_object(path), **sections}
    if state == DEAD or not changes:
        return None
    if state == PAUSED:
        write_atomically(path, json.dumps(changes))
        return None
    path.unlink(missing_ok=True)
    try:
        if "blocked" in changes:
            node.block(changes.pop("blocked"), credentials)
        return node.change_faults(changes, credentials) if changes else None
    except ClusterError:
        if not node.wait(EXIT_TIMEOUT_S):
            raise
        return None


def cut_peers(node: ClusterNode, credentials: Credentials) -> set[str]:
    """Return the IDs of the peers whose links to or from the server are cut."""
    faults = read_faults(node, credentials)
    ends = {end for link in faults.get("links", {}).get("cuts", ()) for end in link}
    return ends.union(faults.get("blocked", ())) - {node.plan.id}


def cut_off(node: ClusterNode, peers: Iterable[ClusterNode], credentials: Credentials) -> None:
    """Cut the server's links to and from these peers, in addition to its other faults. The cuts survive restarts."""
    links = read_faults(node, credentials).get("links", {})
    cuts = {(src, dst) for src, dst in links.get("cuts", ())}
    for peer in peers:
        cuts |= {(node.plan.id, peer.plan.id), (peer.plan.id, node.plan.id)}
    sections = {"links": {**links, "cuts": sorted(cuts)}}
    store_faults(node, sections)
    send_faults(node, sections, credentials)


def interceptions_in(cluster_directory: Path) -> InterceptionFiles:
    """Return the faults that are aimed at single requests, which all the servers share."""
    return InterceptionFiles(cluster_directory.absolute() / "interceptions")


def forget_process_faults(node: ClusterNode) -> None:
    """Forget the faults that end with a process. Call this before starting the next one."""
    _pending_path(node).unlink(missing_ok=True)
    (node.directory / BLOCKED).unlink(missing_ok=True)
    previous = node.process()
    if previous and previous.boot not in ("", system.boot_id()):  # Faults have times, which restart at every boot.
        store_faults(node, NO_FAULTS)


def _pending_path(node: ClusterNode) -> Path:
    return node.directory / "pending-faults.json"
