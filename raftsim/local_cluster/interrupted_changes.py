"""Finish the changes to a server that a killed command had begun.

A change that takes several steps leaves a mark in the server's directory until it's done. Changes hold the cluster's
lock, so any mark that the lock's next holder finds is from a command that didn't finish.
"""

from collections.abc import Collection, Iterator
from contextlib import contextmanager, suppress
from typing import Final

from raftsim.local_cluster.local_node import ClusterNode

CHANGING_STATE: Final = "starting-or-stopping"
WIPING: Final = "wiping"


@contextmanager
def marked(nodes: Collection[ClusterNode], change: str) -> Iterator[None]:
    """Mark these servers for the duration of the block. An interruption leaves the mark, but an error doesn't."""
    for node in nodes:
        with suppress(OSError):  # A server must also stop if its disk is full, or its directory is gone.
            (node.directory / change).touch()
    try:
        yield
    except Exception:
        _unmark(nodes, change)
        raise
    _unmark(nodes, change)


def is_marked(node: ClusterNode, change: str) -> bool:
    return (node.directory / change).exists()


def finish_changes(node: ClusterNode) -> None:
    """Make a stopped server's files consistent. Raises ClusterError or OSError."""
    if is_marked(node, WIPING):
        with marked([node], WIPING):
            node.wipe()
    with suppress(ValueError, LookupError, TypeError):  # The agent reports what's wrong with an edited file.
        config = {} if node.runs_product else node.read_config()
        # A move adds `advertise`, but only counts once it's in the plan.
        if "advertise" in config and config["ports"]["rpc"] != node.plan.rpc_port:
            node.move_to(node.plan)


def _unmark(nodes: Collection[ClusterNode], change: str) -> None:
    for node in nodes:
        with suppress(OSError):
            (node.directory / change).unlink()
