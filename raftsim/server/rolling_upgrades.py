"""Support for rolling upgrades, during which a cluster runs this release and the previous one.

An old server ignores unknown message fields (network/wire/message_codec.py), but it stops at a command or a snapshot
that it can't read. So a leader only uses a new format once no member speaks an earlier peer protocol, and a rollback is
impossible from then on. Servers of still earlier releases are rejected when they connect (network/wire/handshake.py).

Peer protocol 11 introduced the command that raises indexes after a forced recovery (fresh_indexes.py), and a
replicated class's initial state (initial_state.py) and tags, and a policy's job (machine/acl_commands.py). It also
added commit probes (commit_probes.py).
"""

from collections.abc import Mapping

from raftsim.raft.raft import Raft
from raftsim.server.peer_messages import Known


class UpgradeGate:
    """Tracks the members' peer protocols. `known` maps server IDs to roster records."""

    def __init__(self, raft: Raft, known: Mapping[str, Known]) -> None:
        self._raft = raft
        self._known = known
        self.stored_protocols: dict[str, int] = {}  # `peer_protocols` from before the last restart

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
