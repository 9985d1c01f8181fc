"""Restore a local cluster's quorum, with peers.json if nothing else can work.

Every decision comes from the current disks and statuses, so running a recovery again continues an interrupted one.
No server is wiped until it has a backup and the survivor's new history has a leader.
"""

import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Final, Protocol

from raftsim.agent.process import DEAD, PAUSED, poll_until
from raftsim.local_cluster.cluster import READY_TIMEOUT_S, LocalCluster, leader_of
from raftsim.local_cluster.disks import Disks, read_disks
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.recovery_journal import Journal, delete_journal, load_journal, save_journal
from raftsim.local_cluster.removed_servers import mark_removed
from raftsim.local_cluster.stored_logs import StoredLog, can_elect
from raftsim.ops.recovery.plan import RecoveryPlan, plan_recovery
from raftsim.ops.recovery.steps import (
    MEMBERS,
    POLL_S,
    Action,
    Step,
    backup_step,
    peers_path,
    perform,
    require_cluster,
)
from raftsim.ops.why.local_processes import local_process
from raftsim.ops.why.stored_state import with_log
from raftsim.server.membership_planner import REQUESTED
from raftsim.server.storage.directory_lock import Lock
from raftsim.server.storage.errors import StorageError, as_storage_error

_LOCK_FILE: Final = "recovery.lock"

_REREADS: Final = 10


class Operator(Protocol):
    """The user of a recovery. A `confirm` method raises an exception to decline."""

    def show_step(self, step: Step) -> None:
        """Called before the step runs."""

    def show_unfinished(self, journal: Journal) -> None: ...

    def confirm_loss(self, plan: RecoveryPlan, disks: Disks) -> None: ...

    def confirm_abandon(self, plan: RecoveryPlan) -> None:
        """The outdated servers may have writes that the survivor lacks, or have a quorum that can accept some."""

    def confirm_wipe(self, names: Sequence[str]) -> None:
        """These servers regained the old history's quorum during an interruption, so they may have new writes."""


@dataclass(frozen=True, slots=True)
class Quorum:
    """A leader that a quorum has just confirmed, and whether each of its members is a voter, by ID."""

    leader: str
    votes: Mapping[str, bool]


@dataclass(frozen=True, slots=True)
class Recovered:
    quorum: Quorum
    was_forced: bool
    start_errors: Mapping[str, str]  # by name
    outdated: tuple[str, ...]


class Recovery:
    """One attempt to recover a cluster. Methods raise ClusterError if they fail."""

    def __init__(self, cluster: LocalCluster, operator: Operator) -> None:
        if cluster.plan.spec.program:
            raise ClusterError(f"can't recover {cluster.plan.spec.program} servers. For their steps, run 'raftsim why'")
        self._cluster = cluster
        self._nodes = cluster.nodes
        self._ids = {name: node.plan.id for name, node in cluster.nodes.items()}
        self._operator = operator
        self._start_errors: dict[str, str] = {}
        self._other_errors: dict[str, str] = {}
        self._backed_up: set[str] = set()

    def preview(self) -> None:
        """Show what `run` would do, without changing anything."""
        if journal := load_journal(self._cluster.directory, self._nodes):
            self._operator.show_unfinished(journal)
            return
        self._reject_pending_peers()
        plan, disks = self._inspect()
        if _abandons_writes(plan, disks):
            self._operator.confirm_abandon(plan)
        for step in (*self._undo_faults(plan), *self._quorum_steps(plan)):
            self._operator.show_step(step)
        if not plan.is_forced:
            for step in self._start_empty_members(plan):
                self._operator.show_step(step)
        else:
            _require_access(disks, self._nodes)
            self._operator.confirm_loss(plan, disks)
            others = self._others_with_data(plan)
            for step in (
                *self._stop_steps(plan, {*(replica.name for replica in plan.quorum.needed), *self._up()}),
                *(backup_step(self._nodes[name]) for name in others),
                *_peers_steps(plan),
                *(Step(Action.WIPE, name) for name in others),
                *self._rejoin_steps(plan.members, {plan.survivor.id: True}, up={plan.survivor.name}),
            ):
                self._operator.show_step(step)

    def run(self) -> Recovered:
        try:
            with as_storage_error(str(self._cluster.directory)):
                lock = Lock(self._cluster.directory / _LOCK_FILE)
                try:
                    return self._run()
                finally:
                    lock.release()
        except StorageError as error:
            raise ClusterError(str(error)) from None

    def _run(self) -> Recovered:
        for node in self._nodes.values():
            node.await_orphan()  # It may still be applying a peers.json.
        journal = self._unfinished_recovery()
        self._reject_pending_peers()
        plan, disks = self._inspect()
        if not journal and _abandons_writes(plan, disks):
            self._operator.confirm_abandon(plan)
        self._do(self._undo_faults(plan))
        self._try(self._quorum_steps(plan))
        if not plan.survivor.last_term:  # A bootstrap is in progress, and empty servers may still complete it.
            poll_until(lambda: self._quorum(plan) is not None, READY_TIMEOUT_S, POLL_S)
        plan, disks = self._inspect()
        if plan.is_forced and not self._has_quorum_elsewhere(plan):
            journal = self._force(self._confirm_and_stop(plan, disks), journal)
        quorum = self._await_quorum()
        if journal:
            self._wipe_old_data()
            self._rejoin(journal, quorum)
            quorum = self._await_quorum()
            delete_journal(self._cluster.directory)
        elif starts := self._start_empty_members(plan):
            self._try(starts)
            quorum = self._await_quorum()
        corrupt = [replica.name for replica in plan.quorum.wanted if replica.is_corrupt]
        errors = {**{name: f"{name} stays down: {disks.errors[name]}" for name in corrupt}, **self._start_errors}
        errors = {name: error for name, error in errors.items() if name not in self._up()}
        return Recovered(quorum, journal is not None, errors, () if journal else plan.outdated)

    def _unfinished_recovery(self) -> Journal | None:
        """Return the journal of an interrupted recovery that took effect. Cancel one that didn't, to decide again."""
        journal = load_journal(self._cluster.directory, self._nodes)
        if journal is None:
            return None
        self._operator.show_unfinished(journal)
        if peers_path(self._nodes[journal.survivor]).exists():
            self._do([Step(Action.WITHDRAW_PEERS, journal.survivor)])
        disks = read_disks(self._nodes.values())
        if any(log.history.recoveries > journal.recoveries for log in disks.logs):
            return journal
        _require_access(disks, [journal.survivor])
        delete_journal(self._cluster.directory)
        return None

    def _reject_pending_peers(self) -> None:
        for name, node in self._nodes.items():
            if peers_path(node).exists():
                raise ClusterError(
                    f"{peers_path(node)} would force a recovery as soon as {name} starts. Delete the file, and try "
                    "again. To recover by hand instead, see 'raftsim guide recover-from-quorum-loss'"
                )

    def _undo_faults(self, plan: RecoveryPlan) -> Iterator[Step]:
        """Undo every injected fault, because the disks don't show which ones matter."""
        # Healing could give an abandoned history its quorum back.
        yield from (Step(Action.STOP, name) for name in plan.outdated if name in self._up())
        paused = [name for name, node in self._nodes.items() if node.state() == PAUSED]
        yield from (Step(Action.RESUME, name) for name in paused if name not in plan.outdated)
        if self._cluster.plan.spec.faults:
            yield Step(Action.HEAL)

    def _quorum_steps(self, plan: RecoveryPlan) -> Iterator[Step]:
        yield from (Step(Action.START, one.name) for one in plan.quorum.needed if one.name not in self._up())
        for announcement in () if plan.is_forced else plan.quorum.announcements:
            moved, listener = announcement.moved, announcement.listener
            if self._start_errors.keys().isdisjoint((moved.name, listener.name)):
                yield Step(Action.ANNOUNCE, moved.name, addresses=(listener.address,))

    def _start_empty_members(self, plan: RecoveryPlan) -> list[Step]:
        empty = [one.name for one in plan.quorum.wanted if one.is_empty and one not in plan.quorum.needed]
        return [Step(Action.START, name) for name in empty if name not in self._up()]

    def _has_quorum_elsewhere(self, plan: RecoveryPlan) -> bool:
        """Return whether there's a quorum after all. It can include members whose disks aren't known."""
        timeout_s = READY_TIMEOUT_S if any(server.id in plan.lost for server in plan.external) else 0
        return poll_until(lambda: self._quorum(plan) is not None, timeout_s, POLL_S)

    def _confirm_and_stop(self, plan: RecoveryPlan, disks: Disks) -> RecoveryPlan:
        """Return a confirmed plan that matches the stopped servers' logs.

        A leader keeps appending and replicating for a moment after it loses its quorum, so this may have to ask twice.
        """
        for _ in range(2):
            _require_access(disks, self._nodes)
            self._operator.confirm_loss(plan, disks)
            self._do(self._stop_steps(plan, self._up()))
            confirmed = plan
            plan, disks = self._inspect()
            if plan == confirmed:
                return plan
            if not _loses_no_more(plan, confirmed):
                break
        raise ClusterError("the logs changed after they were compared, so nothing was forced. Try again")

    def _force(self, plan: RecoveryPlan, earlier: Journal | None) -> Journal:
        self._back_up(self._others_with_data(plan))
        journal = Journal(plan.survivor.name, plan.survivor.history.recoveries, plan.members)
        if earlier:
            journal = Journal(journal.survivor, earlier.recoveries, {**plan.members, **self._wanted(earlier, plan)})
        for name in self._removed(plan) - plan.members.keys():  # peers.json erases the log's removal records.
            mark_removed(self._nodes[name])
        save_journal(self._cluster.directory, journal)
        self._do(_peers_steps(plan))
        return journal

    def _stop_steps(self, plan: RecoveryPlan, up: set[str]) -> list[Step]:
        local = [one.address for one in (*plan.quorum.wanted, *plan.quorum.needed) if one.name not in plan.outdated]
        addresses = (*dict.fromkeys(local), *(server.address for server in plan.external))
        stops = [Step(Action.STOP, name) for name in self._nodes if name in up]
        return [*stops, Step(Action.CHECK_STOPPED, addresses=addresses)]

    def _back_up(self, names: Sequence[str]) -> None:
        self._do(backup_step(self._nodes[name]) for name in names if name not in self._backed_up)
        self._backed_up.update(names)

    def _wipe_old_data(self) -> None:
        plan, disks = self._inspect()
        if not self._backed_up and _old_history_has_quorum(plan, disks):
            self._operator.confirm_wipe(plan.outdated)
        current = {log.name for log in disks.logs if log.name not in plan.outdated}
        for name, node in self._nodes.items():
            # An interrupted wipe may have left only snapshots.
            if name not in current and node.state() == DEAD and (node.has_data() or node.has_snapshots()):
                self._back_up([name])
                self._do([Step(Action.WIPE, name)])

    def _rejoin(self, journal: Journal, quorum: Quorum) -> None:
        self._do(self._rejoin_steps(self._wanted(journal, self._inspect()[0]), quorum.votes, self._up()))

    def _wanted(self, journal: Journal, plan: RecoveryPlan) -> dict[str, bool]:
        """Return the journal's members, except those that an operator has removed since the interruption."""
        removed = self._removed(plan)
        return {name: is_voter for name, is_voter in journal.members.items() if name not in removed}

    def _removed(self, plan: RecoveryPlan) -> set[str]:
        ids = {removal.id for removal in plan.survivor.config.removed if removal.cause == REQUESTED}
        return {name for name, id in self._ids.items() if id in ids}

    def _rejoin_steps(self, members: Mapping[str, bool], votes: Mapping[str, bool], up: set[str]) -> Iterator[Step]:
        for name, is_voter in members.items():
            if name not in up:
                yield Step(Action.START, name)
            if self._ids[name] not in votes:
                yield Step(Action.ADD, name)
            if is_voter and not votes.get(self._ids[name]):
                yield Step(Action.PROMOTE, name)

    def _await_quorum(self) -> Quorum:
        plan, disks = self._inspect()
        is_possible = plan.external or can_elect(log for log in disks.logs if log.name in self._up())
        deadline = time.monotonic() + (READY_TIMEOUT_S if is_possible or not self._start_errors else 0)
        while (quorum := self._quorum(plan)) is None:
            if time.monotonic() > deadline:
                causes = "; ".join([*self._start_errors.values(), *self._other_errors.values()])
                advice = f"Fix this and try again: {causes}" if causes else "For the cause, run 'raftsim why'"
                raise ClusterError(f"there's no leader, although enough servers have their data. {advice}")
            time.sleep(POLL_S)
        return quorum

    def _quorum(self, plan: RecoveryPlan) -> Quorum | None:
        """Read the members linearizably, because a leader keeps its role for a while after it loses its quorum."""
        require_cluster(self._cluster)
        statuses = [status for status in self._cluster.status() if status.name not in plan.outdated]
        followers = (status for status in statuses if plan.external and status.raft and status.raft["leader"])
        entry = leader_of(statuses) or next(followers, None)
        if entry is not None:
            with suppress(ClusterError):
                servers = self._nodes[entry.name].exchange(MEMBERS, None, self._cluster.credentials)["servers"]
                names = {id: name for name, id in self._ids.items()}
                leader = next((server["id"] for server in servers if server["leader"]), self._ids[entry.name])
                return Quorum(names.get(leader, leader), {server["id"]: server["voter"] for server in servers})
        return None

    def _inspect(self) -> tuple[RecoveryPlan, Disks]:
        require_cluster(self._cluster)
        disks = read_disks(self._nodes.values())
        for _ in range(_REREADS):  # A running server can replace its files while they're being read.
            if self._up().isdisjoint(disks.errors):
                break
            time.sleep(POLL_S)
            disks = read_disks(self._nodes.values())
        if disks.errors and not disks.logs:
            raise ClusterError(f"no server has a readable log: {'; '.join(map(str, disks.errors.values()))}")
        found: dict[str, StoredLog | StorageError] = {**{log.name: log for log in disks.logs}, **disks.errors}
        spec, cluster_id = self._cluster.plan.spec, self._cluster.plan.cluster_id
        processes = [local_process(node, "https" if spec.tls else "http") for node in self._nodes.values()]
        return plan_recovery([with_log(one, found.get(one.name), cluster_id) for one in processes], disks.logs), disks

    def _others_with_data(self, plan: RecoveryPlan) -> list[str]:
        return [name for name, node in self._nodes.items() if name != plan.survivor.name and node.has_data()]

    def _up(self) -> set[str]:
        return {name for name, node in self._nodes.items() if node.state() != DEAD}

    def _do(self, steps: Iterable[Step]) -> None:
        for step in steps:
            self._operator.show_step(step)
            perform(self._cluster, step)

    def _try(self, steps: Iterable[Step]) -> None:
        """Continue after a step that fails, because the other servers may have a quorum without its server."""
        for step in steps:
            try:
                self._do([step])
            except ClusterError as error:
                (self._start_errors if step.action is Action.START else self._other_errors)[step.server] = str(error)


def _require_access(disks: Disks, names: Iterable[str]) -> None:
    for name in names:
        if name in disks.inaccessible:
            raise ClusterError(
                f"can't read {name}'s log, which may be intact: {disks.errors[name]}. Fix this and try again. If the "
                f"data is permanently lost, move {name}'s data directory aside instead"
            )


def _loses_no_more(plan: RecoveryPlan, confirmed: RecoveryPlan) -> bool:
    """Return whether a changed plan stays within the loss that was announced, which is all that -yes accepts."""
    has_same_histories = (plan.survivor.history, plan.outdated) == (confirmed.survivor.history, confirmed.outdated)
    return plan.is_forced and has_same_histories and plan.survivor.end >= confirmed.survivor.end


def _abandons_writes(plan: RecoveryPlan, disks: Disks) -> bool:
    return bool(plan.rivals) or _old_history_has_quorum(plan, disks)


def _old_history_has_quorum(plan: RecoveryPlan, disks: Disks) -> bool:
    return can_elect(log for log in disks.logs if log.name in plan.outdated)


def _peers_steps(plan: RecoveryPlan) -> list[Step]:
    return [Step(Action.WRITE_PEERS, plan.survivor.name), Step(Action.APPLY_PEERS, plan.survivor.name)]
