"""Reads what only a repair needs from a local cluster: the logs of servers that can't respond."""

import os
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from raftsim.agent import ConfigError
from raftsim.agent.peers_json import PEERS_JSON, read_peers
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.log_corruption import corrupt_offsets
from raftsim.local_cluster.recovery_journal import is_unfinished
from raftsim.local_cluster.start_obstacles import rejected_file, taken_address
from raftsim.local_cluster.stored_logs import read_stored_log
from raftsim.ops.why.stored_state import with_log
from raftsim.products.observation import LocalProcess, PendingPeers
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.file_system import OS_FILES


def with_disks(processes: Sequence[LocalProcess], directory: Path) -> tuple[LocalProcess, ...]:
    with suppress(ClusterError):  # The cluster may have been destroyed in the meantime.
        cluster = LocalCluster.open(directory)
        is_recovering = is_unfinished(directory)
        return tuple(
            replace(_with_disk(process, cluster), is_recovering=is_recovering)
            for process in processes
            if process.name in cluster.nodes
        )
    return tuple(processes)


def _with_disk(process: LocalProcess, cluster: LocalCluster) -> LocalProcess:
    node = cluster.nodes[process.name]
    process = replace(process, pending_peers=_pending_peers(node))
    if process.running and not process.paused:
        return process
    if process.stop_reason:
        process = replace(process, rejected_file=str(rejected_file(node) or ""), taken_address=taken_address(node))
    if process.lacks_files or corrupt_offsets(node):  # Resuming it or clearing the fault may bring its data back.
        return process
    if process.pending_peers:  # Its next start may replace the configuration.
        return process
    try:
        log = read_stored_log(process.name, node.raft_dir.parent)
    except (StorageError, OSError) as error:
        return with_log(process, error, cluster.plan.cluster_id)
    return with_log(process, log, cluster.plan.cluster_id)


def _pending_peers(node: ClusterNode) -> PendingPeers | None:
    path = node.raft_dir / PEERS_JSON
    if not os.path.exists(path):
        return None
    try:
        addresses = tuple(peer.address for peer in read_peers(path, OS_FILES) or ())
        log = read_stored_log(node.plan.name, node.raft_dir.parent)
    except ConfigError, StorageError, OSError:
        return PendingPeers(path=str(path))
    return PendingPeers(path=str(path), addresses=addresses, history_id=log.history.id if log else "")
