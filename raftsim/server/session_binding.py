"""Binding of new client sessions to the cluster's history, so that no other history issues the same session ID.

Clients outlive a rebuild or a forced recovery, after which the log reuses indexes. If an index were the session ID, an
old client and a new client could share a session, and one would get the other's cached results. The leader therefore
adds the history to each registration before it proposes it. This works for clients of every release.

A registration stays unbound while a member may run an earlier release. The client covers that case, because it never
uses a session in another history (client/server_choice.py). Clients of 0.3.0 and earlier don't, so they can share a
session if a rebuilt cluster has a member that the leader has never seen. That can't happen after a recovery, or after a
bootstrap with a configured cluster ID, because earlier releases can't join those histories.
"""

from collections.abc import Mapping

from raftsim.machine.base import CONTINUITY_SINCE, InvalidRequest
from raftsim.machine.continuity import WithContinuity
from raftsim.machine.sessions import bound_register_command
from raftsim.raft.raft import Raft
from raftsim.server.peer_messages import Known


class SessionBinding:
    """Rewrites registrations on the leader. `known` maps server IDs to roster records."""

    def __init__(
        self, raft: Raft, machine: WithContinuity, known: Mapping[str, Known], history_id: str, cluster_id: str
    ) -> None:
        self._raft = raft
        self._machine = machine
        self._known = known
        self._history_id = history_id
        self._admits_earlier_releases = history_id == cluster_id  # see history.py

    def to_propose(self, registration: bytes, applied: int) -> bytes | None:
        """Return the command to propose for a registration, or None if the leader can't decide yet.

        The registration is unchanged while a member may be too old for the bound form.
        """
        try:
            bound = bound_register_command(registration, self._history_id)
            has_sessions = self._machine.check_command(bound) == CONTINUITY_SINCE
        except InvalidRequest:
            has_sessions = False
        if not has_sessions or not self._is_upgraded(self._raft.id):
            return registration
        if self._machine.upgraded or all(self._is_upgraded(id) for id in self._raft.config.members()):
            return bound
        # The entries that this leader hasn't applied yet may show that the upgrade is complete.
        return None if applied < self._raft.term_start_index else registration

    def _is_upgraded(self, id: str) -> bool:
        if id not in self._known:
            return not self._admits_earlier_releases
        return self._known[id].info.peer_protocol >= CONTINUITY_SINCE
