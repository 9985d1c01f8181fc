"""Which state a linearizable, stale, or blocking read may return."""

from typing import ClassVar, Final

from raftsim.server.requests import OK, Outcome, Query, ReadIndex, ReadMembership, ReadState, RenewLock
from raftsim.sim.world import World
from raftsim.storm.promises.check_names import LINEARIZABLE, STALE_READS, WATCHES
from raftsim.storm.promises.received import Promises, Received, Report
from raftsim.storm.rules import ROUNDING_S
from raftsim.trace.events import APPLY, RESTORE, START, Event

_NOUNS: Final[dict[type, str]] = {
    Query: "a read",
    ReadIndex: "a follower's read",
    ReadMembership: "a list of peers",
    ReadState: "a backup",
    RenewLock: "a lock renewal",
}


class Reads(Promises):
    request_types: ClassVar[tuple[type, ...]] = tuple(_NOUNS)

    def __init__(self, world: World, report: Report) -> None:
        super().__init__(world, report)
        self._applied: dict[str, int] = {}  # the highest index that each server has applied, even before a restart
        world.listeners[START].append(self._on_start)
        world.listeners[APPLY].append(self._on_apply)
        world.listeners[RESTORE].append(self._on_apply)

    def _on_start(self, event: Event) -> None:
        restored = event.subject
        if restored.snapshot is None and not any(entry.term for entry in restored.entries):
            self._applied.pop(event.node, None)  # A wiped server may be behind what its old disk had.

    def _on_apply(self, event: Event) -> None:
        index = event.subject[0] if event.kind == APPLY else event.subject.index
        if index > self._applied.get(event.node, 0):
            self._applied[event.node] = index

    def on_outcome(self, received: Received, outcome: Outcome) -> None:
        request = received.request
        if outcome.kind != OK or outcome.forwarded:
            return
        is_blocking = isinstance(request, Query) and request.after is not None
        if not getattr(request, "stale", False):
            self._check_linearizable(received)
        elif not is_blocking and not isinstance(request, ReadMembership):
            self._check_stale(received)
        if isinstance(request, ReadState):
            self._check_backup(received, outcome.value.meta.index - received.node.continuity.offset)
        if is_blocking:
            self._check_wait(received, outcome.value["index"])

    def _check_linearizable(self, received: Received) -> None:
        noun, applied = _NOUNS[type(received.request)], received.node.applied_index
        if not received.read_indexes:
            problem = f"served {noun} that arrived at {received.time:.6f} s, but no leader has confirmed it since"
            self._report(LINEARIZABLE, received.server, problem)
        elif applied < min(received.read_indexes) and not isinstance(received.request, ReadIndex):
            problem = f"served {noun} from its state at index {applied}, before its read index"
            self._report(LINEARIZABLE, received.server, f"{problem} {min(received.read_indexes)}")

    def _check_stale(self, received: Received) -> None:
        applied, earlier = received.node.applied_index, self._applied.get(received.server, 0)
        if not applied:
            self._report(STALE_READS, received.server, f"served {_NOUNS[type(received.request)]} from its empty state")
        elif applied < earlier:
            problem = f"served {_NOUNS[type(received.request)]} from its state at index {applied}"
            self._report(STALE_READS, received.server, f"{problem}, but had applied index {earlier} before its restart")

    def _check_backup(self, received: Received, index: int) -> None:
        if index != received.node.applied_index:
            problem = f"labeled a backup with index {index}, but its state is at index {received.node.applied_index}"
            self._report(LINEARIZABLE, received.server, problem)

    def _check_wait(self, received: Received, index: int) -> None:
        query, node = received.request, received.node
        assert isinstance(query, Query) and query.after is not None  # noqa: PT018 - narrows the type
        waited_s = node.clock.now() - received.clock
        wait_s = min(query.wait_s, node.router.jobs.settings.max_query_wait_s)
        # A client's disconnection isn't an event, and only shows as a change to its job.
        may_have_left = waited_s > 0 if received.job is None else received.job.request is not query
        if index <= query.after and waited_s < wait_s - ROUNDING_S and not may_have_left:
            problem = f"ended a blocking query after {waited_s:g} of {wait_s:g} s"
            self._report(WATCHES, received.server, f"{problem}, although nothing changed after index {query.after}")
