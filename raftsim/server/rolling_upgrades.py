"""Support for rolling upgrades, during which a cluster runs two versions at the same time.

An old server ignores unknown message fields (network/wire/message_codec.py). However, commands that it can't apply must
stay out of the log, so the leader refuses them until every member has announced the peer protocol that introduced them.
Downgrading is impossible after the first such command, because an old server stops if it finds one in the log or in a
snapshot.

Peer protocol 7 introduced variable locks and the protocol announcement itself. Peer protocol 8 introduced two ACL
commands. Peer protocol 9 introduced session IDs that are bound to a history (session_binding.py), and restores that
preserve indexes and leases (machine/continuity.py). Peer protocol 10 introduced removal records in configurations.
Peer protocol 11 introduced the command that raises indexes after a forced recovery (fresh_indexes.py), and a
replicated class's initial state (initial_state.py) and tags.
"""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from typing import Any, Final

from raftsim.machine import continuity
from raftsim.machine.base import CONTINUITY_SINCE, InvalidRequest, Leasing, Machine, Slices, UnreadableState
from raftsim.machine.variable_commands import LOCKS_SINCE
from raftsim.raft.config import Config
from raftsim.raft.raft import Raft
from raftsim.raft.roles import LEADER
from raftsim.server import requests
from raftsim.server.peer_messages import OLDEST_PROTOCOL, PEER_PROTOCOL, REMOVALS_SINCE, Known, PeerInfo
from raftsim.server.requests import REFUSED, Command, Join, Outcome, RenewLock, Request, RestoreStep

_GATED: Final = frozenset({Command, Join, RenewLock, RestoreStep})


class UpgradeGate:
    """Refuses requests that any member is too old to handle. `known` maps server IDs to roster records."""

    def __init__(
        self, raft: Raft, machine: continuity.WithContinuity, leasing: Leasing | None, known: Mapping[str, Known]
    ) -> None:
        self._raft = raft
        self._machine = machine
        self._leasing = leasing
        self._known = known
        self.stored_protocols: dict[str, int] = {}  # `peer_protocols` from before the last restart

    def refusal(self, request: Request) -> Outcome | None:
        """Return a refusal if the request needs servers to be upgraded first, or None otherwise."""
        if type(request) not in _GATED:
            return None
        if isinstance(request, Join):
            return self._join_refusal(request)
        raft = self._raft
        known = self._known
        older = self._possibly_older()
        if not older:
            return None  # the common case, which costs only one loop
        try:
            needed = self._required_protocol(request)
        except InvalidRequest as error:  # A custom state machine may reject a command that it accepted on arrival.
            return Outcome(REFUSED, reason=requests.INVALID, detail=str(error))
        if needed <= LOCKS_SINCE and raft.role == LEADER and self._leasing is not None and self._leasing.leases():
            # A held lock means that the state is already in the new format, and the holder must be able to release the
            # lock.
            return None
        names = [known[id].info.name for id in older if id in known and known[id].info.peer_protocol < needed]
        # An operator may need a restore while a member is dead, and an old member that returns stops at the restore.
        needs_every_member = isinstance(request, Command) and needed and not request.data.startswith(continuity.PREFIX)
        # The roster is lost when all servers restart, but the state may show that the upgrade is complete.
        is_upgraded = self._machine.upgraded and needed <= CONTINUITY_SINCE
        if needs_every_member and not is_upgraded:
            names += [id for id in older if id not in known]
        if not names:
            return None
        return Outcome(REFUSED, reason=requests.TOO_OLD, detail={"needed": needed, "servers": names})

    def _join_refusal(self, join: Join) -> Outcome | None:
        """Refuse a server that would keep running, but drop every connection that brings it a removal record."""
        if join.predates_removals and self._raft.config.removed:
            return Outcome(REFUSED, reason=requests.TOO_OLD, detail={"needed": REMOVALS_SINCE, "servers": [join.id]})
        return None

    def _possibly_older(self) -> list[str]:
        """Return the servers that must understand a request, and may run an earlier release.

        The leader checks all members, and other servers check only the leader.
        """
        raft = self._raft
        known = self._known
        older = []
        if raft.role == LEADER:
            for server in raft.config.servers:
                record = known.get(server.id)
                if record is None or record.info.peer_protocol < PEER_PROTOCOL:
                    older.append(server.id)
        elif raft.leader is not None and raft.leader in known and known[raft.leader].info.peer_protocol < PEER_PROTOCOL:
            older.append(raft.leader)
        return older

    def allows_removal_records(self, dismissed: Collection[str], config: Config | None = None) -> bool:
        """Return whether the log already has removal records, or every member is known to be able to decode them.

        The `dismissed` servers, which an operator is removing, only count if they're known to be too old. `config`
        defaults to the latest configuration.
        """
        config = config or self._raft.config
        protocols = dict.fromkeys(dismissed, REMOVALS_SINCE) | self.peer_protocols()
        protocols[self._raft.id] = self._known[self._raft.id].info.peer_protocol
        return bool(config.removed) or all(protocols.get(id, 0) >= REMOVALS_SINCE for id in config.members())

    def has_member_before(self, protocol: int) -> bool:
        """Return whether this server, or a member that has ever announced its protocol, speaks an earlier one."""
        for id in (self._raft.id, *self._raft.config.members()):
            known = self._known.get(id)
            if (self.stored_protocols.get(id, protocol) if known is None else known.info.peer_protocol) < protocol:
                return True
        return False

    def peer_protocols(self) -> dict[str, int]:
        """Return the protocol that each other server last announced. A driver stores this for the next start."""
        members = self._raft.config.members()
        stored = {id: protocol for id, protocol in self.stored_protocols.items() if id in members}
        return stored | {id: known.info.peer_protocol for id, known in self._known.items() if id != self._raft.id}

    def _required_protocol(self, request: Request) -> int:
        if isinstance(request, Command):
            return self._machine.check_command(request.data) or 0
        if isinstance(request, RestoreStep) and self._known[self._raft.id].info.peer_protocol >= CONTINUITY_SINCE:
            return CONTINUITY_SINCE  # this also refuses the steps that an older server forwards
        return LOCKS_SINCE  # a restored state may also contain locks


def as_read_by(reader: PeerInfo, info: PeerInfo) -> PeerInfo:
    """Return `info` as the server `reader` would decode it. Old servers ignore the peer protocol field."""
    return info if reader.peer_protocol >= LOCKS_SINCE else replace(info, peer_protocol=OLDEST_PROTOCOL)


class NewerState(UnreadableState):
    """The state contains data from a newer version of raftsim."""


class OldProtocolMachine:
    """The `Machine` of a server that speaks an older peer protocol. Newer commands and states raise NewerState.

    Peer protocol 9 is exempt. Its commands come from ordinary sessions and restores, after which scenarios that were
    written for earlier releases expect to roll a server back.
    """

    def __init__(self, machine: Machine, leasing: Leasing | None, peer_protocol: int) -> None:
        self._machine = machine
        self._leasing = leasing
        self._peer_protocol = peer_protocol
        self.check_command = machine.check_command
        self.query = machine.query
        self.snapshot = machine.snapshot

    def apply(self, index: int, data: bytes) -> Any:
        try:
            needed = self._machine.check_command(data) or 0
        except InvalidRequest:  # An earlier release may have accepted a command that exceeds the decoder's limit.
            needed = 0
        self._require(needed, f"the entry at index {index}")
        return self._machine.apply(index, data)

    def restore(self, state: Iterable[bytes]) -> Slices[None]:
        yield from self._machine.restore(state)
        self._check_state()

    def replace(self, index: int, state: Iterable[bytes]) -> Slices[None]:
        yield from self._machine.replace(index, state)
        self._check_state()

    def _check_state(self) -> None:
        if self._leasing is not None and self._leasing.leases():
            self._require(LOCKS_SINCE, "the state in the snapshot")

    def _require(self, needed: int, subject: str) -> None:
        if needed > self._peer_protocol and needed != CONTINUITY_SINCE:
            raise NewerState(
                f"{subject} requires peer protocol {needed}, but this server speaks {self._peer_protocol}. Upgrade "
                "the server"
            )
