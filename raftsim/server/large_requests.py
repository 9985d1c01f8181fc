"""Decodes a plain class's large commands and queries one slice per turn, so that heartbeats continue.

Decoding 100,000 small objects in one step takes as long as an election timeout.
"""

from collections import deque
from collections.abc import Callable
from typing import Any, Final

from raftsim.machine.base import DecodeAhead, InvalidRequest, Slices
from raftsim.raft.log import COMMAND, Entry
from raftsim.server.pending_requests import DECODING, Job, PendingRequests
from raftsim.server.requests import INVALID, REFUSED, Command, Outcome, Query

LARGE_BYTES: Final = 32 << 10


class DecodingQueue:
    """Holds new requests until they're decoded. Commands keep their order, so a small one waits for a large one."""

    def __init__(self, decode: DecodeAhead, jobs: PendingRequests) -> None:
        self.queue: deque[tuple[Job, Slices[None] | None]] = deque()
        self._decode = decode
        self._jobs = jobs

    def holds(self, job: Job) -> bool:
        """Queue a new job if it has to wait, and return whether it does."""
        request = job.request
        slices: Slices[None] | None = None
        if isinstance(request, Command) and len(request.data) > LARGE_BYTES:
            slices = self._decode(request.data, is_committed=False)
        elif isinstance(request, Query) and _is_large(request.query):
            slices = self._decode(request.query, is_committed=False)
        elif not (self.queue and isinstance(request, Command)):
            return False
        job.stage = DECODING
        # The work is bounded, and a slow server must accept the same calls as a fast one.
        self._jobs.set_deadline(job, float("inf"))
        self.queue.append((job, slices))
        return True

    def advance(self, admit: Callable[[Job], None]) -> None:
        """Decode one slice, and pass the jobs that are then ready to `admit`."""
        job, slices = self.queue[0]
        try:
            if slices is not None and job.number in self._jobs.open and not _is_done(slices):
                return
        except InvalidRequest as error:
            self._jobs.finish(job, Outcome(REFUSED, reason=INVALID, detail=str(error)))
        while True:
            job, _ = self.queue.popleft()
            if job.number in self._jobs.open:
                job.wait_until = self._jobs.clock.now() + self._jobs.settings.leader_wait_s
                admit(job)
            if not self.queue or self.queue[0][1] is not None:
                return


class EntryDecoding:
    """Holds back a committed command until it's decoded."""

    def __init__(self, decode: DecodeAhead) -> None:
        self._decode = decode
        self._index = 0
        self._slices: Slices[None] | None = None

    def advance(self, index: int, entry: Entry) -> bool:
        """Decode one slice of a large entry, and return whether the entry can be applied."""
        if entry.kind != COMMAND or not isinstance(entry.data, bytes) or len(entry.data) <= LARGE_BYTES:
            return True
        if self._slices is None or self._index != index:
            self._index, self._slices = index, self._decode(entry.data, is_committed=True)
        if not _is_done(self._slices):
            return False
        self.forget()
        return True

    def forget(self) -> None:
        self._slices = None


def _is_large(query: tuple[Any, ...]) -> bool:
    return bool(query) and isinstance(query[-1], str) and len(query[-1]) > LARGE_BYTES


def _is_done(slices: Slices[None]) -> bool:
    try:
        next(slices)
    except StopIteration:
        return True
    return False
