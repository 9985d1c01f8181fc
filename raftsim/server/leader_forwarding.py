"""Forwarding of requests to the leader, and matching of its replies to pending requests.

Commands and operator requests are forwarded individually. For queries, the follower requests only a read index, once
for all the queries in a turn (dissertation 6.4), and then serves them from its own state machine. This keeps the read
load off the leader.
"""

from collections.abc import Iterable

from raftsim.raft.raft import Raft
from raftsim.server.failure_detector import FailureDetector
from raftsim.server.pending_requests import ASKED, RELAYED, Job, PendingRequests
from raftsim.server.ports import Network
from raftsim.server.requests import ReadIndex, ReadMembership, ReadStatus, Relay, RelayReply, Request


class LeaderForwarding:
    def __init__(self, raft: Raft, network: Network, jobs: PendingRequests, detector: FailureDetector) -> None:
        self._raft = raft
        self._network = network
        self._jobs = jobs
        self._detector = detector
        self._sent: dict[int, list[Job]] = {}  # by relay ID
        self.readers: list[Job] = []  # jobs that need a read index
        self.handover_term = -1  # the last term whose leader is known to have chosen its successor

    def send(self, job: Job) -> bool:
        """Forward the job's request. Return False if no leader is currently reachable."""
        return self._raft.term != job.refused_term and self._send(job.request, [job], self._raft.leader)

    def send_to_successor(self, job: Job, successor: str) -> bool:
        """Forward a request that this server held while it was removing itself. Return False if it wasn't sent."""
        return self._send(job.request, [job], successor)

    def queue_read(self, job: Job) -> None:
        """Queue the job for the read index request at the end of this turn."""
        self.readers.append(job)

    def flush(self) -> list[Job]:
        """Request a read index at the end of a turn, and return the jobs for which no leader is currently reachable."""
        readers = [job for job in self.readers if job.number in self._jobs.open]
        ready = [job for job in readers if job.refused_term != self._raft.term]
        self.readers = []
        if ready and self._send(ReadIndex(), ready, self._raft.leader):
            return [job for job in readers if job.refused_term == self._raft.term]
        return readers

    def _send(self, request: Request, jobs: list[Job], leader: str | None) -> bool:
        raft = self._raft
        number = self._jobs.next_number()
        stage = ASKED if isinstance(request, (ReadIndex, ReadMembership, ReadStatus)) else RELAYED
        if leader is None or not self._network.send(Relay(raft.id, leader, number, request)):
            return False
        for job in jobs:
            job.stage = stage
            job.leader = leader
            job.term = raft.term
            job.relay_id = number
            job.deposed = False
            self._jobs.start_timeout(job)
        self._sent[number] = jobs
        return True

    def pop_waiting_jobs(self, reply: RelayReply) -> list[Job]:
        """Return the jobs that are waiting for this reply, meaning those that are pending and haven't been resent."""
        if reply.id not in self._sent or self._sent[reply.id][0].leader != reply.src:
            return []
        return [job for job in self._sent.pop(reply.id) if self._waits_for(reply.id, job)]

    def leader_deposed(self, job: Job) -> None:
        """Shorten the wait for a reply from a deposed leader, which may have proposed this change.

        A deposed leader that is still running replies as soon as it learns of the new term. If it has been silent for
        an election timeout, it's either paused or disconnected, so the job ends once the next leader is known. The
        exceptions are an injected fault, which eventually clears, and a leader that handed over. That leader only
        replies once its successor has committed the change.
        """
        if job.deposed:
            return  # the old leader may be silent by now simply because followers rarely talk to each other
        job.deposed = self._raft.leader is not None
        now = self._jobs.clock.now()
        if self._raft.leader is None or job.term == self.handover_term or self._network.silences(job.leader):
            deadline = now + self._jobs.settings.leader_wait_s
        else:
            deadline = self._detector.last_heard(job.leader) + self._raft.settings.election_timeout_min_s
        self._jobs.set_deadline(job, min(job.deadline, max(deadline, now)))

    def prune(self, relay_ids: Iterable[int] | None = None) -> None:
        """Forget forwarded messages that no job is waiting for. By default, examine all of them."""
        for id in list(self._sent) if relay_ids is None else relay_ids:
            if id in self._sent and not any(self._waits_for(id, job) for job in self._sent[id]):
                del self._sent[id]

    def _waits_for(self, id: int, job: Job) -> bool:
        return job.number in self._jobs.open and job.stage in (ASKED, RELAYED) and job.relay_id == id
