"""Runs a sequence of calls on one instance of a replicated class, with every check of a simulation on every call."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import msgspec

from raftsim.machine.base import Machine
from raftsim.machine.plain_class import adapter_in, without_sessions
from raftsim.machine.results import Unsendable
from raftsim.machine.user_errors import USER_ERRORS, describe_error
from raftsim.replicated.extremes import NeverFinishes, cpu_limit, extreme_advice
from raftsim.replicated.methods import QUERY, Method, is_rejection
from raftsim.scenario.model.call_outcome import REJECTED
from raftsim.server.requests import OK, REFUSED
from raftsim.sim.hash_seed_check import Work, hash_seed_dependence
from raftsim.sim.machine_history import History, describe_request, perform
from raftsim.sim.state_audit import StateAudit

Request = bytes | tuple[Any, ...]
Check = Callable[[Request, Any, Any], None]  # gets a request, its response, and the state, and raises to fail


@dataclass(frozen=True)
class Subject:
    """What to test. Every sequence starts after the commands in `history`, and gets its own checks, by name."""

    new_machine: Callable[[], Machine]
    methods: Mapping[str, Method]
    history: History = field(default_factory=dict)
    new_checks: Callable[[], Mapping[str, Check]] = dict


class EncodedCall(NamedTuple):
    method: Method
    request: Request

    @property
    def text(self) -> str:
        """The method's name and its arguments, as a scenario file has them."""
        return self.request.decode() if isinstance(self.request, bytes) else self.request[1]

    def arguments(self) -> dict[str, Any]:
        """Return new objects for the arguments. Raises InvalidRequest."""
        return self.method.decode_arguments(self.text.partition(" ")[2].encode())

    def json_arguments(self) -> dict[str, Any]:
        arguments: dict[str, Any] = msgspec.json.decode(self.text.partition(" ")[2] or "{}")
        return arguments

    def has_extremes(self) -> bool:
        return bool(extreme_advice(self.method, self.json_arguments()))


def decoded(method: Method, text: str) -> EncodedCall:
    """Return the call that has this `text`."""
    return EncodedCall(method, text.encode() if method.is_command else (QUERY, text))


def encoded(method: Method, arguments: dict[str, Any]) -> EncodedCall | None:
    """Return the call, or None if a server would refuse its arguments."""
    try:
        call = EncodedCall(method, method.encode_call([arguments[name] for name in method.parameters], {}))
        call.arguments()
    except USER_ERRORS:
        return None
    return call


class CallFailed(Exception):
    """`check` is the name of the subject's check that failed, or "" for a built-in one."""

    def __init__(self, message: str, cause: BaseException | None = None, check: str = "") -> None:
        super().__init__(message)
        self.__cause__ = cause
        self.check = check


class Response(NamedTuple):
    """`kind` is OK, REJECTED, or REFUSED for a query that raised the undeclared exception in `value`."""

    kind: str
    value: Any
    changed_state: bool


class CheckedInstance:
    """Starts in the state after the `checked` calls, which have passed before."""

    def __init__(self, subject: Subject, checked: Sequence[EncodedCall] = ()) -> None:
        self.calls = list(checked)
        self._subject = subject
        machine = subject.new_machine()
        for index, work in subject.history.items():
            perform(machine, index, work)
        self._machine = without_sessions(machine)
        self._adapter: Any = adapter_in(machine)
        self._checks = subject.new_checks()
        for call in checked:
            if isinstance(call.request, bytes):
                self._run_checks(call, self._machine.apply(0, call.request))
            else:
                with suppress(*USER_ERRORS):
                    self._machine.query(call.request)  # It may fill a cache.
        self._audit = StateAudit(self._machine, lambda: without_sessions(subject.new_machine()), checks_all=True)

    @property
    def state(self) -> Any:
        return self._adapter.state

    @property
    def size_bytes(self) -> int:
        return len(self._audit.fingerprint or b"")

    def run(self, call: EncodedCall) -> Response:
        """Raises CallFailed."""
        audit, request = self._audit, call.request
        before = audit.fingerprint
        self.calls.append(call)
        try:
            with cpu_limit(self._has_extremes):
                value = audit.apply(0, request) if isinstance(request, bytes) else audit.query(request)
        except NeverFinishes as error:
            raise CallFailed(str(error), error) from error
        except USER_ERRORS as error:
            if isinstance(request, bytes):
                problem = f"raised an exception that isn't in its `raises`: {describe_error(error)}"
                raise CallFailed(f"{self._describe(call)} {problem}", error) from error
            value = error
        if audit.failure is not None:
            raise CallFailed(str(audit.failure), audit.failure.__cause__)
        if isinstance(value, BaseException):
            return Response(REFUSED, value, changed_state=False)
        if isinstance(value, Unsendable) or value is None:
            raise CallFailed(f"{self._describe(call)} returned a result that's too large or doesn't match its hint")
        with cpu_limit(self._has_extremes):
            self._run_checks(call, value)
        return Response(REJECTED if is_rejection(value) else OK, value, audit.fingerprint != before)

    def _has_extremes(self) -> bool:
        return any(call.has_extremes() for call in self.calls)

    def _run_checks(self, call: EncodedCall, response: Any) -> None:
        for name, check in self._checks.items():
            try:
                check(call.request, response, self.state)
            except USER_ERRORS as error:
                message = f"{name} failed after {self._describe(call)}: {describe_error(error)}"
                raise CallFailed(message, error, name) from error

    def _describe(self, call: EncodedCall) -> str:
        return describe_request(self._machine, call.request)


def replay_elsewhere(subject: Subject, calls: Iterable[EncodedCall]) -> None:
    """Replay calls with other hash seeds and clocks. Raises CallFailed or CannotReplay."""
    history: dict[int, Work] = dict(subject.history)
    history |= enumerate((call.request for call in calls), max(history, default=0) + 1)
    if difference := hash_seed_dependence(subject.new_machine, history):
        raise CallFailed(difference)
