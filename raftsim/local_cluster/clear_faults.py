"""Clear every injected fault in a local cluster, for `cluster heal -all` and `cluster recover`."""

import time
from contextlib import suppress
from typing import Final

from raftsim.agent.process import PAUSED
from raftsim.local_cluster import action_log
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.fault_file import NO_FAULTS, Sections, store_faults
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.log_corruption import restore_log
from raftsim.local_cluster.node_faults import (
    interceptions_in,
    read_faults,
    send_faults,
    unstored_message,
)
from raftsim.server.faults.clock_model import ClockModel

_WITHOUT_CLOCK: Final = {section: value for section, value in NO_FAULTS.items() if section != "clock"}


def clear_faults(cluster: LocalCluster) -> list[str]:
    """Clear the faults and resume the paused servers. Servers that are down stay down.

    Return the running servers that didn't respond. Their next processes won't have the faults. Raises ClusterError.
    """
    with cluster.locked():
        interceptions_in(cluster.directory).disarm()
        action_log.note(cluster.directory, action_log.Action(time.time(), action_log.CLEAR, ""))
        problems = []
        for name, node in cluster.nodes.items():
            restore_log(node)
            if node.state() == PAUSED:
                with suppress(ClusterError):  # A disk fault may stop it first.
                    cluster.resume(name)
            try:
                store_faults(node, NO_FAULTS, unsent=_WITHOUT_CLOCK)
            except ClusterError as error:
                problems.append(unstored_message(error))
        unresponsive = []
        for name, node in cluster.nodes.items():
            try:
                send_faults(node, _WITHOUT_CLOCK, cluster.credentials)
                send_faults(node, _steady_clock(node, cluster), cluster.credentials)
            except ClusterError:
                unresponsive.append(name)
    if problems:
        raise ClusterError(problems[0])
    return unresponsive


def _steady_clock(node: ClusterNode, cluster: LocalCluster) -> Sections:
    """Restore the clock's rate but keep its offset, because setting it back would delay the server's timers."""
    clock = read_faults(node, cluster.credentials).get("clock")
    if not clock or clock["rate"] == 1:
        return {}
    now_s = time.monotonic()
    return {"clock": {"set_at": now_s, "shown": ClockModel(**clock).reading_at(now_s), "rate": 1}}
