"""Explain why a cluster's servers can't listen on their ports, and what to do about it."""

from __future__ import annotations

import errno
import os
from contextlib import suppress
from pathlib import Path
from typing import Final

from raftsim.agent.process import DEAD
from raftsim.local_cluster.cluster_spec import Plan, load_plan
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.state_dir import cluster_dir, cluster_names

FREE_PORTS: Final = "choose free ports with -http-port=0 -rpc-port=0"


def explain_start_failure(directory: Path, plan: Plan, failure: str) -> str:
    """Return the startup error `failure`, replaced by a clearer one if another cluster is using a port in `plan`."""
    ports = {port for node in plan.nodes for port in (node.http_port, node.rpc_port)}
    for name in cluster_names():
        other = cluster_dir(name)
        if other == directory:
            continue
        with suppress(ClusterError):  # skip clusters whose plan is corrupt
            for node in load_plan(other).nodes:
                taken = ports & {node.http_port, node.rpc_port}
                if taken and ClusterNode(node, other / node.name, tied=False).state() != DEAD:
                    is_tied = (other / "owner").exists()
                    advice = "press Ctrl-C in its terminal" if is_tied else f"run 'raftsim cluster stop -name={name}'"
                    return f"port {min(taken)} is in use by cluster {name}; {advice}, or {FREE_PORTS}"
    return f"{failure}; {FREE_PORTS}" if os.strerror(errno.EADDRINUSE) in failure else failure
