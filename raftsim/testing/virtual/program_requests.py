"""Adds the requests of a property test's own client to the example's history, evidence, and output."""

from typing import Final

from raftsim.machine.sessions import inner_command
from raftsim.scenario.model.direct_writes import write_in_command
from raftsim.scenario.steps.run_context import RunContext
from raftsim.server.peer_messages import Packet
from raftsim.server.requests import (
    ChangeMembership,
    Command,
    Join,
    Outcome,
    Query,
    ReadIndex,
    ReadMembership,
    ReadState,
    ReadStatus,
    RemovePeer,
    Request,
    RestoreStep,
)
from raftsim.sim.simulation import PendingOutcome
from raftsim.sim.world import World
from raftsim.testing.evidence_recorder import EvidenceRecorder
from raftsim.testing.virtual.request_moments import Done, RequestMoments
from raftsim.trace.events import DELIVER, Event

MAX_HTTP_LINES: Final = 200  # requests and responses in one example's output
_NAMES: Final[dict[type, str]] = {
    Command: "write",
    **dict.fromkeys((Query, ReadIndex, ReadMembership, ReadState, ReadStatus), "read"),
    **dict.fromkeys((ChangeMembership, Join, RemovePeer), "membership change"),
}


class ProgramRequests(RequestMoments):
    def __init__(self, world: World, context: RunContext, recorder: EvidenceRecorder) -> None:
        super().__init__(world)
        self._context = context
        self._recorder = recorder
        self._lines = 0
        world.listeners[DELIVER].append(self._show_packet)

    def submit(self, name: str, request: Request, done: Done) -> PendingOutcome:
        pending = super().submit(name, request, done)
        self._exclude_written_paths(request)
        if isinstance(request, Command):  # `verify` needs to know whether any was acknowledged.
            self._context.requests.add(request, self._context.requests.timestamp(), pending)
        self._recorder.add_clients_request(_NAMES.get(type(request), "request"), pending)
        return pending

    def _exclude_written_paths(self, request: Request) -> None:
        """Keep the checks of the steps' reads and writes away from the variables that the client may have changed."""
        history = self._context.requests
        if isinstance(request, RestoreStep):
            paths = {operation.key for operation in history.operations() + self._context.client_operations()}
        elif isinstance(request, Command) and (write := write_in_command(inner_command(request.data))):
            paths = {write.path}
        else:
            return
        history.add_command()
        history.command_paths |= paths

    def _respond(self, request: Request, done: Done, outcome: Outcome, /) -> None:
        self._exclude_written_paths(request)  # A restore also undoes the writes that overlapped with it.
        super()._respond(request, done, outcome)

    def _show_packet(self, event: Event) -> None:
        if not isinstance(packet := event.subject, Packet) or not packet.text:
            return
        self._lines += 1
        if self._lines <= MAX_HTTP_LINES:
            self._context.say(f"{event.node} receives {packet.text.replace('HTTP/1.1', '').strip()}")
        elif self._lines == MAX_HTTP_LINES + 1:
            self._context.say("later requests and responses aren't shown")
