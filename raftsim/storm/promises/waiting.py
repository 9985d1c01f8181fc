"""No request waits for something that has already happened, or is refused for a limit that hasn't been reached.

Such a request only ends with an error, which a client history allows, so no other check would notice.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from math import inf
from typing import Any, ClassVar, Final

from raftsim.machine.sessions import REGISTER_PREFIX
from raftsim.raft.roles import LEADER
from raftsim.server.pending_requests import (
    ASKED,
    CONFIRMED,
    HANDING_OVER,
    PROPOSED,
    QUEUED,
    READING,
    WAITING,
    WATCHING,
    Job,
)
from raftsim.server.requests import BUSY, NOT_CAUGHT_UP, OK, STOPPED, Command, Outcome, Query, TransferLeadership
from raftsim.sim.world import World
from raftsim.storm.promises.check_names import PROMPT_RESPONSES, WATCHES
from raftsim.storm.promises.received import Promises, Received, Report, quoted_command
from raftsim.storm.rules import ROUNDING_S
from raftsim.trace.events import FAULT, RESUME, Event

_LEADER_STAGES: Final = (PROPOSED, READING, QUEUED)


@dataclass(slots=True)
class _Watch:
    """A blocking query that has started to wait for a change."""

    deadline: float  # by the server's clock
    applied_index: int = -1  # when the query was last repeated


class Waiting(Promises):
    request_types: ClassVar[tuple[type, ...]] = (Command, Query)

    def __init__(self, world: World, report: Report) -> None:
        super().__init__(world, report)
        self._watches: dict[Received, _Watch] = {}
        self._known_data: dict[Received, object] = {}  # for `data_only` queries, once the server has reached `after`
        self._disturbed_at = -inf
        world.listeners[RESUME].append(self._on_disturbance)
        world.listeners[FAULT].append(self._on_disturbance)

    def _on_disturbance(self, event: Event) -> None:
        self._disturbed_at = event.time

    def on_request(self, received: Received) -> None:
        query, node = received.request, received.node
        if isinstance(query, Query) and query.data_only and query.after is not None and node.layers.is_standard:
            self._has_new_data(received, node.continuity.query(query.query), query.after)

    def check(self, pending: Iterable[Received]) -> None:
        """Check one server's requests before it handles a message, when it has finished all earlier work."""
        if self._world.now == self._disturbed_at:
            return  # The server may not have had a turn since it resumed, or since its clock jumped.
        for received in pending:
            job = received.job = received.job or received.node.router.jobs.open.get(received.number)
            if job is None:
                continue
            if job.stage == WATCHING:
                self._check_watch(received)
            elif reason := self._reason_to_continue(received, job):
                request = received.request
                name = quoted_command(request.data) if isinstance(request, Command) else type(request).__name__
                problem = f"kept the request {name} from {received.time:.6f} s waiting, although {reason}"
                self._report(PROMPT_RESPONSES, received.server, problem)

    def _reason_to_continue(self, received: Received, job: Job) -> str:
        node, stage = received.node, job.stage
        raft = node.raft
        if stage in _LEADER_STAGES:
            return "" if raft.role == LEADER else "it's no longer the leader"
        if stage == HANDING_OVER:
            return "" if raft.transfer_target is not None else "the transfer has ended"
        if stage == WAITING and raft.role == LEADER and isinstance(received.request, TransferLeadership):
            return "it's the leader"
        if stage == ASKED:
            return "" if job.leader == raft.leader else "the server that it asked is no longer its leader"
        if stage == WAITING and raft.role != LEADER:
            is_connected = raft.leader in self._world.hosts[received.server].connected
            return "it's connected to a leader" if is_connected and job.refused_term != raft.term else ""
        request = received.request
        if stage == CONFIRMED and isinstance(request, Query) and not request.stale and received.read_indexes:
            read_index = max(received.read_indexes)
            return f"it has applied the read index {read_index}" if node.applied_index >= read_index else ""
        return ""

    def _check_watch(self, received: Received) -> None:
        query, node = received.request, received.node
        assert isinstance(query, Query)
        now = node.clock.now()
        watch = self._watches.get(received) or self._watches.setdefault(received, _Watch(now + query.wait_s))
        if now > watch.deadline + ROUNDING_S:
            self._report(WATCHES, received.server, f"kept a blocking query beyond its wait of {query.wait_s:g} s")
        if watch.applied_index != node.applied_index and node.layers.is_standard:  # A custom query may have effects.
            watch.applied_index = node.applied_index
            result = node.continuity.query(query.query)
            assert query.after is not None
            is_relevant = not query.data_only or self._has_new_data(received, result, query.after)
            if is_relevant and (index := result["index"]) > query.after:
                problem = f"didn't wake a query that was waiting for a change after index {query.after}"
                self._report(WATCHES, received.server, f"{problem}, although it has the change at index {index}")

    def _has_new_data(self, received: Received, result: dict[str, Any], after: int) -> bool:
        """Return False if only a write to another variable can have raised the result's index above `after`."""
        if "variables" in result:
            variables = list(result["variables"])
        elif "variable" in result:
            variables = [result["variable"]] if result["variable"] else []
        else:
            return True
        if received.node.applied_index + received.node.continuity.offset < after:
            return False  # The client may already have seen what this server has yet to delete.
        has_changed = self._known_data.setdefault(received, variables) != variables
        return has_changed or any(variable["ModifyIndex"] > after for variable in variables)

    def on_outcome(self, received: Received, outcome: Outcome) -> None:
        request = received.request
        if isinstance(request, Command):
            if outcome.reason == BUSY and outcome.detail == "max_uncommitted_bytes" and not outcome.forwarded:
                self._check_full(received, request)
            return
        self._known_data.pop(received, None)
        was_waiting = self._watches.pop(received, None) is not None
        is_behind = not received.node.catch_up.is_complete
        may_fail = outcome.reason in (STOPPED, NOT_CAUGHT_UP) or is_behind or not received.node.layers.is_standard
        if was_waiting and outcome.kind != OK and not may_fail:
            self._report(WATCHES, received.server, f"ended a waiting blocking query with '{outcome.reason}'")

    def _check_full(self, received: Received, command: Command) -> None:
        if command.data.startswith(REGISTER_PREFIX):
            return  # The leader adds to a session's registration, so the entry is larger than the command.
        raft = received.node.raft
        size = sum(entry.size for entry in raft.log.slice(raft.commit, raft.log.last_index))
        limit = raft.settings.max_uncommitted_bytes
        if size + len(command.data) <= limit:
            problem = f"refused a {len(command.data)}-byte command as busy"
            self._report(PROMPT_RESPONSES, received.server, f"{problem}, with {size} of {limit} bytes uncommitted")
