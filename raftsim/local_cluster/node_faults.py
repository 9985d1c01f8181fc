"""Read and change servers' injected faults, whether they're running, paused, or down.

A change is stored (see fault_file.py) before it's sent, so a server that misses it gets it later.
"""

from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from raftsim.agent.process import RUNNING
from raftsim.local_cluster.credentials import Credentials
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.fault_file import (
    BLOCKED,
    NO_FAULTS,
    Sections,
    faults_file_of,
    mark_sent,
    store_faults,
    unsent_faults,
)
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.network.interception_files import InterceptionFiles

EXIT_TIMEOUT_S: Final = 10.0  # how long a process may take to exit after it stops serving


def read_faults(node: ClusterNode, credentials: Credentials) -> Sections:
    """Return the server's faults. If it's paused or down, these are the faults that it will continue with.

    Only a server that responds reports the faults that were sent directly to its API.
    """
    if node.state() == RUNNING and not node.runs_product:
        with suppress(ClusterError):
            return node.active_faults(credentials)
    return {section: value for section, value in faults_file_of(node).items() if section in NO_FAULTS}


def change_faults(changes: Mapping[ClusterNode, Sections], credentials: Credentials) -> dict[str, dict[str, Any]]:
    """Store and then send each server's sections. Return the servers' reports by name. Raises ClusterError."""
    for node, sections in changes.items():  # A product's relays read every server's file.
        store_faults(node, sections, unsent=sections)
    reports = {node.plan.name: send_faults(node, sections, credentials) for node, sections in changes.items()}
    return {name: report for name, report in reports.items() if report}


def send_faults(node: ClusterNode, sections: Sections, credentials: Credentials) -> dict[str, Any] | None:
    """Send these sections to a running server, along with any that it has missed. Return its report of their effects.

    Raises ClusterError, unless the server is exiting, as it does after a disk failure.
    """
    changes = {**unsent_faults(node), **sections}
    if not changes or node.state() != RUNNING:
        return None
    try:
        if BLOCKED in changes and not node.runs_product:
            node.block(changes[BLOCKED], credentials)
        report = node.change_faults({key: value for key, value in changes.items() if key != BLOCKED}, credentials)
    except ClusterError:
        if not node.wait(EXIT_TIMEOUT_S):
            raise
        return None
    mark_sent(node, changes)
    return report


def end_faults(nodes: Collection[ClusterNode], cleared: Sections, credentials: Credentials) -> None:
    """Like `change_faults`, but do as much as possible before raising ClusterError, as on a full disk."""
    problems = []
    for node in nodes:
        try:
            store_faults(node, cleared, unsent=cleared)
        except ClusterError as error:
            problems.append(unstored_message(error))
    for node in nodes:
        try:
            send_faults(node, cleared, credentials)
        except ClusterError as error:
            problems.append(str(error))
    if problems:
        raise ClusterError(problems[0])


def unstored_message(error: ClusterError) -> str:
    return f"{error}. The faults have ended on the running servers, but will return when that server next starts"


def cut_peers(node: ClusterNode, credentials: Credentials) -> set[str]:
    """Return the IDs of the peers whose links to or from the server are cut."""
    faults = read_faults(node, credentials)
    ends = {end for link in faults.get("links", {}).get("cuts", ()) for end in link}
    return ends.union(faults.get(BLOCKED, ())) - {node.plan.id}


def cut_off(node: ClusterNode, peers: Collection[ClusterNode], credentials: Credentials) -> None:
    """Cut the server's links to and from these peers, in addition to its other faults.

    They're cut at both ends, because a paused server only learns of a change after it resumes.
    """
    ends = {node: peers} | {peer: [node] for peer in peers}
    change_faults({end: _with_cuts(end, others, credentials) for end, others in ends.items()}, credentials)


def _with_cuts(node: ClusterNode, peers: Iterable[ClusterNode], credentials: Credentials) -> Sections:
    links = read_faults(node, credentials).get("links", {})
    cuts = {(src, dst) for src, dst in links.get("cuts", ())}
    for peer in peers:
        cuts |= {(node.plan.id, peer.plan.id), (peer.plan.id, node.plan.id)}
    return {"links": {**links, "cuts": sorted(cuts)}}


def interceptions_in(cluster_directory: Path) -> InterceptionFiles:
    """Return the faults that are aimed at single requests, which all the servers share."""
    return InterceptionFiles(cluster_directory.absolute() / "interceptions")
