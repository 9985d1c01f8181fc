"""Runs the same requests on two versions of a replicated class, and describes the first difference.

The versions agree if a caller of the previous version can't tell their results apart, and if the previous version's
state, once upgraded, is the current version's. A server then has the same state whenever it's upgraded.
"""

import inspect
from collections.abc import Callable
from contextlib import suppress
from pathlib import PurePath
from typing import Any

from raftsim.machine.base import InvalidRequest, Machine, run_to_completion
from raftsim.machine.differences import result_text, state_difference, state_of
from raftsim.machine.plain_class import Adapter, adapter_in, without_sessions
from raftsim.machine.user_errors import USER_ERRORS, describe_error
from raftsim.sim.machine_history import describe_request
from raftsim.sim.state_audit import state_or_none
from raftsim.trace.command_text import unwrap_command


def require_adapter(machine: Machine) -> Adapter:
    """Raise TypeError unless the state machine is a replicated class."""
    adapter = adapter_in(machine)
    if adapter is None:
        name = type(without_sessions(machine)).__name__
        raise TypeError(f"previous_machine requires both versions to be Replicated classes, but {name} isn't one")
    return adapter


def refusal(machine: Machine, request: bytes | tuple[Any, ...]) -> str:
    """Return why a version doesn't accept a request, or "" if it does."""
    with suppress(*USER_ERRORS):  # A query that fails was still accepted.
        try:
            machine.check_command(request) if isinstance(request, bytes) else machine.query(request)
        except InvalidRequest as error:
            return str(error)
    return ""


class VersionPair:
    """Compares two state machines that the caller keeps in step. Each method returns "" if they agree."""

    def __init__(self, previous: Machine, current: Machine, new_current: Callable[[], Machine]) -> None:
        self.previous = previous
        self.current = current
        self._new_current = new_current
        self._adapter = require_adapter(previous)
        self._current_adapter = require_adapter(current)

    @property
    def previous_name(self) -> str:
        return f"the previous version ({_class_name(self._adapter)})"

    @property
    def current_name(self) -> str:
        return f"the current version ({_class_name(self._current_adapter)})"

    def is_new(self, request: bytes | tuple[Any, ...]) -> bool:
        """Return whether only the current version accepts a request."""
        return bool(refusal(self.previous, request)) and not refusal(self.current, request)

    def removed_command(self, command: bytes) -> str:
        """Describe a command that only the previous version accepts."""
        if not (reason := refusal(self.current, command)):
            return ""
        return (
            f"{self.previous_name} accepts {describe_request(self.previous, command)}, but {self.current_name} "
            f"doesn't: {reason}. Keep accepting it until no log contains it, and then omit it from derive_calls"
        )

    def result_difference(self, request: bytes | tuple[Any, ...], previous: object, current: object) -> str:
        call = unwrap_command(request) if isinstance(request, bytes) else request
        if previous == current or not call or self._adapter.is_same_result(call, previous, current):
            return ""
        return (
            f"the versions disagree on {describe_request(self.current, request)}: the result is "
            f"{result_text(self.previous, previous)} in {self.previous_name}, but "
            f"{result_text(self.current, current)} in {self.current_name}. Put new behavior in a new method"
        )

    def state_difference(self, command: bytes | None) -> str:
        """Compare the states after `command`, or the initial states if that's None."""
        moment = "before any command" if command is None else f"after {describe_request(self.current, command)}"
        try:
            stored, expected = state_of(self.previous), state_of(self.current)
        except USER_ERRORS:
            return ""  # The checks of a single version report this.
        if stored == expected:
            return ""
        try:
            actual = self._upgraded(stored)
        except USER_ERRORS as error:
            return self._unreadable(moment, error)
        if actual == expected:
            return ""
        advice = "This cluster hasn't stored its defaults" if command is None else "Put new behavior in a new command"
        return (
            f"the versions disagree {moment}: {state_difference(self.current, actual, expected)}. The first value is "
            f"from upgrading {self.previous_name}, and the second is from {self.current_name}. {advice}"
        )

    def unreadable_state(self) -> str:
        """Say why the current version can't start from the previous version's initial state."""
        try:
            if (stored := state_or_none(self.previous)) is not None:
                self._upgraded(stored)
        except USER_ERRORS as error:
            return self._unreadable("before any command", error)
        return ""

    def _upgraded(self, stored: bytes) -> bytes:
        upgraded = without_sessions(self._new_current())
        run_to_completion(upgraded.restore([stored]))
        return state_of(upgraded)

    def _unreadable(self, moment: str, error: BaseException) -> str:
        return (
            f"{self.current_name} can't read a snapshot that {self.previous_name} takes {moment}: "
            f"{describe_error(error)}. To change a field, raise state_version and convert it in upgrade_state"
        )


def _class_name(adapter: Adapter) -> str:
    cls = type(adapter.state)
    with suppress(TypeError, OSError):  # The class may have no file.
        return f"{cls.__name__} in {PurePath(inspect.getfile(cls)).name}"
    return cls.__name__
