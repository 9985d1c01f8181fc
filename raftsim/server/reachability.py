"""The leader's evidence that some member can still reach a server.

A reply to a heartbeat is the usual evidence. If a server stops replying, the leader sends it probes, both directly and
through each other member, as in SWIM (Das et al., 2002). A probe doesn't wait for the disk. So neither one broken link
nor a stalled disk makes a server look dead.

Evidence is dated by when the leader sent its message, so a delayed reply can't make a dead server look alive.
"""

from collections.abc import Iterable
from dataclasses import replace
from math import inf

from raftsim.raft.config import Server
from raftsim.raft.raft import Raft
from raftsim.server.failure_detector import SILENCE_S, FailureDetector
from raftsim.server.follower_links import FollowerLinks, Link
from raftsim.server.joining import Standing
from raftsim.server.peer_messages import PeerInfo, Ping, Probe
from raftsim.server.ports import Network


class Reachability:
    """Sends probes as the leader, and forwards and answers them in any role."""

    def __init__(
        self, info: PeerInfo, raft: Raft, network: Network, detector: FailureDetector, standing: Standing
    ) -> None:
        self._info = info
        self._raft = raft
        self._network = network
        self._detector = detector
        self._standing = standing
        self.links = FollowerLinks(detector)
        self._answers: dict[str, Probe] = {}  # each member's latest answer
        self._last_tick = -inf
        self._awake_since = -inf
        self._next_probes = -inf
        self._links_probed_at = -inf

    def tick(self, now: float) -> None:
        """Call this in every turn while the server is the leader. Heartbeats trigger turns often enough."""
        if self._was_suspended(now):
            self._awake_since = now
        self._last_tick = now
        if now >= self._next_probes:
            self._send_probes(now)

    def _was_suspended(self, now: float) -> bool:
        return now - self._last_tick > self._raft.settings.election_timeout_max_s

    def _send_probes(self, now: float) -> None:
        raft = self._raft
        interval_s = raft.settings.election_timeout_min_s
        silent = [id for id, progress in raft.progress.items() if now - progress.contact > interval_s]
        self._next_probes = now + (interval_s if silent else raft.settings.heartbeat_interval_s)
        self._answers = {id: answer for id, answer in self._answers.items() if id in raft.progress}
        self.links.keep_only(raft.progress)
        for target in silent:
            probe = self._new_probe(target, now)
            for first_hop in raft.progress:
                if first_hop == target or self._detector.is_alive(first_hop, now):
                    self._send(first_hop, probe)

    def probe_links(self, links: Iterable[Link], since: float, now: float) -> None:
        """Probe links between followers, unless that was already done after `since` and within a heartbeat interval."""
        if self._links_probed_at < max(since, now - self._raft.settings.heartbeat_interval_s):
            self._links_probed_at = now
            for first_hop, target in links:
                self._send(first_hop, self._new_probe(target, now))

    def probe(self, target: str, now: float) -> None:
        """Ask a server to respond, even if it isn't a member."""
        self._send(target, self._new_probe(target, now))

    def _new_probe(self, target: str, now: float) -> Probe:
        raft = self._raft
        return Probe(raft.id, target, raft.term, raft.round, now, raft.config.address(target) or "")

    def receive(self, sender: str, probe: Probe, now: float) -> None:
        raft = self._raft
        destination = probe.leader if probe.answered else probe.target
        if destination != raft.id:
            self._send(destination, probe)
        elif not probe.answered:
            info = self._info
            join_id = "" if self._standing.is_stalled(now) else info.join_id
            self._send(sender, replace(probe, answered=True, join_id=join_id, moved_to=info.moved_from(probe.address)))
        elif probe.term == raft.term and probe.target in raft.progress:
            if sender != probe.target and sender in raft.progress:
                self.links.probe_crossed(sender, probe.target, probe.sent_at)
            latest = self._answer(probe.target)
            if latest is None or probe.sent_at > latest.sent_at:
                self._answers[probe.target] = probe

    def _send(self, peer: str, probe: Probe) -> None:
        self._network.send(Ping(self._raft.id, peer, probe))

    def _answer(self, id: str) -> Probe | None:
        """Return a follower's answer to a probe, if that's the latest evidence in this term."""
        answer = self._answers.get(id)
        if answer is None or answer.term != self._raft.term or answer.round <= self._raft.progress[id].answered_round:
            return None
        return answer

    # Evidence about a follower

    def reached_round(self, id: str) -> int:
        """Return the latest heartbeat round after whose start the follower is known to have been running."""
        answer = self._answer(id)
        return self._raft.progress[id].answered_round if answer is None else answer.round

    def unreached_s(self, id: str, now: float) -> float:
        """Return how long this leader has been trying to reach the follower without success."""
        if self._was_suspended(now):
            return 0.0
        progress = self._raft.progress[id]
        answer = self._answer(id)
        probed_at = -inf if answer is None else answer.sent_at
        return max(now - max(progress.contact + progress.contact_error_s, probed_at, self._awake_since), 0.0)

    def is_unreachable(self, id: str, now: float) -> bool:
        """Return whether the follower's process has exited, or no member has reached it within SILENCE_S."""
        answer = self._answer(id)
        reached_at = self._raft.progress[id].confirmed_contact if answer is None else answer.sent_at
        exited_at = self._detector.exited.get(id)
        return (exited_at is not None and exited_at >= reached_at) or self.unreached_s(id, now) > SILENCE_S

    def join_id(self, id: str) -> str:
        """Return the join ID of the follower's process that was last reached, or "" if it has none."""
        answer = self._answer(id)
        return self._detector.join_id(id) if answer is None else answer.join_id

    def moved_to(self, server: Server, now: float) -> str | None:
        """Return a member's new address, or None. Until it's updated, only other members may be able to reach it."""
        answer = self._answer(server.id)
        if answer is None or answer.address != server.address or self.is_unreachable(server.id, now):
            return self._detector.moved_to(server, now)
        return answer.moved_to
