"""Finish the changes to a server that a killed command had begun.

A change that takes several steps leaves a mark in the server's directory until it's done. Changes hold the cluster's
lock, so any mark that the lock's next holder finds is from a command that didn't finish.
"""

from collections.abc import Collection, Iterator
from contextlib import contextmanager, suppress
from typing import Final

from raftsim.agent.process import DEAD
from raftsim.base import system
from raftsim.local_cluster.local_node import KILL_WAIT_S, ClusterNode, launched_agents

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


def end_unrecorded_process(node: ClusterNode) -> None:
    """Kill a server whose launcher died before it wrote the PID file, so that one that looks stopped really is."""
    if is_marked(node, CHANGING_STATE) and node.state() == DEAD:
        for process in launched_agents(node.directory.parent, node.plan.name):
            if process != node.process():  # One that has lost power is recorded, and stays.
                process.signal(system.SIGKILL)
                process.wait(KILL_WAIT_S)
        node.await_orphan()  # It may not have had its command line yet.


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
