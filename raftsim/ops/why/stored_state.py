"""Describes a server that can't respond by what's on its disk, live or simulated."""

from dataclasses import replace

from raftsim.local_cluster.stored_logs import StoredLog
from raftsim.products.observation import LocalProcess, LogSummary, Member, Origin
from raftsim.server.raft_status import quorums, removals
from raftsim.server.storage.errors import DataLost


def with_log(process: LocalProcess, log: StoredLog | Exception | None, cluster_id: str) -> LocalProcess:
    """Add the result of reading a server's disk."""
    if isinstance(log, Exception):
        # Other errors, such as an unmounted disk, don't show that the data is lost. Nor does a write in progress.
        return replace(process, is_corrupt=isinstance(log, DataLost) and not process.running)
    if log is None or not log.config.servers:
        return replace(process, is_empty=True)
    return replace(process, log=_summarize(log, cluster_id))


def _summarize(log: StoredLog, cluster_id: str) -> LogSummary:
    config, history = log.config, log.history
    return LogSummary(
        cluster_id=cluster_id,
        history_id=history.id,
        recoveries=history.recoveries,
        last_term=log.last_term,
        last_index=log.last_index,
        members=tuple(Member(id=one.id, address=one.address, voter=one.id in config.voters) for one in config.servers),
        last_write=log.last_write,
        is_write_compacted=0 < log.last_write[1] == log.base_index,
        origin=Origin(log.recovery.previous.id, log.recovery.term) if log.recovery else None,
        removals=removals(config),
        quorums=tuple(quorums(config)),
        incarnation=str(log.incarnation),
    )
