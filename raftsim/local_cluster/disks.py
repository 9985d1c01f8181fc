"""Read the logs of all of a local cluster's servers."""

from collections.abc import Iterable
from dataclasses import dataclass

from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.stored_logs import StoredLog, read_stored_log
from raftsim.server.storage.errors import DataLost, StorageError


@dataclass(frozen=True, slots=True)
class Disks:
    """The servers' logs, and the error for each server whose log can't be read. The other servers are empty."""

    logs: list[StoredLog]
    errors: dict[str, StorageError]

    @property
    def inaccessible(self) -> list[str]:
        """The servers whose logs can't be read now, but may be intact."""
        return [name for name, error in self.errors.items() if not isinstance(error, DataLost)]


def read_disks(nodes: Iterable[ClusterNode]) -> Disks:
    disks = Disks([], {})
    for node in nodes:
        try:
            if log := read_stored_log(node.plan.name, node.raft_dir.parent):
                disks.logs.append(log)
        except StorageError as error:
            disks.errors[node.plan.name] = error
    return disks
