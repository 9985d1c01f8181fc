"""Checks that every committed change was requested, was allowed, and happened only once."""

from collections import defaultdict
from typing import Final

import msgpack

from raftsim.bughunt.agent_swarm.oracle import results
from raftsim.bughunt.agent_swarm.oracle.index_audit import check_fresh
from raftsim.bughunt.agent_swarm.oracle.ledger import Version
from raftsim.bughunt.agent_swarm.oracle.replay import Key, describe, lock_of, without
from raftsim.bughunt.agent_swarm.oracle.truth import Call, Truth
from raftsim.bughunt.agent_swarm.oracle.writes import (
    CONFLICT,
    FORBIDDEN_ID,
    LOCK_TIMES,
    LOCK_TTL_S,
    PREFIX,
    Requested,
    Restore,
    Write,
)
from raftsim.machine.sessions import BOUND_REGISTER_PREFIX, REGISTER_PREFIX, session_command
from raftsim.server.requests import REFUSED, UNKNOWN

_SESSION_COMMAND_PREFIX: Final = session_command(1, 1, b"")[:3]


class Audit:
    """One pass over all histories. Requests that are still in flight are treated as having an unknown outcome."""

    def __init__(self, truth: Truth, requested: Requested) -> None:
        self._truth = truth
        self._requested = requested
        self._count = truth.results.count
        self._by_id = {write.items["id"]: write for write in requested.writes if write.items}
        self._effects: defaultdict[Write | Restore, list[Version]] = defaultdict(list)
        self._registrations: defaultdict[int, list[Version]] = defaultdict(list)  # by session ID

    def run(self) -> None:
        for ledger in self._truth.ledgers.values():
            for version in ledger.versions[1:]:
                if not version.is_inherited and isinstance(version.entry.data, bytes):
                    self._check_session(version, version.entry.data)
                if version.is_restore:
                    self._check_restore(version)
                elif version.changed_key is not None and version.changed_key.path.startswith(PREFIX):
                    self._check_change(version, version.changed_key)

    def _fail(self, check: str, version: Version, problem: str) -> None:
        self._truth.results.fail(check, version.committed_at, "", f"{version} {problem}")

    def _earlier_effect(self, request: Write | Restore, version: Version) -> Version | None:
        """Return another effect of a request, ignoring the copies that recoveries create."""
        for other in self._effects[request]:
            if other.ledger is version.ledger or not (other.is_inherited or version.is_inherited):
                return other
        return None

    def _can_explain(self, request: Write | Restore, call: Call, version: Version) -> bool:
        was_pending = version.is_inherited or version.committed_at <= request.settled_at
        return call.sent_at <= version.committed_at and was_pending and not self._earlier_effect(request, version)

    # Sessions

    def _check_session(self, version: Version, data: bytes) -> None:
        if data.startswith((REGISTER_PREFIX, BOUND_REGISTER_PREFIX)):
            earlier = self._registrations[version.result["value"]]
            if earlier:
                self._fail(results.SESSIONS, version, f"issued the same session ID as {earlier[0]}")
            earlier.append(version)
        elif data.startswith(_SESSION_COMMAND_PREFIX):
            _, session_id, *_ = msgpack.unpackb(data[1:])
            if not any(other.ledger is version.ledger for other in self._registrations[session_id]):
                self._fail(results.SESSIONS, version, f"uses session {session_id}, which this history didn't issue")

    # Variables

    def _check_change(self, version: Version, key: Key) -> None:
        old, new = version.previous.get(key), version.get(key)
        change = f"changed {key} from {describe(old)} to {describe(new)}"
        indexes = old.get("CreateIndex", version.visible_index), version.visible_index
        if new and (new["CreateIndex"], new["ModifyIndex"]) != indexes:
            self._fail(results.REQUESTED_CHANGES, version, f"{change}, but its indexes should be {indexes}")
        if not new:
            write = self._find_write("delete", version, key)
        elif lock_of(old) and not lock_of(new) and old.get("Items") == new.get("Items"):
            write = self._find_write("release", version, key)
            if write is None or _was_rejected(write, version):
                self._check_expiry(version, lock_of(old))
                return
        elif new.get("Items", {}).get("id") == FORBIDDEN_ID:  # This precedes the response, which may also be lost.
            self._fail(results.ACCESS, version, f"{change} for a request without a valid token")
            return
        else:
            write = self._by_id.get(new.get("Items", {}).get("id"))
        if write is None or write.key != key:
            self._fail(results.REQUESTED_CHANGES, version, f"{change}, which no user requested")
        else:
            self._check_effect(write, version, f"{change} for {self._requested.writes[write]}")

    def _find_write(self, kind: str, version: Version, key: Key) -> Write | None:
        """Match a change without an ID to the request that's least useful for explaining later changes."""
        old = version.previous.get(key)
        candidates = (
            write
            for write, call in self._requested.writes.items()
            if (write.kind, write.key) == (kind, key)
            and write.is_allowed_on(old)
            and self._can_explain(write, call, version)
        )

        def rank(write: Write) -> tuple[bool, bool, bool, float]:
            return not self._copies(write, version), _was_rejected(write, version), write.cas is None, write.settled_at

        return min(candidates, key=rank, default=None)

    def _copies(self, write: Write, version: Version) -> bool:
        """Return whether `version` is a recovery's copy of an entry that `write` already explains."""
        originals = ((other.index, other.entry) for other in self._effects[write])
        return version.is_inherited and (version.index, version.entry) in originals

    def _check_effect(self, write: Write, version: Version, change: str) -> None:
        if _was_rejected(write, version):
            self._fail(results.NO_EFFECT, version, f"{change}, whose outcome was `{write.outcome}`")
        elif earlier := self._earlier_effect(write, version):
            self._fail(results.EXACTLY_ONCE, version, f"{change}, which {earlier} had already applied")
        elif not write.is_allowed_on(version.previous.get(write.key)):
            check = results.LEASES if write.cas is None else results.REQUESTED_CHANGES
            self._fail(check, version, f"{change}, which should have been a conflict")
        elif write.items and not _is_stored(write, version):
            self._fail(results.REQUESTED_CHANGES, version, f"{change}, but with other items or another lock")
        self._effects[write].append(version)
        if version.is_inherited:
            self._count("write inherited by a recovery")
        elif write.outcome == UNKNOWN:
            self._count("unknown write applied")

    def _check_expiry(self, version: Version, lock_id: str) -> None:
        self._count("lock expired")
        for lease in self._requested.leases:
            precedes = lease.version.ledger is version.ledger and lease.version.index < version.index
            if precedes and lease.lock_id == lock_id and must_hold(self._truth, lease.call, version.committed_at):
                self._fail(results.LEASES, version, f"removed the lock too soon after {lease.call}")

    # Restores

    def _check_restore(self, version: Version) -> None:
        self._count("restore checked")
        if any(map(lock_of, version.state.variables.values())):
            self._count("lock restored")
        problems = {
            restore: self._restore_problem(restore, version)
            for restore in self._requested.restores
            if restore.outcome != REFUSED and self._can_explain(restore, restore.call, version)
        }
        if matching := [restore for restore, problem in problems.items() if not problem]:
            restore = min(matching, key=lambda restore: restore.settled_at)
            self._effects[restore].append(version)
            source = self._truth.ledgers.get(restore.meta.history_id, version.ledger)
            if source is not version.ledger and not version.is_inherited:
                check_fresh(self._truth, version, source)
        elif problems:
            restore, problem = problems.popitem()
            self._fail(results.RESTORES, version, f"applied {restore.call}, but {problem}")
        else:
            self._fail(
                results.RESTORES, version, "replaced the state, but every restore was refused or already applied"
            )

    def _restore_problem(self, restore: Restore, version: Version) -> str:
        index = version.visible_index
        min_index = max(version.previous.visible_index + 1, restore.meta.index + 1, restore.min_index)
        if index < min_index:
            return f"its index is {index} instead of at least {min_index}, so fencing tokens can repeat"
        # A bootstrap during the restore is discarded like any other write.
        kept = [
            old.state.secrets
            for old in version.ledger.versions[version.ledger.at(restore.call.sent_at).index : version.index]
        ]
        if version.state.secrets not in ([restore.state.secrets] if restore.state.secrets else kept):
            return f"the ACL tokens differ from the {'archive' if restore.state.secrets else 'cluster'}'s"
        locked = {key: without(old, "Items") for key, old in version.previous.state.variables.items() if lock_of(old)}
        sources = {**locked, **restore.state.variables}
        for key in sorted({*sources, *version.state.variables}):
            expected = {**sources[key], "CreateIndex": index, "ModifyIndex": index} if key in sources else {}
            actual = version.get(key)
            if without(actual, "Lock") != without(expected, "Lock"):
                return f"{key} is {describe(actual)} instead of {describe(expected)}"
            if not self._is_restored_lock(restore, version, key):
                return f"{key} has the wrong lock: {lock_of(actual) or 'none'}"
        return ""

    def _is_restored_lock(self, restore: Restore, version: Version, key: Key) -> bool:
        """Apply the table in the manual's "Locks after a restore"."""
        current = lock_of(version.previous.get(key))
        archived = lock_of(restore.state.variables.get(key, {}))
        actual = lock_of(version.get(key))
        if not current or archived in ("", current):
            return actual == (current or archived)
        history_id = version.ledger.history_id
        if actual == current:
            return version.is_inherited or restore.meta.history_id == history_id
        was_foreign = any(other.meta.history_id != history_id for other in self._requested.restores)
        return was_foreign and actual not in ("", archived)


def must_hold(truth: Truth, call: Call, time: float) -> bool:
    """Return whether the lease that `call` obtained must still be valid at `time`. A leader waits twice the TTL."""
    return truth.longest_reading(time - call.sent_at) < 2 * LOCK_TTL_S


def _was_rejected(write: Write, version: Version) -> bool:
    # A survivor's log may have an earlier attempt that the old history discarded before the retry got a conflict.
    return write.outcome == REFUSED or (write.outcome == CONFLICT and not version.is_inherited)


def _is_stored(write: Write, version: Version) -> bool:
    variable = version.get(write.key)
    is_locked = write.kind == "acquire" or write.lock_id
    lock = {**LOCK_TIMES, "ID": write.lock_id or lock_of(variable)} if is_locked else None
    return variable["Items"] == write.items and variable.get("Lock") == lock
