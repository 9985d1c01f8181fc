"""Checks a token against the entries that a server has stored but not applied.

Without a leader, a server can't learn which of those entries are committed, and after a crash they include everything
since its snapshot. The true state may therefore be the result of any prefix of them. Replaying them on a copy of the
tokens and policies shows whether that matters for one token.

Invariant: a token is only granted access if no entry deletes it or takes that access away. The entry that gave it
access may be uncommitted, but the leader that appended that entry had authorized it.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Final, Literal

from raftsim.machine.acl_machine import WithAcl
from raftsim.machine.acl_records import PREFIX
from raftsim.machine.base import InvalidRequest, Slices
from raftsim.machine.continuity import RECOVERY_PREFIX, decode_recovery, fresh_index
from raftsim.raft.log import COMMAND, Entry
from raftsim.server.operator_restore import ends_restore

SCAN_SLICE: Final = 1024  # entries per slice, unless one of them is an ACL command

Allows = Callable[[dict[str, Any]], Slices[bool]]  # decides from the result of an "acl" query (acl_machine.py)

GRANTED: Final = "granted"
REVOKED: Final = "revoked"  # The token had access, and an entry may have ended it.
UNDECIDED: Final = "undecided"  # Nothing on this server gives the token access.
Verdict = Literal["granted", "revoked", "undecided"]


@dataclass(frozen=True, slots=True)
class AclReplay:
    """A copy of the applied tokens and policies, and the entries that follow them. It's used up by one `check`.

    `first_index` is the index that the state machine would get for the first entry.
    """

    acl: WithAcl
    first_index: int
    entries: Sequence[Entry]

    def check(self, secret_digest: str, allows: Allows) -> Slices[Verdict]:
        """Replay the entries, and follow the access of the token with this secret through them."""
        query = ("acl", secret_digest)
        lookup = self.acl.query(query)
        has_access = yield from allows(lookup)
        for number, (index, entry) in enumerate(self._indexed_entries(), 1):
            if number % SCAN_SLICE == 0:
                yield
            if not _may_change_acl(entry):
                continue
            yield
            existed, had_access = lookup["token"] is not None, has_access
            if not self._apply(index, entry):
                return REVOKED if had_access else UNDECIDED
            lookup = self.acl.query(query)
            has_access = yield from allows(lookup)
            if had_access and not has_access:
                return REVOKED
            if existed and lookup["token"] is None:
                return UNDECIDED  # Recreating it with the same secret must not revive it.
        return GRANTED if has_access else UNDECIDED

    def _indexed_entries(self) -> Iterator[tuple[int, Entry]]:
        """Follow a recovery's offset, because a conditional change compares its index with those of earlier changes."""
        index = self.first_index
        for entry in self.entries:
            if entry.kind == COMMAND and isinstance(entry.data, bytes) and entry.data.startswith(RECOVERY_PREFIX):
                _, time_us = decode_recovery(entry.data)
                index = fresh_index(index, time_us)
            yield index, entry
            index += 1

    def _apply(self, index: int, entry: Entry) -> bool:
        """Apply an entry, and return whether its effect is known."""
        if entry.kind != COMMAND:
            return False  # Whether a restore succeeds depends on the whole state machine.
        assert isinstance(entry.data, bytes)
        try:
            self.acl.apply(index, entry.data)
        except InvalidRequest:  # a command from a later release
            return False
        return True


def _may_change_acl(entry: Entry) -> bool:
    is_acl_command = entry.kind == COMMAND and isinstance(entry.data, bytes) and entry.data.startswith(PREFIX)
    return is_acl_command or ends_restore(entry)
