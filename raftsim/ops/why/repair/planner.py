"""Decides how to repair a cluster: bring servers and links back, regain a leader, and then fix the membership.

A step that can lose writes needs proof that no other step can work. While a disk is unknown, the repair only brings its
server back, and a forced recovery is at most a fallback.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import permutations
from typing import Final

from raftsim.base.errors import Failure
from raftsim.ops.why.case import Case, keys_of
from raftsim.ops.why.commands import api_command
from raftsim.ops.why.findings import Action, Cause, Finding, Step
from raftsim.ops.why.local_rules import clears_everything, without_files
from raftsim.ops.why.repair import host_steps
from raftsim.ops.why.repair.api_steps import ApiSteps
from raftsim.ops.why.repair.histories import History, candidates, find_histories
from raftsim.ops.why.repair.host_steps import names
from raftsim.ops.why.repair.inventory import ABSENT, Presence, Replica, take_inventory
from raftsim.ops.why.repair.lost_files import rebuild, start_over
from raftsim.ops.why.repair.plan import Repair
from raftsim.ops.why.repair.quorum_plan import plan_quorum
from raftsim.ops.why.status_rules import mistyped_peers
from raftsim.products.observation import Reachability, Source, Survey
from raftsim.server.membership_planner import REQUESTED

# The planner can't fix these problems, so it includes the rules' own steps.
_NEEDS_INSPECTION: Final = (Cause.DISK, Cause.LAGGING, Cause.SNAPSHOT, Cause.PERMISSION, Cause.TLS)
_EFFECTS_OF_FAULTS: Final = (Cause.DISK, Cause.LAGGING, Cause.NETWORK)
_RUNNING: Final = (Presence.PAUSED, Presence.HIDDEN)  # Such a server probably still has its data.
_CHECK_AGAIN: Final = Step("Check again with every server's address in -address")


def plan_repair(cases: Sequence[Case], findings: Sequence[Finding], survey: Survey) -> Repair:
    """Return the repair for all findings. The first case is the main cluster."""
    if not findings:
        return Repair()
    replicas = _after_clearing(take_inventory(cases, survey), cases[0])
    if process := next((process for process in survey.processes if process.is_recovering), None):
        condition = "you still accept losing the writes that the unfinished recovery announced"
        return Repair((host_steps.recover_locally(process, replicas, condition),))
    clearing = [step for finding in findings if finding.cause is Cause.INJECTED for step in finding.steps]
    if clearing:
        findings = [finding for finding in findings if finding.cause not in _EFFECTS_OF_FAULTS]
    histories = find_histories(replicas, cases)
    if survey.keep and histories[1:]:
        if all(holder.name != survey.keep for history in histories for holder in history.holders):
            choices = names([holder for history in histories for holder in history.holders], "or")
            raise Failure(f"can't keep the history of {survey.keep!r}: expected {choices}")
        histories.sort(key=lambda history: all(holder.name != survey.keep for holder in history.holders))
    elif not all(histories[0].replaces(other) for other in histories[1:]):
        repairs = (
            (names(history.holders), plan_repair(cases, findings, replace(survey, keep=history.contact.name)))
            for history in histories
            if survey.processes
        )
        return Repair(tuple(_choices(histories, cases[0], survey)), choices=tuple(repairs))
    if histories and (histories[0].has_had_leader or histories[0].can_elect):
        repair = _Planner(replicas, histories, findings, cases[0]).plan()
    else:
        repair = _plan_without_data(replicas, findings)
    precautions = [*_withdraw_peers_files(replicas, histories), *_stop_other_histories(replicas, histories, repair)]
    if clearing:  # Any other problem shows in the next diagnosis.
        return replace(repair, steps=(*precautions, *clearing, *repair.steps))
    # The remaining problems may be effects of the others, so their rules' steps could contradict the plan.
    remaining = [finding for finding in findings if not repair.steps or _is_independent(finding, repair, histories)]
    checks = [step for finding in remaining for step in finding.steps if not step.destructive]
    return replace(repair, steps=tuple(dict.fromkeys([*precautions, *repair.steps, *checks])) or (_CHECK_AGAIN,))


def _choices(histories: Sequence[History], case: Case, survey: Survey) -> Iterator[Step]:
    """Nothing else is safe yet, because restoring servers or links could let a history accept more writes."""
    given = [seen.address for seen in survey.rounds[-1].observations if seen.source is Source.GIVEN]
    addresses = ",".join(given or [history.contact.api_address for history in histories])
    description = "Decide which history to keep. The logs don't show that one has all of the others' writes"
    yield Step(description, action=Action.CHOOSE)
    for history in histories:
        command = api_command("why", addresses, *case.client_flags, f"-keep={history.contact.name}")
        yield Step(f"To see the steps that keep {_writes_in(history)}, run", command, action=Action.CHOOSE)


def _withdraw_peers_files(replicas: Sequence[Replica], histories: Sequence[History]) -> Iterator[Step]:
    """A server that starts with a peers.json forks the cluster, unless it's completing the kept history's recovery."""
    for replica in replicas:
        if (process := replica.process) and (peers := process.pending_peers):
            is_awaited = bool(histories) and histories[0].awaits(peers)
            if not is_awaited and peers.path != process.rejected_file:
                yield host_steps.withdraw_peers(replica, peers.path)


def _stop_other_histories(replicas: Sequence[Replica], histories: Sequence[History], repair: Repair) -> Iterator[Step]:
    """Restoring servers and links can revive a history, which would acknowledge writes until a later step erases it."""
    erased = {key for step in repair.steps if step.destructive for key in step.servers}
    for history in histories[1:]:
        if history.may_regain_leader(replicas):
            holders = [holder for holder in history.holders if holder.keys & erased]
            yield from host_steps.stop_history(holders, _keeping(histories[0]))


def _after_clearing(replicas: Sequence[Replica], case: Case) -> list[Replica]:
    """Return the servers as they'll be once the injected faults are cleared, without the peers that don't exist."""
    mistyped = keys_of(mistyped_peers(case))
    real = [replica for replica in replicas if replica.process or replica.id not in mistyped]
    if not clears_everything(case):
        return real
    # A fault is also the likely reason that a server stopped.
    return [
        replace(
            replica,
            presence=Presence.HIDDEN if replica.presence is Presence.PAUSED else replica.presence,
            process=replica.process and replace(replica.process, stop_reason=""),
        )
        for replica in real
    ]


def _is_independent(finding: Finding, repair: Repair, histories: Sequence[History]) -> bool:
    if finding.cause is Cause.FOREIGN:  # A wrong gossip key or region also causes rejected connections.
        return len(histories) < 2 and not any(step.destructive for step in repair.steps)
    return finding.cause is Cause.UNREACHABLE and not any(step.concerns(finding) for step in repair.steps)


def _inspections(findings: Sequence[Finding]) -> list[Step]:
    return [step for finding in findings if finding.cause in _NEEDS_INSPECTION for step in finding.steps]


def _plan_without_data(replicas: Sequence[Replica], findings: Sequence[Finding]) -> Repair:
    """Plan for servers that have never had a leader, that have lost their data, or that don't respond."""
    unknown = [replica for replica in replicas if replica.is_unknown]
    if replicas and not unknown and all(replica.process for replica in replicas):
        return Repair(
            tuple(host_steps.bootstrap_locally(replicas, "you accept an empty cluster (no server has usable data)"))
        )
    steps = [step for replica in unknown if replica.presence in ABSENT for step in host_steps.bring_back(replica)]
    steps += _inspections(findings)
    if len(replicas) < 2 or len(unknown) == len(replicas):
        return Repair(tuple(steps))
    steps += host_steps.check_disks([replica for replica in replicas if not replica.is_unknown])
    steps.append(host_steps.restore_links(replicas))
    if any(replica.is_given or replica.presence in _RUNNING for replica in unknown):
        return Repair(tuple(steps))
    condition = "the servers still don't form a cluster, none of them has data, and you accept an empty cluster"
    return Repair(tuple(steps), (host_steps.bootstrap_by_hand(replicas, condition),))


class _Planner:
    """Plans the repair of the first history."""

    def __init__(
        self, replicas: Sequence[Replica], histories: Sequence[History], findings: Sequence[Finding], case: Case
    ) -> None:
        self._kept, *self._other_histories = histories
        self._findings = findings
        self._case = case
        self._api = ApiSteps(self._kept.contact, case.client_flags)
        self._replicas = replicas
        self._quorum = plan_quorum(replicas, self._kept, self._other_histories)
        self._wanted = self._quorum.wanted
        self._unknown = [replica for replica in self._wanted if replica.is_unknown]

    def plan(self) -> Repair:
        if not self._quorum.is_forced:
            steps = (*self._revive(), *self._restore_membership())
            return Repair(steps or tuple(self._rebuild_deleted_files()), tuple(self._replacements()))
        if self._unknown:
            check_again = () if self._case.faults else (_CHECK_AGAIN,)
            return Repair(tuple(self._revive()) or check_again, tuple(self._last_resort()))
        return Repair(tuple(self._recover()))

    # Steps that lose nothing

    def _revive(self) -> Iterator[Step]:
        for replica in self._quorum.needed:
            if replica.presence in ABSENT:
                yield from host_steps.bring_back(replica, self._condition_to_start(replica))
        if not self._case.faults and (suspects := self._with_broken_links()):
            yield host_steps.restore_links(suspects)
        yield from _inspections(self._findings)
        for announcement in self._quorum.announcements:
            yield replace(self._api, contact=announcement.moved).announce(announcement.listener)

    def _condition_to_start(self, replica: Replica) -> str:
        """With retry_join, starting a removed server can add it back."""
        kept = self._kept
        if kept.member(replica):
            return ""
        if kept.log.removals.get(replica.id) == REQUESTED:
            return f"you accept starting the removed server {replica.name}, which the election may need"
        return f"{replica.name} should be a member" if kept.leader and replica.id not in kept.log.removals else ""

    def _with_broken_links(self) -> list[Replica]:
        kept = self._kept
        blamed = {key for finding in self._findings if finding.cause is Cause.NETWORK for key in finding.servers}
        suspects = {one for one in self._wanted if one.keys & blamed}
        running = [replica for replica in kept.holders if replica.status and kept.member(replica)]
        for first, second in permutations(running, 2):
            if first.misses(second):
                suspects |= {first, second}
        if not kept.leader and candidates(running):
            suspects.update(running)
        # No status shows the links of a server that isn't a member yet.
        suspects.update(one for one in self._wanted if one.status and not one.process and one not in running)
        return [replica for replica in self._replicas if replica in suspects]

    # Membership

    def _restore_membership(self) -> Iterator[Step]:
        kept = self._kept
        discards = list(self._discard_unusable_data())
        if discards:
            yield from host_steps.check_disks(kept.holders)
        emptied = [one for one in self._wanted if not (one.is_empty or one.is_unknown or one in kept.holders)]
        empty = [replica for replica in self._wanted if replica.is_empty and replica not in self._quorum.needed]
        to_start = [*emptied, *(replica for replica in empty if emptied or self._needs_restart(replica))]
        mistyped = [server.member for server in mistyped_peers(self._case)]
        removals = [
            self._api.remove(f"the peer at {peer.address}", peer.id, peer.address, "you added it by mistake")
            for peer in mistyped
        ]
        steps = [*removals, *discards, *host_steps.start_empty(to_start, kept.contact), *self._remove_displaced()]
        for replica in self._wanted:
            # Moving a data directory aside can change the server's ID.
            has_new_id = replica in emptied and not replica.process and replica.id != replica.address
            if self._may_advertise_wrong_address(replica):
                steps += self._correct_address(replica)
            elif any(peer.id == replica.id for peer in mistyped):
                steps += self._add(replica, replica.id)
            elif has_new_id or not (replica.is_unknown or kept.member(replica)):
                steps += self._add(replica, "" if has_new_id else replica.id)
        if steps and not kept.leader:
            yield self._api.await_leader()
        yield from steps

    def _rebuild_deleted_files(self) -> Iterator[Step]:
        """Only rebuild in a cluster that otherwise works, because each rebuilt server needs a quorum without it."""
        keys = keys_of(without_files(self._case))
        if keys and self._kept.leader and all(finding.servers == keys for finding in self._findings):
            lost = [replica for replica in self._kept.holders if not replica.keys.isdisjoint(keys)]
            yield from rebuild(lost, self._kept, self._api)

    def _needs_restart(self, empty: Replica) -> bool:
        """An empty server that waits although there's a leader remembers another history."""
        return empty.status is None or bool(self._kept.leader and empty.status["why"].get("waits_for_leader"))

    def _add(self, replica: Replica, id: str) -> list[Step]:
        # Earlier releases don't record why a server was removed.
        may_be_deliberate = replica in self._kept.holders and replica.id not in self._kept.log.removals
        condition = f"{replica.name} should be a member" if may_be_deliberate else ""
        return [self._api.join(replica, condition), self._api.promote(replica, id, condition)]

    def _may_advertise_wrong_address(self, replica: Replica) -> bool:
        is_closed = replica.port in (Reachability.REFUSED, Reachability.UNREACHABLE)
        return replica.is_empty and is_closed and not replica.process and self._kept.contact.port is Reachability.OK

    def _correct_address(self, replica: Replica) -> Iterator[Step]:
        """Start over with an empty server, because its ID can depend on its address."""
        condition = f"{replica.address} is the wrong address for {replica.name}"
        yield from host_steps.discard([replica], condition)
        if member := self._kept.member(replica):
            yield self._api.remove(replica.name, member.id, member.address, condition)
        yield host_steps.correct_address(replica, self._kept.contact, condition)

    def _remove_displaced(self) -> Iterator[Step]:
        """Remove the members whose addresses belong to other servers, unless a join will replace them."""
        kept = self._kept
        ids = {replica.id for replica in self._replicas}
        taken = {replica.address for replica in kept.holders if kept.member(replica) or replica not in self._wanted}
        for member in kept.log.members:
            if member.id not in ids and member.address in taken:
                yield self._api.remove(member.id, member.id, member.address, f"{member.id} is permanently lost")

    def _replacements(self) -> Iterator[Step]:
        """Yield the fallbacks for the members that may not come back."""
        kept = self._kept
        if not kept.leader:
            return
        missing = [replica for replica in self._wanted if replica.presence in (Presence.DOWN, Presence.SILENT)]
        if uninspected := [one for one in missing if one.presence is Presence.DOWN and not one.process]:
            yield host_steps.replace_rejected_data(uninspected, kept.contact)
        for replica in missing:
            if member := kept.member(replica):
                yield self._api.remove(replica.name, member.id, member.address, f"{replica.name} is permanently lost")

    # Steps that can lose writes

    def _discard_unusable_data(self) -> Iterator[Step]:
        for history in self._other_histories:
            # Even a removed server would keep serving that history's data, and `cluster recover` would choose a newer
            # history even if its servers are stopped.
            active = [one for one in history.holders if one in self._wanted or one.status]
            yield from self._discard(history, history.holders if history.supersedes(self._kept) else active)
        for replica in self._wanted:
            if replica.is_corrupt:
                yield from host_steps.discard([replica], f"you don't need {replica.name}'s corrupt copy of the data")

    def _discard(self, history: History, holders: Sequence[Replica]) -> Iterator[Step]:
        if holders and history.leader and history.contact.process:  # A wipe keeps no copy.
            yield replace(self._api, contact=history.contact).back_up(history.backup_name)
        condition = f"{_keeping(self._kept)} and accept losing {_writes_in(history)}"
        yield from host_steps.discard(holders, condition)

    def _loss(self) -> str:
        log, survivor = self._kept.log, self._quorum.survivor
        tail = f"any writes that {survivor.name} doesn't have (its log ends at index {log.last_index})"
        return f"you accept losing {', and '.join([tail, *map(_writes_in, self._other_histories)])}"

    def _last_resort(self) -> Iterator[Step]:
        survivor, presences = self._quorum.survivor, {replica.presence for replica in self._unknown}
        if survivor.process and survivor.process.lacks_files:  # A recovery would stop the only copy.
            return
        if presences.isdisjoint(_RUNNING):
            evidence = f"you can't bring back {names(self._unknown, 'or')} with its data"
        elif Presence.PAUSED not in presences and any(finding.cause is Cause.DATA for finding in self._findings):
            evidence = f"half or more of the voters have lost their data, {survivor.name} has the newest log"
        else:
            return
        guide = self._case.repairs.recovery_guide
        yield host_steps.recover_with_guide(survivor, self._unknown, f"{evidence}, and {self._loss()}", guide)

    def _recover(self) -> Iterator[Step]:
        survivor = self._quorum.survivor
        if survivor.process and survivor.process.lacks_files:
            yield from start_over(survivor, self._replicas, self._kept, self._api)
            return
        if survivor.process:
            for history in self._other_histories:
                if not self._kept.supersedes(history):  # `cluster recover` would choose it, or refuse to choose.
                    yield from self._discard(history, history.holders)
            yield host_steps.recover_locally(survivor.process, self._replicas, self._loss())
            return
        api = replace(self._api, contact=survivor)
        others = [replica for replica in self._wanted if replica is not survivor]
        condition = f"there's no server besides {names(self._replicas)}, and {self._loss()}"
        yield host_steps.restore_links([survivor, *others])
        yield from _inspections(self._findings)
        yield from host_steps.check_disks([survivor])
        yield from host_steps.recover_by_hand(survivor, [survivor, *others], condition)
        yield api.await_leader()
        yield from host_steps.start_empty(others, survivor)
        for replica in others:
            yield from (api.join(replica), api.promote(replica, ""))


def _keeping(kept: History) -> str:
    return f"you want to keep {kept.contact.name}'s cluster"


def _writes_in(history: History) -> str:
    growth = ", and still accepting writes" if history.leader else ""
    return f"the separate history on {names(history.holders)} (up to index {history.log.last_index}{growth})"
