"""Plan a local cluster's recovery from its disks alone, so that no server has to respond. This module does no I/O."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from raftsim.local_cluster.stored_logs import StoredLog, newest_history
from raftsim.ops.why.repair.histories import find_histories
from raftsim.ops.why.repair.inventory import local_replica
from raftsim.ops.why.repair.quorum_plan import QuorumPlan, plan_quorum
from raftsim.products.observation import LocalProcess
from raftsim.raft.config import Server


@dataclass(frozen=True, slots=True)
class RecoveryPlan:
    """Servers are identified by name. A member that isn't one of the local servers has its ID as its name.

    Equal plans lose the same data, whichever servers are running.
    """

    quorum: QuorumPlan = field(compare=False)
    is_forced: bool
    survivor: StoredLog
    members: Mapping[str, bool]  # the members after a forced recovery, each with whether it's a voter
    lost: tuple[str, ...]  # voters that no longer have the disk that holds their vote
    outdated: tuple[str, ...]  # servers whose data is from an earlier history
    # The outdated servers whose history may have writes that the survivor lacks, so the operator has to decide.
    rivals: tuple[str, ...] = field(compare=False)
    external: tuple[Server, ...]  # members that aren't local servers, so their disks are unknown


def plan_recovery(processes: Sequence[LocalProcess], logs: Sequence[StoredLog]) -> RecoveryPlan:
    """Plan for the latest recovery's history. Raises ClusterError if there's no single one.

    `why` may prefer another history, or leave the choice open. That's the operator's decision (see `rivals`).
    """
    current = {log.name: log for log in newest_history(logs)}
    replicas = [local_replica(process) for process in processes]
    kept, *others = sorted(find_histories(replicas, ()), key=lambda history: history.holders[0].name not in current)
    quorum = plan_quorum(replicas, kept, others)
    survivor = current[quorum.survivor.name]
    config = survivor.config
    voters = {survivor.id, *config.voters, *config.returning}
    staying = {*voters, *config.learners, *config.learners_next}
    intact = {log.id for log in current.values() if config.has_vote(log.id, log.incarnation)}
    names = {process.id: process.name for process in processes}
    return RecoveryPlan(
        quorum=quorum,
        is_forced=quorum.is_forced,
        survivor=survivor,
        members={name: id in voters for id, name in names.items() if id in staying},
        lost=tuple(sorted(names.get(id, id) for id in {*config.voters, *config.outgoing} - intact)),
        outdated=tuple(log.name for log in logs if log.name not in current),
        rivals=tuple(holder.name for other in others if not kept.replaces(other) for holder in other.holders),
        external=tuple(server for server in config.servers if server.id not in names),
    )
