"""Find the ID of the earlier cluster whose data a new local cluster inherits."""

from collections import Counter
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path

from raftsim.local_cluster.errors import ClusterError
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.files import OsDirectory
from raftsim.server.storage.identity import Identity, read_identity


def stored_cluster_id(data_dirs: Sequence[Path]) -> str | None:
    """Return the cluster ID to use, or None if no directory has one.

    This is the ID stored in a majority of `data_dirs`, or "" if the servers must learn it from each other.
    Raises ClusterError if the directories contain part of an earlier cluster, but not enough to restart it.
    """
    stored = _stored_identities(data_dirs)
    if not stored:
        return None
    cluster_id, count = Counter(identity.cluster_id for identity in stored.values()).most_common(1)[0]
    if count > len(data_dirs) // 2:
        return cluster_id
    if _can_resume(stored):
        return ""  # the earlier cluster resumes, and the empty servers query it for its ID
    raise ClusterError(
        f"can't start a cluster in {data_dirs[0].parent}: found data from an earlier cluster in "
        f"{', '.join(map(str, stored))}, but no majority of the {len(data_dirs)} servers has data from the same "
        "cluster. To start a new cluster, move that data away or choose another -data-dir. To restart the earlier "
        "cluster, restore its other data directories or recover it with peers.json"
    )


def _stored_identities(data_dirs: Sequence[Path]) -> dict[Path, Identity]:
    """Return the identity in each data directory that has one."""
    stored = {}
    for data_dir in data_dirs:
        with suppress(StorageError, OSError):  # either there's no data, or the server will report the error at startup
            identity = read_identity(OsDirectory(data_dir / "server" / "raft", make=False))
            if identity is not None:
                stored[data_dir] = identity
    return stored


def _can_resume(data_dirs: Iterable[Path]) -> bool:
    """Return whether a cluster has a quorum in `data_dirs` or is being recovered by an operator."""
    from raftsim.local_cluster.stored_logs import can_elect, read_stored_log  # noqa: PLC0415 - only for leftover data

    logs = []
    for data_dir in data_dirs:
        if (data_dir / "server" / "raft" / "peers.json").exists():
            return True
        with suppress(StorageError, OSError):
            logs.append(read_stored_log(data_dir.name, data_dir / "server"))
    return can_elect(filter(None, logs))
