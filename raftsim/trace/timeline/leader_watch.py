"""Find the periods in which one server was a leader that could commit, from what that server itself saw.

A leader proves that it can commit by committing. With nothing to commit, it's enough that a quorum with an up-to-date
log acknowledges a heartbeat. A period ends when the leader steps down or stops running, or when it waits too long for
the next proof. Heartbeats don't use the disk, so they prove nothing about a server whose disk is known to be stalled
or failing. Simulated servers, live servers, and traces share this code.
"""

from collections import deque
from collections.abc import Callable, Collection
from dataclasses import dataclass
from math import inf
from typing import Final

RESOLUTION_S: Final = 0.1  # A shorter wait for a proof is ordinary latency.
_SLOWDOWN: Final = 2.0  # On a slow network or disk, so is a wait of up to this many times the recent latency.
_LATENCIES: Final = 3  # With the median of three, a single stall doesn't count as the usual latency.
_PENDING_ROUNDS: Final = 4096
_SKIPPED_ROUNDS: Final = (
    4  # A leader skips a round for each snapshot that it starts to send. A larger gap is in the trace.
)


@dataclass(frozen=True, slots=True)
class Window:
    """The bounds on a time that's only known approximately."""

    earliest_s: float
    latest_s: float


@dataclass(frozen=True, slots=True)
class WorkingPeriod:
    """A period in which `leader` could commit. If `is_open`, it hadn't ended when it was last observed, at `end`.

    A fault up to `grace_s` after `end` can still be what ended it, by interrupting work that was already under way.
    `longest_wait_s` is the longest wait for a proof that was accepted as slowness. If the last proof, at
    `proven_s`, is before `end`, nothing tested the leader in between.
    """

    leader: str
    start: Window
    end: Window
    is_open: bool = False
    grace_s: float = 0.0
    longest_wait_s: float = 0.0
    proven_s: float = inf

    @property
    def certain_until_s(self) -> float:
        return min(self.proven_s, self.end.earliest_s)


class LeaderWatch:
    """Follows one server through one term as the leader. `on_end` receives each period when it ends."""

    def __init__(self, name: str, id: str, term: int, on_end: Callable[[WorkingPeriod], None]) -> None:
        self.term = term
        self._name = name
        self.id = id
        self.has_failing_disk = False  # If so, a write would stop this server, and the others need their own quorum.
        self._on_end = on_end
        self._quorums: list[Collection[str]] = []
        self._commit = 0
        self._start: Window | None = None
        self._proven_s = 0.0
        self._last_proof_s = 0.0  # `_proven_s` without the assumption that an idle leader still works
        self._waiting_since_s = inf  # since when the leader has been waiting for its next proof
        self._longest_wait_s = 0.0
        self._resumed_s = inf  # when the process continued, if there has been no proof since
        self._was_steady = False  # whether the previous period lasted longer than the resolution
        self._recovered_s = -inf  # the end of the last outage that followed such a period
        self._entries: deque[tuple[int, float]] = deque()  # each uncommitted write's last index and time
        self._rounds: deque[tuple[int, float]] = deque(maxlen=_PENDING_ROUNDS)  # unconfirmed, with their start times
        self._last_round = -1
        self._last_round_s = 0.0
        self._stalled_until_s: float | None = None  # when the leader's own disk works again, if it's stalled
        self._acknowledged: dict[str, int] = {}  # each follower's latest round
        self._transfers: set[int] = set()  # pending requests, during which the leader accepts no writes
        self._commit_latencies_s: deque[float] = deque(maxlen=_LATENCIES)
        self._round_latencies_s: deque[float] = deque(maxlen=_LATENCIES)

    def configured(self, voters: Collection[str], outgoing: Collection[str]) -> None:
        self._quorums = [half for half in (voters, outgoing) if half]

    def appended(self, now: float, last_index: int) -> None:
        self._end_stall(now)
        if self._last_round < 0 and self._waiting_since_s == inf:
            self._proven_s = now  # There are no heartbeats, so the last proof may be arbitrarily old.
        self._entries.append((last_index, now))
        self._wait(now)

    def committed(self, now: float, index: int) -> None:
        self._end_stall(now)
        self._commit = index
        self._rounds.clear()
        appended_s = None
        while self._entries and self._entries[0][0] <= index:
            appended_s = self._entries.popleft()[1]
        self._prove(now, now)
        # The writes that a stall held up don't show the usual latency, however often the stall recurs.
        if appended_s is not None and now - self._recovered_s > RESOLUTION_S:
            self._commit_latencies_s.append(now - appended_s)

    def sent_heartbeat(self, now: float, round: int) -> None:
        if round > self._last_round:
            self._end_stall(now)
            if 0 <= self._last_round < round - _SKIPPED_ROUNDS and now - self._last_round_s > RESOLUTION_S:
                self._skip_unrecorded_rounds(now)
            if not self.has_failing_disk:
                self._acknowledged[self.id] = round
            self._last_round = round
            self._last_round_s = now
            self._rounds.append((round, now))
            self._wait(now)
            self._confirm_rounds(now)  # A sole voter needs no replies.

    def acknowledged(self, now: float, follower: str, round: int, match_index: int) -> None:
        if self._rounds and round >= self._rounds[0][0] and match_index >= self._commit:
            self._acknowledged[follower] = round
            self._confirm_rounds(now)

    def transfer_requested(self, now: float, number: int) -> None:
        self._transfers.add(number)
        self._block(now)

    def request_ended(self, now: float, number: int) -> None:
        if number in self._transfers:
            self._transfers.remove(number)
            if self._commit and not self._is_waiting:
                self._prove(now, now)

    def disk_stalled(self, now: float, until_s: float) -> None:
        """Record when the leader's own disk works again. A time that has passed means that it works now."""
        self._end_stall(now)
        if until_s > now:
            self._stalled_until_s = until_s
            self._block(now)
        elif self._stalled_until_s is not None:
            self._stalled_until_s = now
            self._end_stall(now)

    def stopped(self, when: Window, grace_s: float = 0.0) -> None:
        """Record that the server stepped down, exited, or stopped running for a while."""
        self._end_stall(when.earliest_s)
        if self._start is not None:
            self._on_end(self._period(self._start, when, grace_s, is_open=False))
            self._was_steady = min(self._waiting_since_s, when.earliest_s) - self._start.latest_s > RESOLUTION_S
            self._start = None

    def resumed(self, now: float) -> None:
        self._resumed_s = now

    def current(self, now: float) -> WorkingPeriod | None:
        """Return the period that `on_end` hasn't received yet, if there is one."""
        self._end_stall(now)
        if self._start is None:
            return None
        return self._period(self._start, Window(now, now), 0.0, is_open=True)

    @property
    def _is_blocked(self) -> bool:
        """Whether the leader needs more than an acknowledged heartbeat to prove that it can commit."""
        return bool(self._entries or self._transfers) or self._stalled_until_s is not None

    @property
    def _is_waiting(self) -> bool:
        return bool(self._rounds) or self._is_blocked

    def _block(self, now: float) -> None:
        if self._waiting_since_s == inf:
            self._proven_s = now
        self._wait(now)

    def _end_stall(self, now: float) -> None:
        """Catch up with a stall that has expired, which no event announces."""
        until_s = self._stalled_until_s
        if until_s is not None and until_s <= now:
            self._stalled_until_s = None
            if self._start is not None and not self._is_waiting:
                self._prove(until_s, until_s)

    def _skip_unrecorded_rounds(self, now: float) -> None:
        """A live server's trace omits heartbeats while no one watches. Their absence isn't a wait."""
        self._rounds.clear()
        if not self._is_blocked:
            self._waiting_since_s = inf
        elif self._entries and not self._transfers and self._stalled_until_s is None:
            self._waiting_since_s = max(self._waiting_since_s, self._entries[0][1])
        self._proven_s = min(self._waiting_since_s, now)

    def _wait(self, now: float) -> None:
        if now < self._waiting_since_s:
            self._waiting_since_s = now

    def _confirm_rounds(self, now: float) -> None:
        self._end_stall(now)
        previous_s = sent_s = None
        while self._rounds and self._has_quorum(self._rounds[0][0]):
            previous_s, sent_s = sent_s, self._rounds.popleft()[1]
        if sent_s is None:
            return
        if self._commit and not self._is_blocked:
            # If the previous round was lost, the leader may have recovered at any time since then.
            self._prove(now if previous_s is None else previous_s, now)
        if now - self._waiting_since_s <= self._patience_s():  # Otherwise, a stall's backlog would excuse the stall.
            self._round_latencies_s.append(now - sent_s)

    def _has_quorum(self, round: int) -> bool:
        for voters in self._quorums:
            if 2 * len([id for id in voters if self._acknowledged.get(id, -1) >= round]) <= len(voters):
                return False
        return True

    def _prove(self, earliest_s: float, now: float) -> None:
        wait_s = now - self._waiting_since_s
        if wait_s > RESOLUTION_S:
            if wait_s > self._patience_s():
                self.stopped(Window(now, now))
            elif self._start is not None:
                self._longest_wait_s = max(self._longest_wait_s, wait_s)
        if self._start is None:
            # A leader that had nothing to do when it resumed may have been able to commit ever since.
            was_idle = self._resumed_s < self._waiting_since_s and wait_s <= self._patience_s()
            self._start = Window(self._resumed_s if was_idle else earliest_s, now)
            self._longest_wait_s = 0.0
            self._recovered_s = now if self._was_steady else -inf
        self._resumed_s = inf
        self._proven_s = self._last_proof_s = now
        self._waiting_since_s = now if self._is_waiting else inf

    def _period(self, start: Window, until: Window, grace_s: float, *, is_open: bool) -> WorkingPeriod:
        """Return the period up to `until`, or up to the last proof if the next one was overdue or never came."""
        patience_s = self._patience_s()
        wait_s = until.earliest_s - self._waiting_since_s
        # An unusual wait may yet turn out to be an outage, which could have started at the last proof.
        is_unusual = wait_s > min(RESOLUTION_S, _SLOWDOWN * self._usual_s())
        if wait_s > patience_s or (is_unusual and not is_open):
            grace_s = patience_s if wait_s > patience_s else until.latest_s - self._waiting_since_s + grace_s
            end, is_open = Window(self._proven_s, self._waiting_since_s), False
        else:
            end = Window(min(self._waiting_since_s, until.earliest_s), until.latest_s)
        pending_s = until.earliest_s - self._proven_s if is_unusual and is_open else 0.0
        proven_s = inf if self._last_round < 0 else self._last_proof_s  # Without heartbeats, no proof is due.
        return WorkingPeriod(self._name, start, end, is_open, grace_s, max(self._longest_wait_s, pending_s), proven_s)

    def _patience_s(self) -> float:
        return max(RESOLUTION_S, _SLOWDOWN * self._usual_s())

    def _usual_s(self) -> float:
        return max(_median(self._commit_latencies_s), _median(self._round_latencies_s))


def _median(latencies_s: Collection[float]) -> float:
    return sorted(latencies_s)[(len(latencies_s) - 1) // 2] if latencies_s else 0.0
