"""Adds the requests of a property test's own client to the example's history, evidence, and output."""

from dataclasses import dataclass
from typing import Final

from raftsim.machine import sessions
from raftsim.scenario.model.direct_writes import write_in_command
from raftsim.scenario.steps.run_context import RunContext
from raftsim.server.peer_messages import Packet
from raftsim.server.requests import (
    OK,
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


@dataclass(frozen=True, slots=True)
class _SessionWrite:
    """A `Ticket` for all attempts at one write in a session, which takes effect at most once."""

    attempts: list[PendingOutcome]

    @property
    def outcome(self) -> Outcome | None:
        """The result of the write. Without one, the client may still retry it."""
        results = (sent.outcome.value for sent in self.attempts if sent.outcome and sent.outcome.kind == OK)
        return next((Outcome(OK, result["value"]) for result in results if result.get("outcome") == sessions.OK), None)


class ProgramRequests(RequestMoments):
    def __init__(self, world: World, context: RunContext, recorder: EvidenceRecorder) -> None:
        super().__init__(world)
        self._context = context
        self._recorder = recorder
        self._lines = 0
        self._session_writes: dict[bytes, _SessionWrite] = {}  # by the command that the client sends
        world.listeners[DELIVER].append(self._show_packet)

    def submit(self, name: str, request: Request, done: Done) -> PendingOutcome:
        called = self._context.requests.timestamp()
        pending = super().submit(name, request, done)
        self._exclude_restored_paths(request)
        if isinstance(request, Command):
            self._add_command(request, called, pending)
        self._recorder.add_clients_request(_NAMES.get(type(request), "request"), pending)
        return pending

    def _add_command(self, command: Command, called: float, pending: PendingOutcome) -> None:
        history = self._context.requests
        inner = sessions.inner_command(command.data)
        write = write_in_command(inner) if self._context.target.samples is None else None
        if write is not None:
            history.program_paths.setdefault(write.path, called)
        if write is None or inner == command.data:
            history.add(command, called, pending)
        elif command.data in self._session_writes:
            self._session_writes[command.data].attempts.append(pending)
        else:
            ticket = self._session_writes[command.data] = _SessionWrite([pending])
            history.add(Command(inner), called, ticket)

    def _exclude_restored_paths(self, request: Request) -> None:
        """Keep the checks away from the variables that a snapshot with unknown contents may have replaced."""
        if isinstance(request, RestoreStep):
            history = self._context.requests
            history.add_command()
            history.restored_paths |= {done.key for done in history.operations() + self._context.client_operations()}

    def _respond(self, request: Request, done: Done, outcome: Outcome, /) -> None:
        self._exclude_restored_paths(request)  # A restore also undoes the writes that overlapped with it.
        super()._respond(request, done, outcome)

    def _show_packet(self, event: Event) -> None:
        if not isinstance(packet := event.subject, Packet) or not packet.text:
            return
        self._lines += 1
        if self._lines <= MAX_HTTP_LINES:
            self._context.say(f"{event.node} receives {packet.text.replace('HTTP/1.1', '').strip()}")
        elif self._lines == MAX_HTTP_LINES + 1:
            self._context.say("later requests and responses aren't shown")
