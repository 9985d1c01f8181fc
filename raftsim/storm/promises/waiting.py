"""No request waits for something that has already happened, or is refused for a limit that hasn't been reached.

Such a request only ends with an error, which a client history allows, so no other check would notice.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from math import inf
from typing import Any, Final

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
from raftsim.server.requests import BUSY, OK, STOPPED, Command, Outcome, Query, TransferLeadership
from raftsim.sim.world import World
from raftsim.storm.promises.check_names import PROMPT_RESPONSES, WATCHES
from raftsim.storm.promises.received import Promises, Received, Report, quoted_command
from raftsim.storm.rules import ROUNDING_S
from raftsim.trace.events import FAULT, RESTORE, RESUME, Event

_LEADER_STAGES: Final = (PROPOSED, READING, QUEUED)


@dataclass(slots=True)
class _Watch:
    """A blocking query that has started to wait for a change."""

    deadline: float  # by the server's clock
    applied_index: int = -1  # when the query was last repeated
    result: dict[str, Any] | None = None  # from that time
    snapshot_index: int = -1  # the query's index in the last snapshot that its server installed


class Waiting(Promises):
    request_types = (Command, Query)

    def __init__(self, world: World, report: Report) -> None:
        super().__init__(world, report)
        self._watches: dict[Received, _Watch] = {}
        self._disturbed_at = -inf
        world.listeners[RESUME].append(self._on_disturbance)
        world.listeners[FAULT].append(self._on_disturbance)
        world.listeners[RESTORE].append(self._on_snapshot)

    def _on_snapshot(self, event: Event) -> None:
        """A snapshot wakes every query, even one whose index only grew because of other variables."""
        for received, watch in self._watches.items():
            query, node = received.request, received.node
            if received.server == event.node and node.layers.is_standard and isinstance(query, Query):
                watch.snapshot_index = node.continuity.query(query.query)["index"]

    def _on_disturbance(self, event: Event) -> None:
        self._disturbed_at = event.time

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
        if stage == CONFIRMED and isinstance(received.request, Query) and not received.request.stale:
            read_index = max(received.read_indexes, default=inf)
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
            earlier, result = watch.result, node.continuity.query(query.query)
            watch.result = result
            index, after = result["index"], query.after
            assert after is not None
            if watch.snapshot_index > after or (index > after and _has_changed(earlier, result, after)):
                problem = f"didn't wake a query that was waiting for a change after index {query.after}"
                self._report(WATCHES, received.server, f"{problem}, although it has the change at index {index}")

    def on_outcome(self, received: Received, outcome: Outcome) -> None:
        request = received.request
        if isinstance(request, Command):
            if outcome.reason == BUSY and outcome.detail == "max_uncommitted_bytes" and not outcome.forwarded:
                self._check_full(received, request)
            return
        was_waiting = self._watches.pop(received, None) is not None
        may_fail = outcome.reason == STOPPED or not received.node.layers.is_standard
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


def _has_changed(earlier: dict[str, Any] | None, result: dict[str, Any], after: int) -> bool:
    """Return whether a result with a later index has news. A write to another variable can also raise its index."""
    if "variables" in result:
        variables = result["variables"]
    elif "variable" in result:
        variables = [result["variable"]] if result["variable"] else []
    else:
        return True
    if any(variable["ModifyIndex"] > after for variable in variables):
        return True
    # That leaves deletions. If the earlier result was older than the client's, the client may have seen them.
    return earlier is not None and earlier["index"] >= after and {**earlier, "index": result["index"]} != result
